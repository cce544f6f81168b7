package records

import (
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/shard"
)

// recentEndsTimeout is how long the call waits for a shard's task. The partitions of one that is later are left out.
const recentEndsTimeout = 2 * time.Second

// pendingEnds is a query to the shard of one partition.
type pendingEnds struct {
	topic  string
	index  int32
	result *host.Future[[]shard.LogEnd]
}

// recentEnds serves adminapi.CallRecentEnds. It needs no ReadIndex: what a deposed leader has seen committed stays true.
func (s *Service) recentEnds(c *core.Request, q *adminapi.RecentEndsRequest) (*adminapi.RecentEndsReport, error) {
	pending := s.askForEnds(c, q.Topics)
	deadline := c.Now().Add(recentEndsTimeout)
	lists := make([][]shard.LogEnd, len(pending))
	for i, p := range pending {
		lists[i], _ = core.Await(c, p.result, deadline)
	}
	// The client must assume that the ages are as of the response's arrival, so the clock is read last.
	now := c.Now()
	report := &adminapi.RecentEndsReport{}
	for i, p := range pending {
		ends := adminapi.RecentEnds{Topic: p.topic, Partition: p.index}
		for _, end := range lists[i] {
			aged := adminapi.RecentEnd{Offset: end.Offset, Age: now.Sub(end.From)}
			if end.Until != host.Never {
				aged.NextAge = now.Sub(end.Until)
			}
			ends.Ends = append(ends.Ends, aged)
		}
		report.Partitions = append(report.Partitions, ends)
	}
	return report, nil
}

// askForEnds queries the partitions that this broker leads, each once.
func (s *Service) askForEnds(c *core.Request, topics []string) (pending []pendingEnds) {
	image := s.broker.Store.Catalog()
	for _, name := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		t, exists := image.Topic(name)
		if !exists || !c.Allowed(core.OnTopic(access.Describe, name)) {
			continue
		}
		for index := range int32(len(t.Partitions)) {
			at, code := s.broker.Cluster.LeaderPartition(image, name, index, -1)
			if code != wire.ErrNone {
				continue
			}
			if result, running := at.Shard.RecentEnds(at.ID); running {
				pending = append(pending, pendingEnds{name, index, result})
			}
		}
	}
	return pending
}
