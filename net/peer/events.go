package peer

import (
	"cmp"
	"fmt"
	"slices"

	"millrace/node/host"
)

// event is an input of the keeper's task, in which handle runs.
type event interface{ handle(k *keeper) }

// The events. Connections are named by a number of their own.
type (
	opened struct {
		id       uint64
		conn     host.Conn
		outbound bool
		to       *peer
	}
	greeted struct {
		id       uint64
		hello    Hello
		stated   Recovery // by this node, in this handshake
		outbound bool
		stream   stream
		// probed is set once the hello's probe has ended. original is the process that has responded to it, or nil.
		probed   bool
		original *Hello
		result   *host.Future[verdict]
	}
	joined  struct{ id uint64 }
	ended   struct{ id uint64 }
	heard   struct{ node int32 }
	peers   struct{ list []Address }
	stop    struct{}
	stopped struct{}
)

func (e opened) handle(k *keeper) {
	k.conns = append(k.conns, &tracked{id: e.id, conn: e.conn, outbound: e.outbound, to: e.to})
	if k.closing {
		e.conn.Close()
		return
	}
	// A peer needs a moment to prove who it is. Whoever only holds a place has had it for longer than that.
	pending, oldest := 0, (*tracked)(nil)
	for _, c := range k.conns {
		if c.node != nil || c.outbound || c.dropped {
			continue
		}
		pending++
		if oldest == nil {
			oldest = c
		}
	}
	if pending > unauthenticatedSoftLimit {
		k.drop(oldest)
	}
}

func (e *greeted) handle(k *keeper) {
	if k.closing {
		e.result.Set(verdict{err: host.ErrClosed})
		return
	}
	if self := k.l.self.Peek(); e.stated != self.Recovery { // the peer would admit this node for a recovery that it has left
		e.result.Set(verdict{err: NotYet(fmt.Sprintf("node %d", e.hello.Node))})
		return
	}
	var n *node
	if i := slices.IndexFunc(k.nodes, func(n *node) bool { return n.id == e.hello.Node }); i >= 0 {
		n = k.nodes[i]
		n.known.connected = (n.in != nil || n.out != nil) && !k.succeeds(n, e.hello)
		n.known.noteOriginal(e.original, e.hello)
		if err := n.known.refusal(e.hello); err != nil {
			e.result.Set(verdict{vitals: n.vitals, err: err})
			return
		}
	}
	if err := k.l.handler.Admit(e.hello); err != nil {
		e.result.Set(verdict{err: err})
		return
	}
	if x := k.probeFor(e); x != nil {
		e.result.Set(verdict{probe: x})
		return
	}
	if p := k.l.peer(e.hello.Node); p != nil {
		p.failedDials.Add(-p.failedDials.Load())
	}
	n = k.node(e.hello.Node)
	n.known.hello, n.known.seen = e.hello, true
	n.excused = k.l.host.Clock.Now()
	k.abandon(n, &e.hello)
	c := k.tracked(e.id)
	c.node, c.hello, c.outbound, c.stream = n, e.hello, e.outbound, e.stream
	e.result.Set(verdict{vitals: n.vitals})
	if !e.outbound && e.stream < streams {
		for _, s := range k.senders {
			if s.node == n.id {
				s.kick()
			}
		}
	}
}

// succeeds says that a node comes with a data directory in the place of the one that is known, of which a connection has not ended yet: that
// machine may have lost its power. In a cluster it is the handler who knows.
func (k *keeper) succeeds(n *node, h Hello) bool {
	return h.Directory != n.known.hello.Directory && k.l.self.Load().Cluster != "" && (h.Cluster != "" || k.l.handler.Admit(h) == nil)
}

// A connection joins when both sides have let each other in. It replaces the one of its kind that was there before.
func (e joined) handle(k *keeper) {
	c := k.tracked(e.id)
	n := c.node
	if k.closing || c.dropped { // among the reasons: a newer incarnation has come meanwhile
		return
	}
	for _, o := range k.conns {
		if o != c && o.node == n && o.joined && o.outbound == c.outbound && o.stream == c.stream {
			k.drop(o)
		}
	}
	c.joined = true
	if c.stream == streamControl {
		if c.outbound {
			n.out = c
		} else {
			n.in = c
			k.markAlive(n)
			// The node is heard again, but by a relay: what was dialled to it directly is probably dead without knowing it.
			if _, relayed := c.conn.(*tunnel); relayed {
				if p := k.l.peer(n.id); p != nil && p.via.Load() == nil {
					rerouted{p}.handle(k)
				}
			}
		}
	}
	k.updateStatus(n)
}

func (e ended) handle(k *keeper) {
	c := k.tracked(e.id)
	if c == nil { // a tunnel is closed by each of its users
		return
	}
	k.conns = slices.DeleteFunc(k.conns, func(o *tracked) bool { return o == c })
	k.forget(c)
	if c.node != nil {
		k.updateStatus(c.node)
	}
}

func (e heard) handle(k *keeper) {
	n := k.node(e.node)
	if n.in != nil {
		k.markAlive(n)
		k.updateStatus(n)
	}
}

// markAlive records that a node has sent something.
func (k *keeper) markAlive(n *node) {
	n.excused, n.doubted = k.l.host.Clock.Now(), host.Never
	n.vitals.quiet.Add(-n.vitals.quiet.Load())
}

func (e peers) handle(k *keeper) {
	if k.closing {
		return
	}
	var table []*peer
	for _, a := range e.list {
		if a.Node == k.l.self.Load().Node || slices.ContainsFunc(table, func(p *peer) bool { return p.node == a.Node }) {
			continue
		}
		old := *k.l.table.Load()
		i := slices.IndexFunc(old, func(p *peer) bool { return p.node == a.Node })
		if i < 0 {
			p := newPeer(k.l, a)
			table = append(table, p)
			for _, s := range p.streams {
				k.senders = append(k.senders, s)
				k.l.start("peer-send", s.run)
			}
			k.l.start("peer-route", (&router{l: k.l, peer: p}).run)
			k.l.start("peer-rtt", func() { k.l.measure(p) })
			continue
		}
		p := old[i]
		table = append(table, p)
		if p.addr.Load().String() != a.Addr {
			p.addr.Store(k.l.endpoint(a))
			p.streams[streamControl].kick()
		}
	}
	for _, p := range *k.l.table.Load() {
		if !slices.Contains(table, p) {
			k.dismiss(p)
		}
	}
	slices.SortFunc(table, func(a, b *peer) int { return cmp.Compare(a.node, b.node) })
	k.l.table.Store(&table)
}

// dismiss ends the streams to a peer.
func (k *keeper) dismiss(p *peer) {
	for _, s := range slices.Concat(p.linkStreams(), p.callers[:]) {
		s.stop.Add(1)
		s.queue.Close()
	}
	p.setUp(false)
	k.senders = slices.DeleteFunc(k.senders, func(s *sender) bool { return s.peer == p })
	for _, c := range k.conns {
		if c.outbound && c.node != nil && c.node.id == p.node {
			k.drop(c)
			k.updateStatus(c.node)
		}
	}
}

func (e stop) handle(k *keeper) {
	if k.closing {
		return
	}
	for _, p := range *k.l.table.Load() {
		k.dismiss(p)
	}
	k.closing = true
	if k.listener != nil {
		k.listener.Close()
	}
	for _, c := range k.conns {
		c.conn.Close()
	}
	k.l.running.Release()
}

func (e stopped) handle(k *keeper) { k.done = true }
