package peer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/limits"
	"millrace/internal/base/loglimit"
	"millrace/net/resolve"
	"millrace/node/host"
)

// stream is one of the kinds of connections from one node to another.
type stream uint8

const (
	streamControl stream = iota
	streamAppend
	streamBulk
	streams
	// streamTunnel is none of a peer's streams: it carries one of them through a relay.
	streamTunnel = streams
	// streamClient is none either: it carries the bytes of one client; see Links.Open.
	streamClient = streams + 1
	// streamCalls and streamBulkCalls carry the calls to a peer without a link; see on_demand.go.
	streamCalls     = streams + 2
	streamBulkCalls = streams + 3
	// streamMoreAppends is the second append stream, and lastStream the last; see append_streams.go.
	streamMoreAppends = streams + 4
	lastStream        = streamMoreAppends + MaxAppendStreams - 2
)

// Links are a node's connections to its peers. All methods may be called from any task.
type Links struct {
	host            host.Host
	options         Options
	limited         *loglimit.Log
	secrets         [][]byte // that are accepted, the node's own first
	handler         Handler
	addr            string
	self            *host.Snapshot[Hello]
	table           *host.Snapshot[[]*peer] // sorted by node
	interests       *host.Snapshot[Interests]
	events          *host.Queue[event]
	keeping         host.Waiter // the keeper's
	running         *host.Ref   // held by every task but the keeper
	ended           *host.Future[struct{}]
	numbers         *host.Counter // of connections, as names
	unauthenticated *host.Counter // connections that have not proven who they are
	phase           host.Instant  // see Align
}

// Above unauthenticatedSoftLimit, each new unauthenticated connection closes the oldest. Above unauthenticatedHardLimit, new
// ones are rejected.
const (
	unauthenticatedSoftLimit = 128
	unauthenticatedHardLimit = 512
)

func (o Options) withDefaults(h host.Host) Options {
	or(&o.Ping, 100*time.Millisecond)
	or(&o.Silence, 400*time.Millisecond)
	or(&o.QueueBytes, 64<<20)
	or(&o.SmallQueueBytes, 8<<20)
	or(&o.MaxFrameBytes, limits.FrameBytes.On(h))
	or(&o.Calls, 64)
	or(&o.BulkCalls, 16)
	if o.AppendStreams == nil {
		o.AppendStreams = func(int) int { return 1 }
	}
	if o.Reachable == nil {
		o.Reachable = func(int32) bool { return false }
	}
	if o.StartedLater == nil {
		o.StartedLater = func(Hello) bool { return false }
	}
	if o.Measured == nil {
		o.Measured = func(int32, time.Duration) {}
	}
	if o.Transport == nil {
		o.Transport = h.Transport
	}
	return o
}

func or[T ~int | ~int64](v *T, def T) {
	if *v <= 0 {
		*v = def
	}
}

// Start listens and begins to dial.
func Start(h host.Host, o Options, handler Handler) (*Links, error) {
	o = o.withDefaults(h)
	if len(o.Self.Cluster) > maxCluster {
		return nil, fmt.Errorf("the cluster id is longer than %d bytes", maxCluster)
	}
	if o.Transition.Open(o.Secret, o.Certified) {
		if err := Exposed(o.Listen, o.Peers); err != nil {
			return nil, err
		}
	}
	t := h.Tasks
	l := &Links{
		host: h, options: o, secrets: o.Transition.secrets(o.Secret), handler: handler,
		limited:         loglimit.New(h),
		phase:           wallPhase(h.Clock, o.Ping),
		self:            host.NewSnapshot(t, &o.Self),
		table:           host.NewSnapshot(t, new([]*peer)),
		interests:       host.NewSnapshot(t, &o.Interests),
		keeping:         t.NewWaiter(),
		ended:           host.NewFuture[struct{}](t),
		numbers:         host.NewCounter(t),
		unauthenticated: host.NewCounter(t),
	}
	l.events = host.NewQueue[event](t, 1<<30, l.keeping)
	l.running = host.NewRef(t, func() { l.events.Post(stopped{}) })
	k := &keeper{l: l, complaints: make(map[complaintKey]complaint)}
	if o.Listen != "" {
		listener, err := o.Transport.Listen(o.Listen)
		if err != nil {
			return nil, fmt.Errorf("listen for peers on %s: %w", o.Listen, err)
		}
		k.listener, l.addr = listener, listener.Addr()
		l.start("peer-accept", func() { l.accept(listener) })
	}
	l.events.Post(peers{o.Peers})
	t.Go("peer-tracker", k.run)
	return l, nil
}

// start starts a task that Close waits for; false says that the links have ended already.
func (l *Links) start(name string, run func()) bool {
	if !l.running.Acquire() {
		return false
	}
	l.host.Tasks.Go(name, func() {
		run()
		l.running.Release()
	})
	return true
}

// track makes a connection known to the keeper, which closes it when everything ends. to is the peer for whose stream it was dialled.
func (l *Links) track(c host.Conn, outbound bool, to *peer) uint64 {
	id := uint64(l.numbers.Add(1))
	l.events.Post(opened{id, c, outbound, to})
	return id
}

// SetSelf changes what later connections say of this node. Those that are there go on.
func (l *Links) SetSelf(h Hello) { l.self.Store(&h) }

// SetPeers changes the peers and their addresses. Links to nodes that are not among them end; one whose address changed
// goes on where it is until it breaks.
func (l *Links) SetPeers(list []Address) { l.events.Post(peers{list}) }

// LastGood returns the address at which a peer last proved its identity, so that other links can do without a look-up.
// It returns a itself if there is none.
func (l *Links) LastGood(a Address) Address {
	if p := l.peer(a.Node); p != nil && p.addr.Peek().String() == a.Addr {
		a.Addr = p.addr.Peek().LastGood()
	}
	return a
}

func (l *Links) endpoint(a Address) *resolve.Endpoint {
	return resolve.New(l.host, l.options.Transport, a.Addr)
}

// Addr is where it listens, "" when it does not.
func (l *Links) Addr() string { return l.addr }

// Close ends all connections and waits until the links' tasks have ended, which may take as long as a dial. No Handler
// method is called when it has returned, and neither Up nor Down once it has begun.
func (l *Links) Close() {
	l.events.Post(stop{})
	l.ended.Get()
}

// accept takes connections until the listener is closed.
func (l *Links) accept(listener host.Listener) {
	for {
		c, err := listener.Accept()
		switch {
		case errors.Is(err, host.ErrClosed):
			return
		case err != nil:
			l.limited.Error("cannot accept a peer connection", "error", err)
			l.host.Clock.Sleep(100 * time.Millisecond)
			continue
		}
		if l.unauthenticated.Add(1) > unauthenticatedHardLimit {
			l.unauthenticated.Add(-1)
			c.Close()
			continue
		}
		if !l.start("peer-receive", func() { l.receive(c) }) {
			c.Close()
			return
		}
	}
}

func (l *Links) peer(node int32) *peer {
	table := *l.table.Load()
	if i, found := slices.BinarySearchFunc(table, node, func(p *peer, node int32) int { return cmp.Compare(p.node, node) }); found {
		return table[i]
	}
	return nil
}
