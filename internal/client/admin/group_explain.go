package admin

import (
	"context"

	"millrace/internal/api/adminapi"
)

// BlockingTransactions finds the open transactions that would block the group's read_committed consumers. That includes
// the partitions without a commit, because a consumer that is blocked from its start never makes one. Topics that
// cannot be queried in time are skipped. Brokers do not know a group's isolation level, but one that has committed
// beyond a last stable offset reads uncommitted records, and is never blocked.
func (k Client) BlockingTransactions(ctx context.Context, g *Group) []BlockedPartition {
	if g.Type == "share" {
		return nil
	}
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	// next has the offset that the group reads next in each partition with records for it, or -1 without a commit.
	next := map[string]map[int32]int64{}
	add := func(topic string, partition int32, offset int64) {
		if next[topic] == nil {
			next[topic] = map[int32]int64{}
		}
		next[topic][partition] = offset
	}
	for _, p := range g.Partitions {
		if p.Lag > 0 || (p.Committed < 0 && p.lagUnknown()) {
			add(p.Topic, p.Partition, p.Committed+p.Removed)
		}
	}
	var all []BlockedPartition
	for _, topic := range sortedKeys(next) {
		held, err := k.BlockedPartitions(ctx, topic, sortedPartitions(next[topic]))
		if err != nil {
			continue
		}
		for _, h := range held {
			// Many clients commit the offset after their last record, where the marker of its transaction is.
			offset := next[topic][h.Partition]
			switch {
			case h.End < 0:
			case offset > h.Stable:
				return nil
			case offset < 0 || offset+1 >= h.Stable:
				h.Text = append(h.Text,
					"the group waits for it only if its consumers have isolation.level=read_committed")
				all = append(all, h)
			}
		}
	}
	return all
}

// stateDescriptions explains each state, by group type.
var stateDescriptions = map[string]string{
	"classic Empty":               "no members; offsets are retained until they expire",
	"classic PreparingRebalance":  "waiting for the members to join the next generation",
	"classic CompletingRebalance": "all members have joined; waiting for the leader's assignment",
	"classic Stable":              "every member has its assignment",
	"consumer Empty":              "no members; offsets are retained until they expire",
	"consumer Assigning":          "the group has changed, and the target assignment is not computed yet",
	"consumer Reconciling":        "members are converging on the target assignment",
	"share Empty":                 "no members; the state of its records is kept until the group or its offsets are deleted",
	"share Stable":                "its members share the records of their partitions",
	"streams Empty":               "no members; offsets are retained until they expire",
	"streams NotReady":            "a source topic is missing or wrongly partitioned, or internal topics are being created",
	"streams Assigning":           "the group has changed, and the target assignment is not computed yet",
	"streams Reconciling":         "members are converging on the target assignment",
	"streams Stable":              "every member has its target assignment",
	"consumer Stable":             "every member has its target assignment",
}

// StateDescription explains the group's state; it is empty for an unknown state.
func (g *Group) StateDescription() string { return stateDescriptions[g.Type+" "+g.State] }

// OldestLag returns the partition with the oldest uncommitted record, or nil if the group has no lag.
func (g *Group) OldestLag() *adminapi.LagInfo {
	var worst *adminapi.LagInfo
	for i := range g.Explanation.Lag {
		if l := &g.Explanation.Lag[i]; l.Lag > 0 && (worst == nil || l.Seconds > worst.Seconds) {
			worst = l
		}
	}
	return worst
}
