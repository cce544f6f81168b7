package peercall

import (
	"errors"
	"fmt"
	"time"

	"millrace/net/peer"
	"millrace/node/host"
	"millrace/node/store/internal/background"
)

// The pause before the next attempt of a call that a peer was too busy for. It doubles.
const (
	minBusyPause = 2 * time.Millisecond
	maxBusyPause = 64 * time.Millisecond
)

// roundTrips is how many of them a wait allows for. A metadata change needs three from a follower, and a call on a link
// that must first be opened needs four.
const roundTrips = 4

// Links are the connections to the other nodes; see peer.Links.
type Links interface {
	Call(node int32, kind uint8, request []byte, deadline host.Instant) (*host.Buffer, error)
	CallBulk(node int32, kind uint8, request []byte, deadline host.Instant) (*host.Buffer, error)
	Echo(node int32, deadline host.Instant) error
}

// Caller calls the nodes of a cluster. Any task may use it, once its fields are set.
type Caller struct {
	Host  host.Host
	Tasks *background.Tasks
	// Self is this node, whose calls go to Serve; see peer.Handler.
	Self  int32
	Serve func(from int32, kind uint8, request []byte) ([]host.Part, func(), error)
	// Links is nil on a single node that accepts no joins.
	Links Links
	// RoundTrip returns the measured round trip to the slowest peer, or 0. The links limit it to a second.
	RoundTrip func() time.Duration
}

// Wait returns how long to wait for peers' responses that may take d on a local network. It is for calls, commits and
// read indexes, not for failure detectors or disks.
func (c *Caller) Wait(d time.Duration) time.Duration { return d + roundTrips*c.RoundTrip() }

// Deadline returns the end of a Wait that begins now.
func (c *Caller) Deadline(d time.Duration) host.Instant { return c.Host.Clock.Now().Add(c.Wait(d)) }

// Call sends a call to a node, which may be this one. It repeats the call while the peer is too busy for it. The caller
// must release the response.
func (c *Caller) Call(node int32, kind uint8, request []byte, deadline host.Instant) (*host.Buffer, error) {
	switch {
	case node == c.Self:
		return c.callSelf(kind, request)
	case c.Links == nil:
		return nil, fmt.Errorf("call node %d: %w", node, peer.ErrNotConnected)
	}
	call := c.Links.Call
	if isBulk(kind) {
		call = c.Links.CallBulk
	}
	for pause := minBusyPause; ; pause = min(2*pause, maxBusyPause) {
		response, err := call(node, kind, request, deadline)
		if !errors.Is(err, peer.ErrBusy) || c.Tasks.Stopped() || c.Host.Clock.Now().Add(pause) >= deadline {
			return response, err
		}
		c.Host.Clock.Sleep(pause)
	}
}

// Echo returns after a round trip to another node, beside the votes and heartbeats.
func (c *Caller) Echo(node int32, deadline host.Instant) error {
	if c.Links == nil {
		return fmt.Errorf("call node %d: %w", node, peer.ErrNotConnected)
	}
	return c.Links.Echo(node, deadline)
}

// callSelf serves a call of this node, and joins the parts of the response.
func (c *Caller) callSelf(kind uint8, request []byte) (*host.Buffer, error) {
	parts, release, err := c.Serve(c.Self, kind, request)
	if err != nil {
		return nil, err
	}
	if release != nil {
		defer release()
	}
	size := 0
	for _, p := range parts {
		size += len(p.Bytes) + int(p.Len)
	}
	b := c.Host.Buffers.Get(size)
	into := b.Bytes()
	for _, p := range parts {
		n := copy(into, p.Bytes)
		if p.File != nil {
			n, err = p.File.ReadAt(into[:p.Len], p.Off)
			if int64(n) < p.Len {
				b.Release()
				return nil, fmt.Errorf("read local segment: %w", err)
			}
		}
		into = into[n:]
	}
	return b, nil
}
