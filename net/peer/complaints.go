package peer

import (
	"errors"
	"io"
	"time"

	"millrace/net/resolve"
	"millrace/node/host"
)

const (
	// complaintEvery is how often the same failure is logged.
	complaintEvery = 30 * time.Second
	// transientFor is how long a failure that restarts and changing addresses cause may last before it is a warning.
	transientFor = time.Minute
)

// away reports whether an error means no more than the absence of a peer.
func away(err error) bool {
	for _, kind := range []error{
		host.ErrRefused, host.ErrUnreachable, host.ErrReset, host.ErrTimeout, host.ErrClosed, io.EOF, io.ErrUnexpectedEOF, errNoTunnel,
	} {
		if errors.Is(err, kind) {
			return !errors.Is(err, resolve.ErrUnresolved)
		}
	}
	return false
}

// otherCluster reports whether a node claims a cluster that is not this node's.
func (l *Links) otherCluster(h Hello) bool {
	own := l.self.Peek().Cluster
	return own != "" && h.Cluster != "" && h.Cluster != own
}

// complain reports a failed handshake with a node: to the log and, if the node has rejected this one, to the handler.
func (l *Links) complain(who string, err error) {
	r, rejected := errors.AsType[*identifiedRefusal](err)
	if rejected {
		l.handler.Refused(r.Refusal)
	}
	l.events.Post(refused{who: who, err: err, misdirected: rejected && l.otherCluster(r.By)})
}

// refused is a failed connection, for the log. misdirected is set if the other end belongs to another cluster.
type refused struct {
	who         string
	err         error
	misdirected bool
}

// complaintKey identifies the repetitions of a failure.
type complaintKey struct{ who, text string }

// complaint is a run of repetitions.
type complaint struct{ first, last, logged host.Instant }

// transient reports whether the failure normally ends without an operator.
func (e refused) transient() bool {
	return e.misdirected || errors.Is(e.err, errWrongNode) || errors.Is(e.err, errMalformed) ||
		errors.Is(e.err, resolve.ErrUnresolved) || CodeOf(e.err) == RefusedForNow
}

func (e refused) key() complaintKey {
	switch { // the texts of these errors contain ephemeral ports
	case away(e.err):
		return complaintKey{e.who, "away"}
	case errors.Is(e.err, resolve.ErrUnresolved):
		return complaintKey{e.who, "unresolved"}
	}
	return complaintKey{e.who, e.err.Error()}
}

func (e refused) handle(k *keeper) {
	if errors.Is(e.err, host.ErrClosed) {
		return
	}
	if len(k.complaints) > 1000 { // unauthenticated peers can use any number of addresses
		clear(k.complaints)
	}
	now, key := k.l.host.Clock.Now(), e.key()
	c, repeated := k.complaints[key]
	if !repeated || now.Sub(c.last) > complaintEvery {
		c = complaint{first: now, logged: now.Add(-complaintEvery)}
	}
	c.last = now
	if now.Sub(c.logged) >= complaintEvery {
		c.logged = now
		e.log(k.l, now.Sub(c.first))
	}
	k.complaints[key] = c
}

func (e refused) log(l *Links, lasted time.Duration) {
	switch {
	case away(e.err):
		l.host.Log.Info("cannot connect to peer", "peer", e.who, "reason", e.err)
	case e.transient() && lasted < transientFor:
		l.host.Log.Info("peer connection failed; retrying", "peer", e.who, "reason", e.err)
	default:
		l.host.Log.Warn("peer connection failed", "peer", e.who, "reason", e.err)
	}
}
