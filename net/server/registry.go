package server

import (
	"strings"
	"time"

	"millrace/node/host"
)

// event is what the registry task hears about connections.
type event struct {
	dialled    host.Conn          // a new connection
	admitted   *host.Future[bool] // if not nil, receives whether it was admitted
	hasSpace   *host.Future[bool] // is set once the intake is not full
	listener   int                // by which it came
	closed     *Connection        // one that has ended
	known      *Connection        // one whose client is known now
	stop       bool
	cut        bool // who still takes its answer has had its time
	disconnect bool // see Server.Disconnect
	accepted   bool // an accept task has ended
	tight      bool // a budget is used up
}

// registry is the task that tracks the open connections. It admits new ones, closes all when the server stops, and closes
// stalled ones that hold memory which others wait for.
type registry struct {
	*Server
	intake          intake
	awaiting        []*host.Future[bool] // of the accept tasks that wait for space in the intake
	open            map[int64]*Connection
	from            map[string]int // open connections by the client's address without its port
	last            int64          // id
	unauthenticated unauthenticatedConns
	by              map[int]int // open connections by listener
	// accepting is how many accept tasks run. Without any, nothing is opened any more.
	accepting int
	stopping  bool
	// warned is when the log last had a line about refused connections, and about ones that were given up.
	warned, complained host.Instant
	// relieved is when somebody was last looked for who can be given up.
	relieved host.Instant
}

func (r *registry) run() {
	var events []event
	turn := host.NewGatheringWaiter(r.host.Tasks)
	for r.accepting > 0 || len(r.open) > 0 || len(r.intake) > 0 || !r.stopping {
		events = r.nextEvents(events[:0], turn)
		for _, e := range events {
			switch {
			case e.dialled != nil:
				r.intake = append(r.intake, dialledConn{e, r.host.Clock.Now()})
			case e.hasSpace != nil:
				r.awaiting = append(r.awaiting, e.hasSpace)
			case e.closed != nil:
				delete(r.open, e.closed.id)
				r.by[e.closed.Listener]--
				delete(r.unauthenticated.open, e.closed.id)
				r.leave(addressOf(e.closed.RemoteAddr))
				r.Numbers.Connections.Add(-1)
			case e.known != nil:
				delete(r.unauthenticated.open, e.known.id)
			case e.accepted:
				r.accepting--
			case e.stop:
				r.stopping = true
				for _, c := range inOrder(r.open) {
					c.drain()
				}
			case e.cut:
				for _, c := range inOrder(r.open) {
					c.conn.Close()
				}
			case e.disconnect:
				r.disconnect()
			case e.tight:
				r.relieve()
				r.Requests.looked()
				r.Answers.looked()
			}
		}
		clear(events)
		r.startSome()
	}
	r.stopped.Set(struct{}{})
}

// disconnect resets each connection in a task of its own, because that blocks while a sendfile hangs on the disk.
func (r *registry) disconnect() {
	for _, c := range inOrder(r.open) {
		if !c.disconnected {
			c.disconnected = true
			r.host.Tasks.Go("server.reset", func() { reset(c.conn) })
		}
	}
}

// admit lets a connection in, unless there are too many.
func (r *registry) admit(conn host.Conn, listener int) bool {
	from := addressOf(conn.RemoteAddr())
	bounds := r.options.bounds()
	limit, named := bounds.PerAddress[from]
	if !named {
		limit = bounds.MaxPerAddress
	}
	switch {
	case r.stopping, r.options.Unavailable != nil && r.options.Unavailable():
		reset(conn)
		return false
	case len(r.open) >= bounds.MaxConnections && !r.evictUnauthenticated():
		r.refuse(conn, r.Numbers.Refused, "connection limit reached")
		return false
	case r.by[listener] >= r.listenerAt(listener).MaxConnections:
		r.refuse(conn, r.Numbers.Refused, "connection limit of the listener reached")
		return false
	case r.from[from] >= limit:
		r.refuse(conn, r.Numbers.RefusedAddress, "connection limit of the client address reached")
		return false
	}
	r.last++
	c := newConnection(r.Server, r.last, conn, listener)
	r.open[c.id] = c
	r.from[from]++
	r.by[listener]++
	r.Numbers.Connections.Add(1)
	if c.unauthenticated {
		if len(r.unauthenticated.open) >= r.options.MaxStrangers {
			r.evictUnauthenticated()
		}
		r.unauthenticated.add(c)
	}
	r.host.Tasks.Go("server.read", c.readLoop)
	r.host.Tasks.Go("server.write", c.writeLoop)
	return true
}

// evictUnauthenticated closes the oldest unauthenticated connection. It returns false if there is none.
func (r *registry) evictUnauthenticated() bool {
	c := r.unauthenticated.oldest()
	if c == nil {
		return false
	}
	r.Numbers.Strangers.Add(1)
	c.conn.Close()
	return true
}

// complainEvery is the time between two lines in the log about the same trouble with connections.
const complainEvery = 10 * time.Second

func (r *registry) refuse(conn host.Conn, counter *host.Counter, why string) {
	counter.Add(1)
	if now := r.host.Clock.Now(); r.warned == 0 || now.Sub(r.warned) >= complainEvery {
		r.warned = now
		r.host.Log.Warn("rejected a client connection", "remote", conn.RemoteAddr(), "reason", why, "open", len(r.open))
	}
	conn.Close()
}

func (r *registry) leave(from string) {
	if r.from[from]--; r.from[from] <= 0 {
		delete(r.from, from)
	}
}

// addressOf is "host:port" without the port.
func addressOf(addr string) string {
	if i := strings.LastIndexByte(addr, ':'); i >= 0 {
		return strings.TrimSuffix(strings.TrimPrefix(addr[:i], "["), "]")
	}
	return addr
}

// relieve closes the connection that holds the most memory while it keeps this end waiting: it has not sent the rest of a
// frame, or not taken its answer, for Options.Patience. Others wait for that memory; without them it would have more time.
func (r *registry) relieve() {
	now := r.host.Clock.Now()
	if r.relieved != 0 && now.Sub(r.relieved) < relieveEvery {
		return
	}
	r.relieved = now
	var worst *Connection
	var most int64
	for _, c := range inOrder(r.open) {
		if held := c.holds(now); held > most {
			worst, most = c, held
		}
	}
	if worst == nil {
		return
	}
	r.Numbers.Relieved.Add(1)
	if r.complained == 0 || now.Sub(r.complained) >= complainEvery {
		r.complained = now
		r.host.Log.Warn("closing a stalled client connection to free memory for other clients",
			"remote", worst.RemoteAddr, "bytes", most)
	}
	worst.conn.Close()
}

// relieveEvery is the time between two looks at all connections.
const relieveEvery = 100 * time.Millisecond

// holds is how much memory the connection holds by keeping this end waiting.
func (c *Connection) holds(now host.Instant) int64 {
	stalled := func(since int64) bool { return since != 0 && now.Sub(host.Instant(since)) >= c.server.options.Patience }
	if !stalled(c.receiving.Load()) && !stalled(c.sending.Load()) {
		return 0
	}
	return c.charged.Load() + c.answering.Load()
}
