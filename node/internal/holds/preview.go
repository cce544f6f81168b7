package holds

import (
	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
)

// preview serves adminapi.CallRetentionHolders.
func (s *Service) preview(c *core.Request, q *adminapi.RetentionHoldersRequest) (*adminapi.RetentionHolders, error) {
	b := s.broker
	image, wall := b.Store.Catalog(), b.Store.AgreedWall().UnixMilli()
	r := &adminapi.RetentionHolders{}
	type partitionName struct {
		topic string
		index int32
	}
	seen := map[partitionName]bool{}
	for _, p := range q.Partitions {
		if code := c.Authorize(core.OnTopic(access.Describe, p.Topic)); code != wire.ErrNone {
			return nil, code
		}
		at, code := b.Cluster.LeaderPartition(image, p.Topic, p.Partition, -1)
		if code != wire.ErrNone {
			return nil, code
		}
		name := partitionName{p.Topic, p.Partition}
		if seen[name] {
			continue
		}
		seen[name] = true
		view := at.Log.View()
		end := view.LogStart + min(max(p.Records, 0), view.End-view.LogStart)
		retained, first := view.Retained(), end
		for _, h := range b.Store.Cleaner.Holds(at.Shard, at.ID) {
			if from := retained.HeldFrom(h, end, wall); from < end {
				first = min(first, from)
				r.Holders = append(r.Holders, adminapi.Holder{
					Group: h.Group, Table: h.Group == "", Topic: p.Topic, Bytes: retained.BytesBetween(from, end),
				})
			}
		}
		r.Records += end - first
	}
	r.Holders = adminapi.SumHolders(r.Holders)
	for i, h := range r.Holders {
		r.Holders[i] = c.Conceal(h)
	}
	return r, nil
}
