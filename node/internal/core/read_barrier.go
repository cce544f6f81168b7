package core

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard"
)

// ReadBarrier are the questions of one request to shards how far they are, one for each shard.
type ReadBarrier []shardRead

type shardRead struct {
	shard   *shard.Shard
	pending *shard.Pending
}

// Add has a shard confirm that it has applied what is committed now.
func (c *ReadBarrier) Add(s *shard.Shard) *shard.Pending {
	i := slices.IndexFunc(*c, func(c shardRead) bool { return c.shard == s })
	if i < 0 {
		i = len(*c)
		*c = append(*c, shardRead{s, s.ReadIndex()})
	}
	return (*c)[i].pending
}

// Passed says that the shard was asked and has applied everything since.
func (c ReadBarrier) Passed(s *shard.Shard) bool {
	for i := range c {
		if c[i].shard == s {
			result, ok := c[i].pending.Try()
			return ok && result.Error == wire.ErrNone
		}
	}
	return false
}

// AwaitBarrier waits until every shard that was asked has applied what was committed at the time, or until the deadline. A
// leader that was deposed and does not know it yet is found out by that.
func (c *Request) AwaitBarrier(asked ReadBarrier, deadline host.Instant) {
	for i := range asked {
		Await(c, asked[i].pending, deadline)
	}
}
