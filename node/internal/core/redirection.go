package core

import (
	"slices"
	"time"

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
	// StallTimeout is how long a connection gets nothing before it is sent elsewhere.
	StallTimeout = time.Second
	// redirectFor is how long that waits for a Metadata request. On its next connection the client can read the stand-in again.
	redirectFor = 5 * time.Second
)

// Redirection is that state of a connection. It belongs to the write task.
type Redirection struct {
	// since is when it began to get nothing, last when that was last seen.
	since, last host.Instant
	// until is the end of the redirection.
	until host.Instant
}

// Stalled notes a request that got nothing, and reports whether that has lasted.
func (s *Redirection) Stalled(now host.Instant) bool {
	if s.since == 0 || now.Sub(s.last) > time.Minute {
		s.since = now
	}
	s.last = now
	return now.Sub(s.since) >= StallTimeout
}

// Begin makes Metadata name other brokers than this one.
func (s *Redirection) Begin(now host.Instant) { s.since, s.until = 0, now.Add(redirectFor) }

// RedirectTarget is the replica that a redirected connection is told of; -1 when it is not redirected, or there is none to try.
func (c *Request) RedirectTarget(image *catalog.Image, present, replicas []int32) int32 {
	if c.Client == nil || c.Client.Redirection.until == 0 || c.Now() >= c.Client.Redirection.until {
		return -1
	}
	others := slices.DeleteFunc(slices.Clone(replicas), func(node int32) bool {
		b, registered := image.Broker(node)
		return !registered || b.Fenced || slices.Contains(present, node)
	})
	if len(others) == 0 {
		return -1
	}
	c.CloseAfterResponse = true
	return others[c.Broker.Host.Random.Uint64("redirect")%uint64(len(others))]
}

// NoteUnavailable notes a request that any broker could serve and this one cannot. Without a majority the connection ends after a while.
func (c *Request) NoteUnavailable() {
	if c.Client != nil && !c.Broker.Cluster.HasQuorum() && c.Client.Redirection.Stalled(c.Now()) {
		c.CloseAfterResponse = true
	}
}

// Progressed records a request that returned data.
func (s *Redirection) Progressed() { s.since = 0 }
