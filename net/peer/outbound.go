package peer

import (
	"errors"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/limits"
	"millrace/net/resolve"
	"millrace/node/host"
)

// peer is what is sent to one node.
type peer struct {
	node    int32
	addr    *host.Snapshot[resolve.Endpoint]
	streams [streams]*sender
	// appends lists streams[streamAppend] and any further append streams. Only the keeper stores it.
	appends *host.Snapshot[[]*sender]
	// callers are the on-demand streams: for small calls, and for bulk calls.
	callers [2]*sender
	// link is stored by the keeper, which also owns the two instants.
	link                    *host.Snapshot[linkState]
	watchUntil, lingerUntil host.Instant
	// via is the relay through which it is dialled, nil for none. Only its router stores it.
	via *host.Snapshot[peer]
	// up is 1 while the keeper takes it for up. Its router and the task that measures are woken when that changes.
	up                 *host.Counter
	routing, measuring host.Waiter
	// measured is its round trip, in nanoseconds.
	measured *host.Counter
	// failedDials counts the dials that have not reached it since its last handshake.
	failedDials *host.Counter
	// secret is the index of the secret with which it is dialled; nil unless the links have several.
	secret *host.Snapshot[int]
}

// dismissed reports that the peer's tasks are to end.
func (p *peer) dismissed() bool { return p.streams[streamControl].stop.Load() != 0 }

// setUp notes whether the peer is up.
func (p *peer) setUp(up bool) {
	was := p.up.Load()
	if up {
		p.up.Add(1 - was)
	} else {
		p.up.Add(-was)
	}
	p.routing.Wake()
	p.measuring.Wake()
}

// outgoing waits to be sent: a raft message, a note or a call.
type outgoing struct {
	message Message
	note    []byte
	kind    uint8
	call    *call
	size    int
}

// sender keeps one stream to a node: it dials, sends what waits, and dials again.
type sender struct {
	l      *Links
	peer   *peer
	node   int32
	stream stream
	limit  int64
	queue  *host.Queue[outgoing]
	waiter host.Waiter
	bytes  *host.Counter // that wait or are being sent
	ready  *host.Counter // 1 while there is a connection
	stop   *host.Counter
	kicks  *host.Counter // reasons to dial at once
	sent   *host.Counter // bytes
	begun  *host.Counter // connections
	// calls and finished count the calls of an on-demand stream. The first call starts its task.
	calls, finished *host.Counter

	// Of its task.
	framer framer
	batch  []outgoing
	loaded []*host.Buffer
	lastID uint64
	sendBy host.Instant // the connection's deadline
	failed int          // how often it was dialled in vain, in a row
}

func newPeer(l *Links, a Address) *peer {
	t := l.host.Tasks
	p := &peer{node: a.Node, addr: host.NewSnapshot(t, l.endpoint(a)), via: host.NewSnapshot[peer](t, nil),
		up: host.NewCounter(t), routing: t.NewWaiter(), measuring: t.NewWaiter(), measured: host.NewCounter(t),
		failedDials: host.NewCounter(t)}
	if len(l.secrets) > 1 {
		p.secret = host.NewSnapshot(t, new(int))
	}
	interest := l.interests.Peek().In(a.Node)
	p.link = host.NewSnapshot(t, &linkState{configured: interest, local: interest, open: interest != OnDemand})
	for i := range p.streams {
		p.streams[i] = newSender(l, p, stream(i))
	}
	p.appends = host.NewSnapshot(t, &[]*sender{p.streams[streamAppend]})
	p.callers = [...]*sender{newSender(l, p, streamCalls), newSender(l, p, streamBulkCalls)}
	return p
}

func newSender(l *Links, p *peer, kind stream) *sender {
	t := l.host.Tasks
	s := &sender{
		l: l, peer: p, node: p.node, stream: kind, limit: int64(l.options.SmallQueueBytes), waiter: t.NewWaiter(),
		bytes: host.NewCounter(t), ready: host.NewCounter(t), stop: host.NewCounter(t), kicks: host.NewCounter(t),
		sent: host.NewCounter(t), begun: host.NewCounter(t), calls: host.NewCounter(t), finished: host.NewCounter(t),
	}
	if s.stream == streamAppend {
		s.limit = int64(l.options.QueueBytes)
	}
	s.queue = host.NewQueue[outgoing](t, 1<<30, s.waiter)
	return s
}

func (s *sender) kick() {
	s.kicks.Add(1)
	s.waiter.Wake()
}

// put queues something, unless nothing can be sent or too much waits. What is larger than the bound may wait alone.
func (s *sender) put(o outgoing) bool {
	if s.ready.Load() == 0 && !s.stream.onDemand() {
		return false
	}
	n := int64(o.size)
	if waits := s.bytes.Add(n); waits > s.limit && waits != n {
		s.bytes.Add(-n)
		return false
	}
	for _, p := range o.message.Payloads {
		for _, b := range p.Holds {
			b.Retain()
		}
	}
	if !s.queue.Post(o) {
		s.release(&o)
		return false
	}
	return true
}

// release gives back what something that was put holds.
func (s *sender) release(o *outgoing) {
	for _, p := range o.message.Payloads {
		for _, b := range p.Holds {
			b.Release()
		}
	}
	s.bytes.Add(-int64(o.size))
}

// The time between dials: it doubles from one to the other.
const (
	shortPause = 20 * time.Millisecond
	longPause  = 500 * time.Millisecond
	// patientDials may fail before the log hears of it: nodes do not start at the same moment.
	patientDials = 6
)

// dialTimeouts are used in turn. A short one finds a node soon after a partition has healed; a long one finds a distant node whose
// round trip is not known yet. They do not limit the look-up of a name.
var dialTimeouts = [...]time.Duration{500 * time.Millisecond, 500 * time.Millisecond, 2 * time.Second}

// run is the task of a stream.
func (s *sender) run() {
	pause := shortPause
	for s.stop.Load() == 0 {
		kicks := s.kicks.Load()
		until := host.Never // the control stream kicks the others when it is there
		if !s.peer.link.Peek().open {
			pause, s.failed = shortPause, 0
		} else if s.stream == streamControl || s.peer.streams[streamControl].ready.Load() != 0 {
			begun, err := s.connect(len(s.l.secrets) - 1)
			if begun {
				pause = shortPause
			} else if _, refused := errors.AsType[refusedError](err); refused || errors.Is(err, errNotAdmitted) {
				s.clear()
				s.backOff()
				continue
			}
			if err != nil && !errors.Is(err, host.ErrClosed) {
				s.l.host.Log.Debug("peer link failed", "peer", s.node, "stream", s.stream, "error", err)
			}
			until = s.l.host.Clock.Now().Add(pause/2 + time.Duration(s.l.host.Random.Uint64("peer-pause")%uint64(pause/2)))
			pause = min(2*pause, longPause)
		}
		s.clear()
		for s.stop.Load() == 0 && s.kicks.Load() == kicks && s.waiter.WaitUntil(until) {
			s.clear()
		}
	}
	s.clear()
}

// backOff waits before redialling after either side rejected the other.
func (s *sender) backOff() {
	until := s.l.host.Clock.Now().Add(longPause + time.Duration(s.l.host.Random.Uint64("peer-pause")%uint64(longPause/4)))
	for s.stop.Load() == 0 && s.waiter.WaitUntil(until) {
		s.clear()
	}
}

// connect dials and sends until the connection ends; begun says that there was one. If the peer refuses the secret, it dials
// again at once with up to so many other secrets.
func (s *sender) connect(otherSecrets int) (begun bool, err error) {
	l := s.l
	addr := s.peer.addr.Load().String()
	timeout := dialTimeouts[s.failed%len(dialTimeouts)] + 4*s.peer.roundTrip()
	c, attempt, err := l.dial(s.peer, timeout)
	if err != nil {
		s.reportDialFailure(addr, err)
		return false, err
	}
	id := l.track(c, true, s.peer)
	err = l.dialHandshake(c, id, s.peer, s.stream, l.host.Clock.Now().Add(min(4*timeout, handshakeTimeout+timeout)))
	again := otherSecrets > 0 && secretRefused(err)
	if !again { // all secrets are tried at one address
		settle(attempt, err)
	}
	if err == nil {
		begun, s.failed = true, 0
		err = s.serve(c, id)
	} else if !again {
		s.reportDialFailure(addr, err)
	}
	c.Close()
	l.events.Post(ended{id})
	if again {
		return s.connect(otherSecrets - 1)
	}
	return begun, err
}

// reportDialFailure reports a failed connection attempt; an unreachable peer only after several in a row.
func (s *sender) reportDialFailure(addr string, err error) {
	if _, refused := errors.AsType[refusedError](err); !refused {
		s.peer.failedDials.Add(1)
	}
	if s.failed++; s.stop.Load() == 0 && (s.failed > patientDials || !away(err)) {
		s.l.complain(addr, err)
	}
}

// serve sends what waits until the connection ends.
func (s *sender) serve(c host.Conn, id uint64) error {
	l := s.l
	a := newAnswers(l, s, c)
	if !l.start("peer-responses", a.run) {
		return host.ErrClosed
	}
	s.sendBy = 0
	s.ready.Add(1)
	s.begun.Add(1)
	l.events.Post(joined{id})
	if s.stream == streamControl {
		for _, other := range s.peer.linkStreams()[streamAppend:] {
			other.kick()
		}
	}
	err := s.send(c, a)
	s.ready.Add(-1)
	c.Close()
	a.ended.Get()
	return err
}

func (s *sender) send(c host.Conn, a *answers) error {
	l := s.l
	lastSent := l.host.Clock.Now().Add(-Slow.paced(l.options.Ping)) // the first ping is due at once
	stated := Fast                                                  // what the peer assumes of a new connection
	shared := false                                                 // the last write had several messages
	for {
		link := s.peer.link.Peek()
		if s.stream == streamControl && link.local != stated {
			stated = link.local
			if err := s.sendInterest(c, stated); err != nil {
				return err
			}
			continue
		}
		var more bool
		s.batch, more = s.queue.Drain(s.batch[:0])
		switch {
		case !more || s.stop.Load() != 0 || (!link.open && !s.stream.onDemand()):
			s.abort(s.batch)
			return host.ErrClosed
		case a.over.Load() != 0:
			s.abort(s.batch)
			return host.ErrReset
		case len(s.batch) > 0:
			if shared {
				host.Gather(l.host.Tasks) // the runnable shards add their messages
				s.batch, _ = s.queue.Drain(s.batch)
			}
			shared = len(s.batch) > 1
			if err := s.sendAll(c, a); err != nil {
				return err
			}
			lastSent = l.host.Clock.Now()
		case s.stream.onDemand():
			if !s.awaitCalls() {
				return host.ErrClosed
			}
		case s.stream != streamControl:
			s.waiter.Wait()
		case !s.waiter.WaitUntil(l.Align(lastSent.Add(link.remote.paced(l.options.Ping)))):
			s.framer.ping()
			if err := s.flush(c); err != nil {
				return err
			}
			lastSent = l.host.Clock.Now()
		}
	}
}

// clear drops what waits.
func (s *sender) clear() {
	s.batch, _ = s.queue.Drain(s.batch[:0])
	s.abort(s.batch)
}

// abort drops what was to be sent, and says so.
func (s *sender) abort(batch []outgoing) {
	for i := range batch {
		o := &batch[i]
		switch {
		case o.call != nil:
			o.call.answer.Set(reply{err: ErrNotConnected})
		case o.message.Raft != nil:
			s.l.handler.Dropped(s.node, o.message.Shard, o.message.Raft)
		}
		s.release(o)
		batch[i] = outgoing{}
	}
}

// Send hands over a raft message and never blocks. It returns false when the message is dropped: there is no
// connection, too much waits already, or it cannot travel. The payloads' Holds are retained for as long as they are
// needed; the message and the slice of its payloads belong to the links from then on.
func (l *Links) Send(node int32, m Message) bool {
	s, travels := streamOf(m.Raft.GetType())
	p := l.peer(node)
	entries := m.Raft.GetEntries()
	if !travels || p == nil || (len(m.Payloads) != len(entries) && (len(m.Payloads) != 0 || m.Raft.GetType() == raftpb.MsgApp)) {
		return false
	}
	size := headOf(m.Raft)
	for i := range m.Payloads {
		size += m.Payloads[i].Size
	}
	if size > l.options.MaxFrameBytes {
		limits.FrameBytes.Reach(l.host)
		l.limited.Error("dropped a peer message that exceeds the frame size limit", "peer", node, "shard", m.Shard, "bytes", size)
		return false
	}
	to := p.streams[s]
	if s == streamAppend {
		to = p.appendStream(m.Lane)
	}
	return to.put(outgoing{message: m, size: size})
}

// Tell sends a note on the control stream and never blocks; false means that it is dropped. note must not change.
func (l *Links) Tell(node int32, kind uint8, note []byte) bool {
	p := l.peer(node)
	if p == nil || len(note) > l.options.SmallQueueBytes {
		return false
	}
	return p.streams[streamControl].put(outgoing{note: note, kind: kind, size: itemSize + len(note)})
}

// Connected says that messages to the node have a connection to leave by.
func (l *Links) Connected(node int32) bool {
	p := l.peer(node)
	return p != nil && p.streams[streamControl].ready.Load() != 0
}
