package core

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard"
)

// ReadBarrier holds the ReadIndex requests of one client request, one for each shard.
type ReadBarrier []shardRead

type shardRead struct {
	shard   *shard.Shard
	pending *shard.Pending
}

// Add starts a ReadIndex on a shard, unless the barrier already has one.
func (c *ReadBarrier) Add(s *shard.Shard) *shard.Pending {
	i := slices.IndexFunc(*c, func(c shardRead) bool { return c.shard == s })
	if i < 0 {
		i = len(*c)
		*c = append(*c, shardRead{s, s.ReadIndex()})
	}
	return (*c)[i].pending
}

// Has reports whether the shard with that id was added.
func (c ReadBarrier) Has(id uint64) bool {
	return slices.ContainsFunc(c, func(c shardRead) bool { return c.shard.ID() == id })
}

// Passed reports whether the shard's ReadIndex has succeeded.
func (c ReadBarrier) Passed(s *shard.Shard) bool {
	for i := range c {
		if c[i].shard == s {
			result, ok := c[i].pending.Try()
			return ok && result.Error == wire.ErrNone
		}
	}
	return false
}

// AwaitBarrier waits until every shard has applied what was committed when it was added, or until the deadline. A deposed leader
// does not pass.
func (c *Request) AwaitBarrier(asked ReadBarrier, deadline host.Instant) {
	for i := range asked {
		Await(c, asked[i].pending, deadline)
	}
}
