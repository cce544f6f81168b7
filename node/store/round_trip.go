package store

import (
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/shard"
)

// stretchChanged reports that the round trip to a peer calls for a different factor on Raft timeouts.
type stretchChanged struct {
	node    int32
	stretch int
}

// measured receives a round trip estimate for a peer, and notifies the cluster task if the timeout factor changes. It
// runs in a task of the links.
func (c *cluster) measured(node int32, roundTrip time.Duration) {
	c.set.distances.observe(node, roundTrip, c.set.host.Clock.Now())
	previous, _ := c.view.Load().stretches.Get(ordered.Int(node))
	if current := shard.Stretch(roundTrip); current != max(previous, 1) {
		c.inbox.Post(stretchChanged{node, current})
	}
}

func (d stretchChanged) handle(c *cluster) {
	c.current.stretches = c.current.stretches.Set(ordered.Int(d.node), d.stretch)
	for _, s := range c.set.shards.Load().All {
		s.SetStretch(d.node, d.stretch)
	}
}

// MaxLeaderOverlap returns how long an isolated leader may keep serving after its successor was elected.
func (s *Set) MaxLeaderOverlap() time.Duration {
	stretch := 1
	if s.cluster != nil {
		for _, n := range s.cluster.view.Load().stretches.All {
			stretch = max(stretch, n)
		}
	}
	return time.Duration(stretch) * shard.Overlap
}
