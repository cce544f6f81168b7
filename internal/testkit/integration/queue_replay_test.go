package integration_test

import (
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

// afterResponse calls a function when its client has the first response to a kind of request.
type afterResponse struct {
	key  kmsg.Key
	once sync.Once
	do   func()
}

func (h *afterResponse) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == h.key.Int16() {
		h.once.Do(h.do)
	}
}

// A replay reads its position after it has looked up the leaders, and before it reads a letter.
func TestAReplayFollowsAReassignment(t *testing.T) {
	c := startJobs(t, webtest.Options{Brokers: 3}, 1)
	c.Topic("dlq.workers", 1, "errors.deadletterqueue.group.enable", "true")
	c.ConfigureGroup("workers", "errors.deadletterqueue.topic.name=dlq.workers")
	k, operator := c.Admin(), c.Kadm()
	postJobs(k, "a")
	settleJob(k, "reject", receives(t, k, 1, "0:1")[0]).Want(200)
	webtest.Eventually(t, "the letter", func() bool {
		ends, _ := operator.ListEndOffsets(t.Context(), "dlq.workers")
		return ends["dlq.workers"][0].Offset > 0
	})
	move := func() {
		for _, topic := range []string{"jobs", "dlq.workers"} {
			gateway := c.Brokers[0].Node().Gateway()
			_, leader, _ := gateway.Leader(topic, 0)
			var q kadm.AlterPartitionAssignmentsReq
			q.Assign(topic, 0, []int32{leader%3 + 1})
			if _, err := operator.AlterPartitionAssignments(t.Context(), q); err != nil {
				t.Error(err)
			}
			webtest.Eventually(t, "the reassignment of "+topic, func() bool {
				all, _ := operator.ListTopics(t.Context(), topic)
				p := all[topic].Partitions[0]
				return len(p.Replicas) == 1 && p.Leader == leader%3+1
			})
		}
	}
	client := admin.NewClient(c.Kafka(kgo.WithHooks(&afterResponse{key: kmsg.OffsetFetch, do: move})), time.Minute)
	r, err := client.ReplayLetters(t.Context(), admin.ReplayRequest{Topic: "dlq.workers", Group: "workers"})
	if err != nil || r.Total().Replayed != 1 {
		t.Fatalf("got %+v, %v, want one replayed record", r, err)
	}
}
