package core

import (
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
)

// Clients of an isolated broker.
//
// A broker cannot distinguish a network partition from the failure of all others, and clients keep using the broker that they are
// connected to. A connection that makes no progress is therefore redirected to the others, which may have a quorum:
//
//	Produce                                 is rejected; Metadata then names an unreachable replica instead of the stand-in, and closes
//	Fetch that stays at the stand-in's end  the same
//	Metadata, FindCoordinator               when they keep failing, the connection closes after the response
//
// A connection that still receives records from a stand-in is not redirected.

const (
	// StallTimeout is how long a connection makes no progress before it is redirected.
	StallTimeout = time.Second
	// redirectFor is how long a redirection waits for a Metadata request. On its next connection the client can read the stand-in
	// again.
	redirectFor = 5 * time.Second
)

// Redirection is the redirection state of a connection. It belongs to the write task.
type Redirection struct {
	// since is the start of the stall, last its latest observation.
	since, last host.Instant
	// until is the end of the redirection.
	until host.Instant
}

// Stalled records a request without progress, and reports whether the stall has lasted for StallTimeout.
func (s *Redirection) Stalled(now host.Instant) bool {
	if s.since == 0 || now.Sub(s.last) > time.Minute {
		s.since = now
	}
	s.last = now
	return now.Sub(s.since) >= StallTimeout
}

// Begin makes Metadata name other brokers than this one.
func (s *Redirection) Begin(now host.Instant) { s.since, s.until = 0, now.Add(redirectFor) }

// RedirectTarget returns the replica to advertise to a redirected connection, or -1 if it is not redirected or there is none to
// try.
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

// NoteUnavailable records a request that any broker could serve but this one cannot. Without a quorum the connection is closed
// after StallTimeout.
func (c *Request) NoteUnavailable() {
	if c.Client != nil && !c.Broker.Cluster.HasQuorum() && c.Client.Redirection.Stalled(c.Now()) {
		c.CloseAfterResponse = true
	}
}

// Progressed records a request that returned data.
func (s *Redirection) Progressed() { s.since = 0 }
