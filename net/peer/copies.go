package peer

import (
	"errors"
	"time"

	"millrace/node/host"
)

// A restart raises the boot count of a data directory, and so does the start of a copy that was made while the original
// ran. Only the earlier process tells them apart: after a restart it cannot respond, because it has released the
// directory's lock. So a node probes that process before it records a higher count.

// probe is the search for the process that ran on a data directory before the one that has sent a hello.
type probe struct {
	peer  *peer
	hello Hello
	// linked is the process at the other end of the control connection that this node has dialled, or nil.
	linked *Hello
	// dials is set if the earlier process may run at the peer's address.
	dials bool
	// timeout is how long the link lets the peer be silent.
	timeout time.Duration
	vitals  *vitals
}

// errSameProcess ends the handshake of a probe that has reached the sender of the hello.
var errSameProcess = errors.New("the address belongs to the process that has sent the hello")

// probeFor returns the probe that must precede the admission of a hello, or nil.
func (k *keeper) probeFor(e *greeted) *probe {
	p := k.l.peer(e.hello.Node)
	if p == nil || e.probed {
		return nil
	}
	n := k.node(p.node)
	if !k.startedLater(n, e.hello) {
		return nil
	}
	silence, slack := k.patience(p)
	x := &probe{peer: p, hello: e.hello, timeout: silence + slack, vitals: n.vitals}
	if n.out != nil {
		x.linked = new(n.out.hello)
	}
	// A dial that has failed since the last handshake is not repeated, so that a restart does not wait for its timeout.
	expected := p.failedDials.Load() == 0 && (p.link.Peek().open || k.l.options.Reachable(p.node))
	// The hello of a dialled connection has come from the address itself.
	x.dials = !e.outbound && (n.in != nil || expected)
	if x.linked == nil && !x.dials {
		return nil
	}
	return x
}

// startedLater reports whether a hello has a higher boot count than the last known process on its data directory.
func (k *keeper) startedLater(n *node, h Hello) bool {
	if !n.known.seen {
		return k.l.options.StartedLater(h)
	}
	return h.Directory == n.known.hello.Directory && h.Boots > n.known.hello.Boots
}

// findOriginal returns the process that has responded to a probe, or nil. It runs in the task of the hello's handshake.
func (l *Links) findOriginal(x *probe) *Hello {
	deadline := l.host.Clock.Now().Add(x.timeout)
	if x.linked != nil && l.answersEcho(x, deadline) {
		return x.linked
	}
	if !x.dials || l.host.Clock.Now() >= deadline {
		return nil
	}
	found := host.NewFuture[*Hello](l.host.Tasks)
	// The dial has a task of its own, because the deadline does not limit the look-up of a name.
	if !l.start("peer-probe", func() { found.Set(l.dialOriginal(x, deadline)) }) {
		return nil
	}
	original, _ := found.GetUntil(deadline)
	return original
}

// answersEcho reports whether the linked process responds to a call. One that keeps sending gets more time, since it may
// only be short of CPU.
func (l *Links) answersEcho(x *probe, deadline host.Instant) bool {
	last := deadline.Add(handshakeTimeout)
	for l.host.Clock.Now() < deadline {
		answer, err := x.peer.streams[streamControl].call(callEcho, nil, deadline)
		if err == nil {
			answer.Release()
			return true
		}
		if !errors.Is(err, ErrLate) {
			return errors.Is(err, ErrBusy) || errors.Is(err, ErrServed)
		}
		deadline = min(host.Instant(x.vitals.heard.Load()).Add(x.timeout), last)
	}
	return false
}

// dialOriginal returns the process at the peer's address if that is not the sender of the hello, and is admitted.
func (l *Links) dialOriginal(x *probe, deadline host.Instant) *Hello {
	var found Hello
	// The sender must not get to admit this node, or two nodes that have both restarted would probe each other in turn.
	another := func(h Hello) error {
		found = h
		if h.Incarnation == x.hello.Incarnation {
			return errSameProcess
		}
		return nil
	}
	for range l.secrets {
		c, _, err := l.dial(x.peer, deadline.Sub(l.host.Clock.Now()))
		if err != nil {
			return nil
		}
		id := l.track(c, true, nil)
		err = l.dialHandshakeIf(another, c, id, x.peer, streamTunnel, deadline) // this stream replaces no connection
		c.Close()
		l.events.Post(ended{id})
		if err == nil {
			return &found
		}
		if !secretRefused(err) {
			break
		}
	}
	return nil
}

// noteOriginal records that a hello comes from a copy, if the process that has responded to its probe is the admitted one.
func (k *known) noteOriginal(original *Hello, h Hello) {
	if original != nil && original.Incarnation == k.hello.Incarnation && original.Directory == h.Directory {
		k.startedCopy = &h
	}
}
