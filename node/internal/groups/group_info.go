package groups

import (
	"encoding/json"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// groupInfoTimeout limits the wait for the leaders of a group's partitions.
const groupInfoTimeout = 2 * time.Second

// groupInfo returns the GroupInfo of a group as JSON, or nil if the group does not exist or is coordinated elsewhere.
func (s *Service) groupInfo(c *core.Request, groupID string) []byte {
	r := &group.StoryRequest{GroupID: groupID}
	story := readGroup[*group.StoryResponse](s, c, groupID, r, Deadline(c))
	if story.Error != wire.ErrNone || story.Type == "" {
		return nil
	}
	told := adminapi.GroupInfo{
		Type: story.Type, State: story.State, StateSince: story.StateMillis, CoordinatedSince: story.CoordinatedMillis,
		Epoch: story.Epoch, MoreWaiting: story.MoreWaiting,
	}
	for _, e := range story.Rebalances {
		told.Rebalances = append(told.Rebalances, adminapi.RebalanceInfo{
			At: e.WallMillis, Epoch: e.Epoch, Reason: e.Reason,
		})
	}
	hidden := func(topic string) bool { return !c.Allowed(core.OnTopic(access.Describe, topic)) }
	for _, w := range story.Waiting {
		if slices.ContainsFunc(w.Topics, hidden) {
			w.What = "it must revoke partitions"
		}
		told.Waiting = append(told.Waiting, adminapi.PendingMember{
			Member: w.MemberID, Client: w.ClientID, Host: w.ClientHost, What: w.What,
		})
	}
	m := s.NewLagMeter()
	var lags []PartitionLag
	c.Blocked(func() { lags = m.measure(s.broker.Store.Catalog(), story.Offsets, c.Now().Add(groupInfoTimeout)) })
	for _, l := range lags {
		if hidden(l.Topic) {
			continue
		}
		told.Lag = append(told.Lag, adminapi.LagInfo{
			Topic: l.Topic, Partition: l.Partition, Committed: l.Offset,
			Start: l.start, End: l.end, Lag: l.Records(), Seconds: l.Seconds,
		})
	}
	for _, t := range s.LastLag().Topics {
		if t.Group == groupID && !hidden(t.Topic) {
			told.Removed += t.Removed
		}
	}
	text, err := json.Marshal(told)
	if err != nil {
		c.Broker.Host.Log.Error("failed to encode group information", "group", groupID, "error", err)
		return nil
	}
	return text
}
