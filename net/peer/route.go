package peer

import (
	"slices"
	"time"

	"millrace/net/resolve"
	"millrace/node/host"
)

const (
	// A peer that is down is looked for through relays after firstSearch, then less and less often, down to every searchEvery. That is
	// also how often the direct link to a relayed peer is tried.
	firstSearch = 100 * time.Millisecond
	searchEvery = 2 * time.Second
	// relaysPerSearch bounds the handshakes that a dead peer costs in a large cluster.
	relaysPerSearch = 3
	// probeRoundTrips is how many round trips a hop may take, with TCP's and TLS's handshakes.
	probeRoundTrips = 8
)

const relaying = "direct link to peer failed; relaying through another node"

// router is the task that decides whether a peer is dialled directly or through a relay. The direct link is preferred.
type router struct {
	l    *Links
	peer *peer
	// turn rotates through the possible relays, and preferredTurn through Interests.Relays.
	turn, preferredTurn int
	// warnAt is when the use of a relay becomes a warning, or host.Never once it has.
	warnAt host.Instant
}

// relays reports that the node can serve as a relay, or be the destination of one: it is up on a direct link.
func (p *peer) relays() bool { return p.up.Load() != 0 && p.via.Load() == nil }

func (r *router) run() {
	p, pause := r.peer, firstSearch
	for !p.dismissed() {
		open := p.link.Peek().open
		if !open {
			p.via.Store(nil) // nothing would notice that the direct route works again
		}
		if !open || p.relays() {
			pause = firstSearch
			p.routing.Wait()
			continue
		}
		up, until := p.up.Load(), r.l.host.Clock.Now().Add(pause)
		for !p.dismissed() && p.up.Load() == up && p.routing.WaitUntil(until) {
		}
		if p.up.Load() != up {
			pause = firstSearch
			if up == 0 {
				pause = searchEvery
			}
			continue
		}
		pause = min(2*pause, searchEvery)
		if !p.dismissed() && p.link.Peek().open && r.l.options.Relay {
			r.choose()
		}
	}
}

// choose looks for the best route, and switches to it.
func (r *router) choose() {
	p := r.peer
	was := p.via.Load()
	next := was
	if p.up.Load() == 0 {
		next = r.findRelay(was)
	}
	if next != nil && r.probe(p) { // last, so that a peer which has just started is not relayed
		next = nil
	}
	if next != nil && was != nil && p.up.Load() != 0 && r.l.host.Clock.Now() >= r.warnAt {
		r.warnAt = host.Never
		r.l.host.Log.Warn(relaying, "peer", p.node, "relay", next.node)
	}
	if next == was || p.relays() { // the direct link may have come up while a busy peer let the probe time out
		return
	}
	if next == nil {
		r.l.host.Log.Info("direct link to peer restored", "peer", p.node)
	} else {
		r.l.host.Log.Info(relaying, "peer", p.node, "relay", next.node)
	}
	if was == nil {
		r.warnAt = r.l.host.Clock.Now().Add(transientFor)
	}
	p.via.Store(next)
	r.l.events.Post(rerouted{p})
}

// findRelay returns a node through which the peer answers, or nil. The one in use is tried first.
func (r *router) findRelay(current *peer) *peer {
	others := slices.DeleteFunc(slices.Clone(*r.l.table.Load()), func(o *peer) bool { return o == r.peer || !o.relays() })
	if slices.Contains(others, current) && r.probe(current) {
		return current
	}
	// Without a full mesh, most of the others have no link with the peer.
	preferred := r.l.preferredRelays(others)
	tries := min(len(preferred), relaysPerSearch-1)
	if relay := r.tryRelays(preferred, tries, &r.preferredTurn, current); relay != nil {
		return relay
	}
	return r.tryRelays(others, relaysPerSearch-tries, &r.turn, current)
}

// tryRelays probes the next few candidates except current, and returns the first through which the peer answers.
func (r *router) tryRelays(candidates []*peer, tries int, turn *int, current *peer) *peer {
	for range min(len(candidates), tries) {
		*turn++
		if relay := candidates[*turn%len(candidates)]; relay != current && r.probe(relay) {
			return relay
		}
	}
	return nil
}

// probe reports whether the peer can be reached through hop, which may be the peer itself.
func (r *router) probe(hop *peer) bool {
	limit := r.l.options.Silence + probeRoundTrips*hop.roundTrip()
	if hop != r.peer {
		limit += r.l.options.Silence + probeRoundTrips*max(hop.roundTrip(), r.peer.roundTrip())
	}
	t, err := r.l.openTunnel(hop, r.l.self.Load().Node, r.peer.node, r.l.host.Clock.Now().Add(limit))
	if err == nil {
		t.Close()
	}
	// While one side has yet to learn that the other has joined, the direct route works, and a relay would not help.
	return err == nil || (hop == r.peer && CodeOf(err) == RefusedForNow)
}

// dial connects to the peer by its route.
func (l *Links) dial(p *peer, timeout time.Duration) (host.Conn, resolve.Attempt, error) {
	relay := p.via.Load()
	if relay == nil {
		return p.addr.Load().Dial(l.host.Clock.Now().Add(timeout), l.options.Transport.Dial)
	}
	t, err := l.openTunnel(relay, l.self.Load().Node, p.node, l.host.Clock.Now().Add(handshakeTimeout+timeout))
	if err != nil {
		return nil, resolve.Attempt{}, err
	}
	return t, resolve.Attempt{}, nil
}

// settle records the outcome of a handshake for the address that was dialled.
func settle(a resolve.Attempt, handshake error) {
	if handshake == nil {
		a.Verified()
	} else {
		a.Failed()
	}
}

// rerouted closes the connections that were dialled to a peer by a route that has changed or is in doubt. Those from the peer are
// its router's matter.
type rerouted struct{ peer *peer }

func (e rerouted) handle(k *keeper) {
	for _, c := range k.conns {
		if c.to == e.peer {
			k.drop(c)
		}
	}
	n := k.node(e.peer.node)
	n.excused = k.l.host.Clock.Now()
	k.updateStatus(n)
	e.peer.streams[streamControl].kick()
}
