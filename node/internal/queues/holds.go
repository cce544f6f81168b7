package queues

import (
	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/partition"
)

// holds serves adminapi.CallQueueHolds. It lists the holds of hidden groups too, since they act on the topic. As in
// ListGroups, DESCRIBE on the cluster shows all names.
func (s *Service) holds(c *core.Request, q *adminapi.QueueHoldsRequest) (*adminapi.QueueHolds, error) {
	if code := c.Authorize(core.OnTopic(access.Describe, q.Topic)); code != wire.ErrNone {
		return nil, code
	}
	r, seen := &adminapi.QueueHolds{}, map[string]bool{}
	s.eachQueue(func(group string, t *catalog.Topic, _ partition.ID) {
		if t.Name != q.Topic || seen[group] {
			return
		}
		seen[group] = true
		h := s.holdOf(group, t)
		if h == nil {
			return
		}
		if !c.Allowed(core.OnGroup(access.Describe, group), core.OnCluster(access.Describe)) {
			h.Group = ""
		}
		r.Holds = append(r.Holds, *h)
	})
	return r, nil
}

// holdOf returns the retention hold of a group in a topic, or nil if the group has none.
func (s *Service) holdOf(group string, t *catalog.Topic) *adminapi.QueueHold {
	h := s.broker.RetentionHold(s.broker.Store.Catalog(), group, t)
	if h.Bytes == 0 {
		return nil
	}
	return &h
}
