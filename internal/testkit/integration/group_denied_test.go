package integration_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

// joinBoth starts a member that has committed one record of each of the topics own and other.
func joinBoth(t *testing.T, c *webtest.Cluster, group string, options ...kgo.Opt) *kgo.Client {
	k := c.Kafka(append(options, kgo.ConsumerGroup(group), kgo.ConsumeTopics("own", "other"))...)
	for read := 0; read < 2; {
		fetches := k.PollFetches(t.Context())
		wantOutcome(t, "a poll", fetches.Err(), "")
		read += fetches.NumRecords()
	}
	wantOutcome(t, "a commit", k.CommitUncommittedOffsets(t.Context()), "")
	return k
}

func TestAGroupWithADeniedTopic(t *testing.T) {
	t.Parallel()
	properties := map[string]string{"group.initial.rebalance.delay.ms": "0"}
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: properties})
	for _, topic := range []string{"own", "other"} {
		c.Topic(topic, 1)
		wantOutcome(t, "a record", c.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr(), "")
	}
	alice := c.User("alice")
	c.Allow("alice", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "own")
	k := activityClient(t, c, "alice")
	for group, options := range map[string][]kgo.Opt{"classic": nil, "consumer": {kgo.ServerSideBalancer()}} {
		c.Allow("alice", kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, group)
		member := joinBoth(t, c, group, options...)
		g, err := k.DescribeVisibleGroup(t.Context(), group)
		wantOutcome(t, group, err, "")
		if g.Type != group || len(g.Partitions) != 1 || g.Partitions[0].Committed != 1 || !g.LagIncomplete {
			t.Errorf("%s: got %+v, want the offset of one topic, and an incomplete lag", group, g)
		}
		lacks(t, alice.Get("/ui/groups/"+group).Want(200, "you may not describe", "/ui/topics/own"), "/ui/topics/other")
		if active, err := k.GroupActive(t.Context(), group); !active || err != nil {
			t.Errorf("%s: got active=%v and %v, want an active group", group, active, err)
		}
		reset := &admin.ResetRequest{Group: group, Topics: []string{"own"}, Strategy: "to-earliest"}
		plan, err := k.PlanReset(t.Context(), reset)
		wantOutcome(t, "a dry run", err, "")
		member.Close()
		wantOutcome(t, "a reset", k.CommitReset(t.Context(), group, plan), "")

		reset.Topics = []string{"own", "other"}
		_, planErr := k.PlanReset(t.Context(), reset)
		commit := func(plan ...admin.OffsetReset) error { return k.CommitReset(t.Context(), group, plan) }
		denied, moved := admin.OffsetReset{Topic: "other"}, plan[0]
		moved.New = 1
		for _, err := range []error{planErr, commit(denied), commit(moved, denied)} {
			if denial, _ := errors.AsType[admin.TopicError](err); denial.Topic != "other" {
				t.Errorf("%s: got the error %v, want one that names the denied topic", group, err)
			}
		}
		g, err = k.DescribeVisibleGroup(t.Context(), group)
		wantOutcome(t, group, err, "")
		if got := g.Partitions[0].Committed; got != 0 {
			t.Errorf("%s: got the offset %d after a denied reset, want it unchanged at 0", group, got)
		}
	}
}
