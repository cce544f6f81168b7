package groups

import (
	"encoding/json"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// GroupInfo is what a coordinator tells of a group beyond what Kafka's protocol has a place for. times are in milliseconds
// since 1970. Fields may be added; none changes its meaning.
type GroupInfo struct {
	Type  string `json:"type"` // classic or consumer
	State string `json:"state"`
	// StateSince is when the group came into its state, 0 when that is not known.
	StateSince int64 `json:"stateSince,omitempty"`
	// CoordinatedSince is since when this broker coordinates the group: it knows of no rebalance before.
	CoordinatedSince int64 `json:"coordinatedSince"`
	// Epoch is the group epoch; of a classic group the generation.
	Epoch       int32           `json:"epoch"`
	Rebalances  []RebalanceInfo `json:"rebalances,omitempty"` // newest first
	Waiting     []PendingMember `json:"waiting,omitempty"`
	MoreWaiting int             `json:"moreWaiting,omitempty"` // members that Waiting had no room for
	Lag         []LagInfo       `json:"lag,omitempty"`         // by topic and partition
}

// RebalanceInfo is a rebalance that began, and why.
type RebalanceInfo struct {
	At     int64  `json:"at"`
	Epoch  int32  `json:"epoch"` // that it led to, or is about to
	Reason string `json:"reason"`
}

// PendingMember is a member that the group waits for, and what it should do.
type PendingMember struct {
	Member string `json:"member"`
	Client string `json:"client,omitempty"`
	Host   string `json:"host,omitempty"`
	What   string `json:"what"`
}

// LagInfo is how far behind a group is in a partition.
type LagInfo struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed"`
	// Start, End and Lag are -1 when the partition's leader could not be asked in time.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	Lag   int64 `json:"lag"`
	// Seconds is the age of the first record that is not committed, 0 when all are, -1 when it is not known.
	Seconds float64 `json:"seconds"`
}

// groupInfoTimeout bounds how long an answer waits for the leaders of a group's partitions.
const groupInfoTimeout = 2 * time.Second

// groupInfo asks the coordinator for a group's story, and where its partitions end. Nil when this broker does not coordinate it,
// or there is no such group.
func (s *Service) groupInfo(c *core.Request, groupID string) []byte {
	r := &group.StoryRequest{GroupID: groupID}
	story := readGroup[*group.StoryResponse](s, c, groupID, r, Deadline(c))
	if story.Error != wire.ErrNone || story.Type == "" {
		return nil
	}
	told := GroupInfo{
		Type: story.Type, State: story.State, StateSince: story.StateMillis, CoordinatedSince: story.CoordinatedMillis,
		Epoch: story.Epoch, MoreWaiting: story.MoreWaiting,
	}
	for _, e := range story.Rebalances {
		told.Rebalances = append(told.Rebalances, RebalanceInfo{e.WallMillis, e.Epoch, e.Reason})
	}
	hidden := func(topic string) bool { return !c.Allowed(core.OnTopic(access.Describe, topic)) }
	for _, w := range story.Waiting {
		if slices.ContainsFunc(w.Topics, hidden) {
			w.What = "it must give back partitions"
		}
		told.Waiting = append(told.Waiting, PendingMember{w.MemberID, w.ClientID, w.ClientHost, w.What})
	}
	m := s.NewLagMeter()
	var lags []PartitionLag
	c.Blocked(func() { lags = m.measure(story.Offsets, c.Now().Add(groupInfoTimeout)) })
	for _, l := range lags {
		if hidden(l.Topic) {
			continue
		}
		told.Lag = append(told.Lag, LagInfo{l.Topic, l.Partition, l.Offset, l.start, l.end, l.Records(), l.Seconds})
	}
	text, err := json.Marshal(told)
	if err != nil {
		c.Broker.Host.Log.Error("what is known of a group cannot be told", "group", groupID, "error", err)
		return nil
	}
	return text
}
