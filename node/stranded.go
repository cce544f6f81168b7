package node

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
)

// Clients of an isolated broker.
//
// A broker cannot tell whether the others are dead or only cut off from it, and clients keep asking the broker that they are connected
// to. So a connection that gets nothing more here is sent to the others, which may have a majority:
//
//	Produce                                    is refused; Metadata then names an unreachable replica instead of the stand-in, and closes
//	Fetch that stays at the stand-in's end     the same
//	Metadata, FindCoordinator, InitProducerId  when they keep failing, the connection closes after the response
//
// A connection that still reads records from a stand-in is left alone.

const (
	// strandedAfter is how long a connection gets nothing before it is sent elsewhere.
	strandedAfter = time.Second
	// redirectFor is how long that waits for a Metadata request. On its next connection the client can read the stand-in again.
	redirectFor = 5 * time.Second
)

// stranded is that state of a connection. It belongs to the write task.
type stranded struct {
	// since is when it began to get nothing, last when that was last seen.
	since, last host.Instant
	// until is the end of the redirection.
	until host.Instant
}

// starves notes a request that got nothing, and reports whether that has lasted.
func (s *stranded) starves(now host.Instant) bool {
	if s.since == 0 || now.Sub(s.last) > time.Minute {
		s.since = now
	}
	s.last = now
	return now.Sub(s.since) >= strandedAfter
}

// redirect makes Metadata name other brokers than this one.
func (s *stranded) redirect(now host.Instant) { s.since, s.until = 0, now.Add(redirectFor) }

// elsewhere is the replica that a redirected connection is told of; -1 when it is not redirected, or there is none to try.
func (c *call) elsewhere(image *catalog.Image, present, replicas []int32) int32 {
	if c.client == nil || c.client.stranded.until == 0 || c.now() >= c.client.stranded.until {
		return -1
	}
	others := slices.DeleteFunc(slices.Clone(replicas), func(node int32) bool {
		b, registered := image.Broker(node)
		return !registered || b.Fenced || slices.Contains(present, node)
	})
	if len(others) == 0 {
		return -1
	}
	c.last = true
	return others[c.broker.host.Random.Uint64("redirect")%uint64(len(others))]
}

// unavailable notes a request that any broker could serve and this one cannot. Without a majority the connection ends after a while.
func (c *call) unavailable() {
	if c.client != nil && !c.broker.cluster.majority() && c.client.stranded.starves(c.now()) {
		c.last = true
	}
}

// leaveStandIn refuses the partitions of a fetch that have stayed at their ends on this stand-in: a leader elsewhere may have more.
func (f *fetchRun) leaveStandIn() {
	s := &f.call.client.stranded
	waits := false
	for i := range f.items {
		if item := &f.items[i]; item.standIn && item.bytes > 0 {
			s.since = 0
			return
		} else if item.standIn && item.code == wire.ErrNone {
			waits = true
		}
	}
	if !waits || !s.starves(f.call.now()) {
		return
	}
	s.redirect(f.call.now())
	for i := range f.items {
		if item := &f.items[i]; item.standIn && item.code == wire.ErrNone {
			item.code = wire.ErrNotLeaderOrFollower
		}
	}
}
