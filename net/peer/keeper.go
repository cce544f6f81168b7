package peer

import (
	"slices"
	"time"

	"millrace/node/host"
)

// vitals say how a node does; readers write them, the keeper looks at them now and then.
type vitals struct {
	heard *host.Counter // the instant at which the last frame came on the control stream
	quiet *host.Counter // not zero: nothing was heard for too long
}

// verdict is the answer to a greeting.
type verdict struct {
	vitals *vitals
	err    error
	// probe, if not nil, must run first. The greeting is then repeated with its result.
	probe *probe
}

// keeper is the task that tracks all connections. It decides which peers are admitted and which are up.
type keeper struct {
	l          *Links
	listener   host.Listener
	nodes      []*node // by number
	conns      []*tracked
	senders    []*sender
	complaints map[complaintKey]complaint
	// lag is the moving average of how late the keeper wakes.
	lag     time.Duration
	closing bool
	done    bool
}

// node is what the keeper knows of a peer.
type node struct {
	id     int32
	known  known
	vitals *vitals
	// in and out are the control connections that it has dialled and that were dialled to it; nil when there is none.
	in, out *tracked
	up      bool
	// connected is set if it has any connection, and hasClients if this node has opened a client stream to it. Both are
	// valid during look.
	connected, hasClients bool
	// excused is when it was heard otherwise than vitals say; doubted when it will have been doubted for long enough.
	excused, doubted host.Instant
}

// tracked is a connection.
type tracked struct {
	id       uint64
	conn     host.Conn
	node     *node // nil before the handshake has said so
	to       *peer // for whose stream it was dialled, if it was
	hello    Hello
	outbound bool
	stream   stream
	joined   bool
	dropped  bool
	// interest is the dialler's, on an inbound control connection. stated is set from its first frame on.
	interest Interest
	stated   bool
}

func (k *keeper) run() {
	var batch []event
	var nextLook host.Instant
	for !k.done {
		batch, _ = k.l.events.Drain(batch[:0])
		for i, e := range batch {
			e.handle(k)
			batch[i] = nil
		}
		if len(batch) > 0 {
			continue
		}
		due := nextLook
		if now := k.l.host.Clock.Now(); now >= nextLook {
			due, nextLook = k.look(now), now.Add(k.lookInterval())
		}
		if due == host.Never {
			k.l.keeping.Wait()
		} else if !k.l.keeping.WaitUntil(due) {
			k.noteLag(k.l.host.Clock.Now().Sub(due))
		}
	}
	k.l.events.Close()
	k.l.ended.Set(struct{}{})
}

// A process whose timers are late is short of CPU. It reads pings late, and its peers, under the same load, send them late. So it
// allows them lagFactor times its lag on top of Options.Silence. lagWeight is the inverse weight of a sample: one pause adds little.
const (
	lagFactor = 8
	lagWeight = 4
)

func (k *keeper) noteLag(late time.Duration) {
	k.lag += (min(late, k.l.options.Silence/2) - k.lag) / lagWeight
}

// lookInterval returns the minimum time between calls of look, which visits all peers and connections. Without it, the
// events of many peers that reconnect together would cost quadratic time.
func (k *keeper) lookInterval() time.Duration {
	const fewConnections, perConnection = 64, 20 * time.Microsecond
	if len(k.conns) <= fewConnections {
		return 0
	}
	return min(time.Duration(len(k.conns))*perConnection, k.l.options.Silence/doubtFor)
}

// After how many times Silence everything that belongs to a silent node is closed, so that it is dialled anew: a
// connection can be dead at the other end without this one being told. patientAfter counts when the node has no
// connection on which it could be heard.
const (
	abandonAfter = 5
	patientAfter = 25
	// doubtFor is the part of Silence for which a node is doubted before it is silent: when this process has not run for a
	// while, what came meanwhile is still to be read.
	doubtFor = 16
)

// look finds who has fallen silent, and returns when to look again.
func (k *keeper) look(now host.Instant) (due host.Instant) {
	k.markConnected()
	due = k.updateLinks(now)
	for _, n := range k.nodes {
		if !n.connected {
			continue
		}
		p := k.l.peer(n.id)
		silence, slack := k.patience(p)
		if p != nil {
			link := p.link.Peek()
			if !link.open && n.in == nil { // on-demand connections have no pings
				continue
			}
			if link.local != Fast {
				slack += (slowSilenceFactor - 1) * k.l.options.Silence
			}
		}
		last := max(n.excused, min(host.Instant(n.vitals.heard.Load()), now)).Add(slack)
		end := last.Add(silence)
		if n.in != nil && n.vitals.quiet.Load() == 0 {
			switch {
			case now < end:
				n.doubted = host.Never
			case n.doubted == host.Never:
				n.doubted = now.Add(silence / doubtFor)
				end = n.doubted
			case now < n.doubted:
				end = n.doubted
			default:
				n.vitals.quiet.Add(1)
				k.l.host.Log.Info("peer heartbeat timed out", "peer", n.id)
				k.updateStatus(n)
			}
		}
		if n.in == nil {
			end = last.Add(patientAfter * silence)
		} else if n.vitals.quiet.Load() != 0 {
			end = last.Add(abandonAfter * silence)
		}
		if now >= end {
			k.abandon(n, nil)
			n.excused = now
			continue
		}
		due = min(due, end)
	}
	return due
}

// patience returns how long a peer, which may be nil, can be silent on a Fast link, and what this process's lag adds to that.
func (k *keeper) patience(p *peer) (silence, slack time.Duration) {
	silence = k.l.options.Silence
	if p != nil {
		silence += 2 * p.roundTrip() // TCP takes that long to send a lost packet again
	}
	return silence, lagFactor * k.lag
}

// markConnected sets connected and hasClients of all nodes.
func (k *keeper) markConnected() {
	for _, n := range k.nodes {
		n.connected, n.hasClients = false, false
	}
	for _, c := range k.conns {
		if n := c.node; n != nil && !c.dropped {
			n.connected = true
			n.hasClients = n.hasClients || (c.outbound && c.stream == streamClient)
		}
	}
}

// abandon closes the connections of a node; if h is not nil, only those of other incarnations.
func (k *keeper) abandon(n *node, h *Hello) {
	for _, c := range k.conns {
		if c.node == n && (h == nil || c.hello.Incarnation != h.Incarnation) {
			k.drop(c)
		}
	}
	k.updateStatus(n)
}

// drop closes a connection. Its tasks find out and report its end.
func (k *keeper) drop(c *tracked) {
	c.conn.Close()
	c.dropped = true
	k.forget(c)
}

// forget notes that a connection is none any more.
func (k *keeper) forget(c *tracked) {
	if n := c.node; n != nil {
		if n.in == c {
			n.in = nil
		}
		if n.out == c {
			n.out = nil
		}
	}
}

// updateStatus calls the handler when a node goes up or down.
func (k *keeper) updateStatus(n *node) {
	up := n.in != nil && n.out != nil && n.vitals.quiet.Load() == 0
	if up == n.up || k.closing {
		return
	}
	n.up = up
	if p := k.l.peer(n.id); p != nil {
		p.setUp(up)
	}
	if up {
		k.l.host.Log.Info("peer is up", "peer", n.id, "boots", n.in.hello.Boots)
		k.l.handler.Up(n.id, n.in.hello)
	} else {
		k.l.host.Log.Info("peer is down", "peer", n.id)
		k.l.handler.Down(n.id)
	}
}

func (k *keeper) node(id int32) *node {
	i, found := slices.BinarySearchFunc(k.nodes, id, func(n *node, id int32) int { return int(n.id) - int(id) })
	if !found {
		tasks := k.l.host.Tasks
		n := &node{id: id, vitals: &vitals{host.NewCounter(tasks), host.NewCounter(tasks)}, excused: k.l.host.Clock.Now(), doubted: host.Never}
		k.nodes = slices.Insert(k.nodes, i, n)
	}
	return k.nodes[i]
}

func (k *keeper) tracked(id uint64) *tracked {
	for _, c := range k.conns {
		if c.id == id {
			return c
		}
	}
	return nil
}
