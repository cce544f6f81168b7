package peer

import (
	"slices"
	"time"

	"millrace/node/host"
)

// Interest is what a node needs of its link with a peer. A lower value asks for more. The values are sent to peers.
type Interest uint8

const (
	// Fast keeps the link, and detects a silent peer after Options.Silence.
	Fast Interest = iota
	// Slow keeps the link with fewer pings, and detects a silent peer later.
	Slow
	// OnDemand needs no link. Calls and client streams dial their own connections.
	OnDemand
)

const (
	// On a link that is not Fast, the intervals of pings and round trip samples are multiplied by slowPingFactor, and
	// Options.Silence by slowSilenceFactor. Notes that are sent once a second then make pings unnecessary.
	slowPingFactor    = 12
	slowSilenceFactor = 6
	// watchFor is how long a link is Fast after a call has failed to connect, was slow or was relayed.
	watchFor = 15 * time.Second
	// lingerFor is how long a link outlives the interest in it, so that the calls on it can finish.
	lingerFor = 5 * time.Second
)

// Interests selects the links that a node keeps. The zero value keeps a Fast link with every peer.
type Interests struct {
	// Default applies to the peers that Nodes does not list.
	Default Interest
	Nodes   map[int32]Interest
	// Relays are the nodes that have a link with every peer. They are tried first when a relay is needed.
	Relays []int32
}

// In returns the interest in a node.
func (i *Interests) In(node int32) Interest {
	if interest, listed := i.Nodes[node]; listed {
		return interest
	}
	return i.Default
}

// linkState is the keeper's decision on the link with one peer. It is immutable.
type linkState struct {
	// configured comes from Interests. local is that, raised for calls and client streams; the peer is told it.
	configured, local Interest
	// remote is the peer's interest in this node, and sets the ping interval.
	remote Interest
	// open is set while either side needs the link.
	open bool
}

// SetInterests opens, closes and paces the links. Its argument must not change afterwards.
func (l *Links) SetInterests(i Interests) { l.events.Post(interestsChanged{&i}) }

// Disconnect closes all connections with a node that is known to have failed, unless it is up. Connections outside a
// link have no pings, so their calls would otherwise wait until their deadlines.
func (l *Links) Disconnect(node int32) { l.events.Post(disconnect{node}) }

// Revoke closes the connections of the peers for which revoked returns true, so that they must be admitted again.
// Another task calls revoked.
func (l *Links) Revoke(revoked func(Hello) bool) { l.events.Post(revocation(revoked)) }

type (
	interestsChanged struct{ interests *Interests }
	// remoteInterest is the interest that a peer has stated on its control connection.
	remoteInterest struct {
		id       uint64
		interest Interest
	}
	// watch makes a link Fast for watchFor, so that a failure is detected and a relay found.
	watch      struct{ peer *peer }
	disconnect struct{ node int32 }
)

func (e interestsChanged) handle(k *keeper) {
	k.l.interests.Store(e.interests)
	for _, p := range *k.l.table.Peek() {
		if p.link.Peek().configured != OnDemand && e.interests.In(p.node) == OnDemand && p.up.Peek() != 0 {
			p.lingerUntil = k.l.host.Clock.Now().Add(lingerFor)
		}
	}
}

func (e remoteInterest) handle(k *keeper) {
	c := k.tracked(e.id)
	c.interest, c.stated = e.interest, true
}

func (e watch) handle(k *keeper) { e.peer.watchUntil = k.l.host.Clock.Now().Add(watchFor) }

func (e disconnect) handle(k *keeper) {
	if n := k.node(e.node); !n.up {
		k.abandon(n, nil)
	}
}

// revocation is the event of Links.Revoke.
type revocation func(Hello) bool

func (revoked revocation) handle(k *keeper) {
	for _, c := range k.conns {
		if c.node != nil && !c.dropped && revoked(c.hello) {
			k.drop(c)
			k.updateStatus(c.node)
		}
	}
}

// updateLinks decides the state of every link, and returns when one may change without an event.
func (k *keeper) updateLinks(now host.Instant) (due host.Instant) {
	due = host.Never
	table := *k.l.table.Peek()
	appendStreams := min(k.l.options.AppendStreams(len(table)), MaxAppendStreams)
	for _, p := range table {
		k.addAppendStreams(p, appendStreams)
		n := k.node(p.node)
		configured := k.l.interests.Peek().In(p.node)
		state := linkState{configured: configured, local: configured}
		switch {
		case now < p.watchUntil:
			state.local, due = Fast, min(due, p.watchUntil)
		case now < p.lingerUntil:
			state.local, due = min(configured, Slow), min(due, p.lingerUntil)
		case n.hasClients:
			state.local = min(configured, Slow)
		}
		state.open = state.local != OnDemand
		// A connection alone shows no interest: it may answer one that this node has closed meanwhile, and the two
		// nodes would keep dialling each other back.
		if n.in != nil && n.in.stated {
			state.remote = n.in.interest
			state.open = state.open || state.remote != OnDemand
		}
		if state != *p.link.Peek() {
			k.setLink(p, n, state)
		}
	}
	return due
}

// setLink publishes a new state to the tasks of a peer.
func (k *keeper) setLink(p *peer, n *node, state linkState) {
	previous := p.link.Peek()
	if state.local < previous.local || (state.open && !previous.open) {
		n.excused = k.l.host.Clock.Now() // the peer has yet to learn that it must ping more often
	}
	p.link.Store(&state)
	if state.open && !previous.open {
		p.streams[streamControl].kick()
	}
	for _, s := range p.linkStreams() {
		s.waiter.Wake()
	}
	p.routing.Wake()
}

// paced returns the interval of pings or samples for an interest.
func (i Interest) paced(fast time.Duration) time.Duration {
	if i == Fast {
		return fast
	}
	return slowPingFactor * fast
}

// Align rounds the time of a periodic message down to a multiple of Options.Ping, in a cluster without a full mesh. A node
// then wakes once for all its links, and once for the messages of all peers whose wall clocks agree with its own.
func (l *Links) Align(t host.Instant) host.Instant {
	if len(l.interests.Peek().Relays) == 0 {
		return t
	}
	return t.Add(-max(0, t.Sub(l.phase)%l.options.Ping))
}

// wallPhase returns a past instant at which the wall clock was a multiple of interval.
func wallPhase(clock host.Clock, interval time.Duration) host.Instant {
	wall := clock.Wall()
	return clock.Now().Add(wall.Truncate(interval).Sub(wall))
}

// sendInterest tells the peer this node's interest in it.
func (s *sender) sendInterest(c host.Conn, interest Interest) error {
	b := s.framer.begin(itemSize)
	s.framer.heads = endItem(append(b, itemInterest, byte(interest), 0, 0, 0, 0, 0, 0), len(b))
	return s.flush(c)
}

// preferredRelays returns the candidates that have a link with every peer.
func (l *Links) preferredRelays(candidates []*peer) []*peer {
	relays := l.interests.Peek().Relays
	return slices.DeleteFunc(slices.Clone(candidates), func(p *peer) bool { return !slices.Contains(relays, p.node) })
}
