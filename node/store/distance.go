package store

import (
	"time"

	"millrace/node/ordered"
	"millrace/node/shard"
)

// stretchChanged says that the round trip to a node has changed by enough to change the timeouts of shards.
type stretchChanged struct {
	node    int32
	stretch int
}

// measured takes an estimate of the links. It runs in their tasks.
func (c *cluster) measured(node int32, roundTrip time.Duration) {
	was, _ := c.view.Load().stretches.Get(ordered.Int(node))
	if is := shard.Stretch(roundTrip); is != max(was, 1) {
		c.inbox.Post(stretchChanged{node, is})
	}
}

func (d stretchChanged) handle(c *cluster) {
	c.now.stretches = c.now.stretches.Set(ordered.Int(d.node), d.stretch)
	for _, s := range c.set.shards.Load().All {
		s.SetStretch(d.node, d.stretch)
	}
}

// Overlap returns how long an isolated leader may keep serving after its successor was elected.
func (s *Set) Overlap() time.Duration {
	stretch := 1
	if s.cluster != nil {
		for _, n := range s.cluster.view.Load().stretches.All {
			stretch = max(stretch, n)
		}
	}
	return time.Duration(stretch) * shard.Overlap
}
