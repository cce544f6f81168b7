package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/node/config"
)

// Hold is the retention hold of a share group in a topic.
type Hold struct{ adminapi.QueueHold }

// String describes the hold as a sentence without its full stop.
func (h Hold) String() string {
	group := "a share group that you may not describe"
	if h.Group != "" {
		group = "share group " + human.Printable(h.Group)
	}
	switch {
	case h.Effective == 0:
		return fmt.Sprintf("the retention hold of %s is ignored in topic %s: %s", group, h.Topic, h.Limit())
	case h.Effective < h.Bytes:
		return fmt.Sprintf("the retention hold of %s keeps only %s of %s in each partition of topic %s: %s",
			group, human.Bytes(h.Effective), human.Bytes(h.Bytes), h.Topic, h.Limit())
	}
	return fmt.Sprintf("%s holds back retention for its unfinished records, up to %s in each partition of topic %s",
		group, human.Bytes(h.Bytes), h.Topic)
}

// TopicHolds are the retention holds on a topic.
type TopicHolds struct {
	Holds []Hold `json:"holds"`
	// Incomplete is set if the leader of a partition has not reported its holds.
	Incomplete bool `json:"holdsIncomplete"`
}

// TopicHolds asks the leaders of a topic's partitions for the holds of share groups.
func (k Client) TopicHolds(ctx context.Context, topic string) TopicHolds {
	t, err := k.topicMetadata(ctx, topic)
	if err != nil {
		return TopicHolds{Holds: []Hold{}, Incomplete: true}
	}
	var leaders []int32
	found := TopicHolds{Holds: []Hold{}}
	for _, p := range t.Partitions {
		if p.Leader < 0 {
			found.Incomplete = true
		} else if !slices.Contains(leaders, p.Leader) {
			leaders = append(leaders, p.Leader)
		}
	}
	ask := func(ctx context.Context, broker int32) (*adminapi.QueueHolds, error) {
		return Call(ctx, k, broker, adminapi.CallQueueHolds, &adminapi.QueueHoldsRequest{Topic: topic})
	}
	for _, r := range askEach(ctx, leaders, ask) {
		if r.err != nil {
			found.Incomplete = true
			continue
		}
		for _, h := range r.value.Holds {
			found.Holds = append(found.Holds, Hold{h})
		}
	}
	found.Holds = distinctHolds(found.Holds)
	return found
}

// distinctHolds sorts holds, and removes those that several partitions have reported.
func distinctHolds(holds []Hold) []Hold {
	slices.SortFunc(holds, func(a, b Hold) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Bytes, b.Bytes))
	})
	return slices.Compact(holds)
}

// limitedHolds returns a group's holds in the topics where they do not apply in full.
func (k Client) limitedHolds(ctx context.Context, group string) (holds []Hold) {
	query := adminapi.ActivityQuery{Queues: &adminapi.QueueQuery{Group: []byte(group), Describe: true}}
	for _, r := range k.Activity(ctx, query) {
		if r.Queues == nil {
			continue
		}
		for _, s := range r.Queues.Statuses {
			if s.Hold != nil && s.Hold.Limit() != "" {
				holds = append(holds, Hold{*s.Hold})
			}
		}
	}
	return distinctHolds(holds)
}

// takeHoldChange removes the change of the retention hold from the planned ones, and returns it if there is one.
func takeHoldChange(r *CreatedQueue) (hold []ConfigChange) {
	i := slices.IndexFunc(r.Changes, func(c ConfigChange) bool { return c.Name == config.ShareRetentionHold })
	if i >= 0 {
		hold = append(hold, r.Changes[i])
		r.Changes = slices.Delete(r.Changes, i, i+1)
	}
	return hold
}

// setQueueHold makes the change that takeHoldChange has returned.
func (k Client) setQueueHold(ctx context.Context, r *CreatedQueue, hold []ConfigChange) error {
	if err := k.alterQueueConfigs(ctx, &CreatedQueue{Group: r.Group, Changes: hold}, false); err != nil {
		return err
	}
	r.Changes = append(r.Changes, hold...)
	slices.SortFunc(r.Changes, func(a, b ConfigChange) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}

// backoffWarning returns a warning if retention may delete a job during its first back-off, or "". A hold that does not
// apply has its own warning.
func (k Client) backoffWarning(ctx context.Context, q QueueRequest) string {
	group, err := k.configValues(ctx, "group", q.Group, true)
	if err != nil || configNumber(group[config.ShareRetentionHold]) > 0 {
		return ""
	}
	topic, err := k.configValues(ctx, "topic", q.Topic, false)
	if err != nil || !strings.Contains(topic["cleanup.policy"], "delete") {
		return ""
	}
	backoff, retention := configNumber(group[QueueBackoffConfig]), configNumber(topic["retention.ms"])
	if retention < 0 || backoff <= retention {
		return ""
	}
	return fmt.Sprintf("retention may delete a job during its back-off of %d ms, since the topic's retention.ms is %d; "+
		"raise that, or choose a shorter --backoff", backoff, retention)
}
