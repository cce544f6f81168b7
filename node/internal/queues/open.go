package queues

import (
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
)

const openTimeout = 4 * time.Second

// open serves adminapi.CallQueueOpen.
func (s *Service) open(c *core.Request, q *adminapi.QueueID) (*adminapi.QueueOpened, error) {
	t, code := authorize(c, *q, access.Read)
	if code != wire.ErrNone {
		return nil, code
	}
	defer c.EndWait(c.BeginWait())
	key := share.Key{Group: string(q.Group), Topic: t.ID, Partition: q.Partition}
	at, existed := s.shares.Open(key, c.Now().Add(openTimeout))
	if at.Error != wire.ErrNone {
		return nil, at.Error
	}
	return &adminapi.QueueOpened{Partition: q.Partition, Existed: existed, Start: at.Start, Lag: at.Lag}, nil
}
