package server

import (
	"errors"
	"math"
	"slices"
	"time"

	"millrace/node/host"
)

// Handler takes one request in the order of arrival, in the connection's read task, and returns what will answer it.
// It takes over one hold of r.Frame, unless it returns an error. An error closes the connection once the requests
// before have been answered.
type Handler func(r Request) (Finisher, error)

// Finisher answers one request.
type Finisher interface {
	// Finish runs in the connection's write task, after the requests before were answered, and may wait. It uses w for
	// that, the write task's waiter: w is woken when the connection is closing, and may be woken without reason.
	Finish(w host.Waiter) Response
	// Drop is called instead of Finish when the answer cannot be sent any more. It must not wait.
	Drop()
	// Done is called after Finish, when the answer has been sent, copied or given up. It releases what the answer's parts
	// need, the request's frame included.
	Done()
}

// Response is what goes out for one request.
type Response struct {
	// Parts are the whole frame with its size. None means that the request has no answer (acks=0).
	Parts []host.Part
	// Close ends the connection after the parts have been sent.
	Close bool
	// Throttle is for how long no further request is taken, for a quota. It begins before the answer is sent.
	Throttle time.Duration
	// Lifted, if set, ends the throttle early once it returns true. Any task of the connection may call it.
	Lifted func() bool
}

// Weighed is a Finisher that can estimate the memory of its response. A large response waits until the response budget is not
// exhausted.
type Weighed interface{ Weight() int64 }

// Pipelined is a Finisher that can tell when Finish would not wait. The responses before it then leave in one write with its own.
type Pipelined interface{ Ready() bool }

// Request is one request as it came.
type Request struct {
	Key, Version int16
	Correlation  int32
	// Frame holds everything after the size: key, version, correlation and the rest.
	Frame *host.Buffer
	// Arrived is when the frame was complete.
	Arrived    host.Instant
	Connection *Connection
}

// Options are the limits of a server. The zero value of a field means its default.
type Options struct {
	MaxFrameBytes    int   // 104857600, Kafka's socket.request.max.bytes
	InFlightBytes    int64 // 268435456 over all connections
	InFlightRequests int   // per connection; no bound but its share of InFlightBytes
	AnswerBytes      int64 // 268435456 of answers in memory, over all connections
	MaxConnections   int   // 100000; more are closed at once
	MaxPerAddress    int   // no bound; of connections from one address
	// MaxStrangers limits the unauthenticated connections (see Guard): 4000. Beyond that the oldest is closed.
	MaxStrangers int
	// StrangerBytes limits the frames of unauthenticated clients, from their first byte until their response: 67108864.
	StrangerBytes int64
	// BeforeLogin reports whether an API is allowed before authentication. Nil allows none.
	BeforeLogin func(key int16) bool
	// PerAddress are bounds for single addresses, instead of MaxPerAddress.
	PerAddress map[string]int
	// Bounds, if set, is asked at each new connection for what the three above are at that moment.
	Bounds func() Bounds
	// AcceptRate is how many connections are taken in a second; those above wait in the kernel's queue. It is asked for
	// each. Nil: no bound.
	AcceptRate func() int64
	// MaxAccepted limits the connections of all listeners that wait to be admitted or refused. They have a file
	// descriptor, but no connection limit counts them yet. Each listener can exceed it by one, and further connections
	// wait in the kernel's queue. The default is no limit.
	MaxAccepted int
	// Hold, if set, says for how long a connection from an address "host:port" is to be held, and then closed; 0 lets it in.
	Hold func(remote string) time.Duration
	// Bulky says of an API that its requests are mostly bytes which are used as they lie, like Produce. The others are
	// decoded into something larger: their frames are bound by MaxPlainBytes and charged plainCharge times. Nil: all are.
	Bulky         func(key int16) bool
	MaxPlainBytes int           // 16777216
	IdleTimeout   time.Duration // 10 minutes, Kafka's connections.max.idle.ms
	StallTimeout  time.Duration // 30 seconds without a byte inside a frame or an answer
	Patience      time.Duration // 5 seconds: how long a client may keep this end waiting when memory is short
	// Unavailable, if set, is asked at each new connection. If it returns true, the connection is reset.
	Unavailable func() bool
	// Closed, if set, is told of every connection's end, in its write task, when nothing of it runs any more.
	Closed func(*Connection)
}

// Bounds are the connection limits, as in Options.
type Bounds struct {
	MaxConnections, MaxPerAddress int
	PerAddress                    map[string]int
}

func (o *Options) bounds() Bounds {
	if o.Bounds != nil {
		return o.Bounds()
	}
	return Bounds{o.MaxConnections, o.MaxPerAddress, o.PerAddress}
}

func (o Options) withDefaults() Options {
	orInt(&o.MaxFrameBytes, 104857600)
	orInt(&o.InFlightBytes, 256<<20)
	orInt(&o.InFlightRequests, math.MaxInt)
	orInt(&o.AnswerBytes, 256<<20)
	orInt(&o.MaxConnections, 100000)
	orInt(&o.MaxPerAddress, math.MaxInt)
	orInt(&o.MaxAccepted, math.MaxInt)
	orInt(&o.MaxPlainBytes, 16<<20)
	orInt(&o.MaxStrangers, 4000)
	orInt(&o.StrangerBytes, 64<<20)
	orInt(&o.IdleTimeout, 10*time.Minute)
	orInt(&o.StallTimeout, 30*time.Second)
	orInt(&o.Patience, 5*time.Second)
	return o
}

func orInt[T ~int | ~int64](v *T, def T) {
	if *v <= 0 {
		*v = def
	}
}

// Server accepts connections on one or several listeners. Its methods may be called from any task.
type Server struct {
	host                 host.Host
	options              Options
	handler              Handler
	listeners            []Listener
	adopted              Listener // the limits of connections from Adopt
	events               *host.Queue[event]
	stopped              *host.Future[struct{}]
	pace                 pace
	unauthenticatedBytes *host.Counter // bytes of Options.StrangerBytes
	// Requests bounds the frames in flight, Answers what answers hold in memory until they have been sent.
	Requests, Answers *Budget
	Numbers           Numbers
}

// Numbers are the metrics of a server.
type Numbers struct {
	Connections *host.Counter // open now
	Accepted    *host.Counter
	// Refused were closed at once because there were too many, RefusedAddress because there were too many from one address.
	Refused, RefusedAddress *host.Counter
	Strangers               *host.Counter // closed to make room while they were not known
	Held                    *host.Counter // and then closed, for Options.Hold
	Paced                   *host.Counter // after which the next had to wait, for Options.AcceptRate
	Malformed               *host.Counter // closed because of a malformed frame or request
	Relieved                *host.Counter // closed because others waited for their memory
	AcceptFailed            *host.Counter // say for lack of file descriptors
	BytesIn                 *host.Counter
	BytesOut                *host.Counter

	holding    *host.Counter // connections that are held now
	unadmitted *host.Counter // connections that count towards Options.MaxAccepted
}

// Start serves the listeners until Stop.
func Start(h host.Host, listeners []Listener, o Options, handler Handler) *Server {
	o = o.withDefaults()
	counter := func() *host.Counter { return host.NewCounter(h.Tasks) }
	s := &Server{
		host: h, options: o, handler: handler, listeners: slices.Clone(listeners), pace: pace{counter()}, unauthenticatedBytes: counter(),
		events:  host.NewQueue[event](h.Tasks, 1024, nil),
		stopped: host.NewFuture[struct{}](h.Tasks),
		Numbers: Numbers{
			Connections: counter(), Accepted: counter(), Refused: counter(), RefusedAddress: counter(), Strangers: counter(), Paced: counter(), Malformed: counter(),
			Held: counter(), holding: counter(), unadmitted: counter(),
			Relieved: counter(), AcceptFailed: counter(), BytesIn: counter(), BytesOut: counter(),
		},
	}
	s.adopted = Listener{IdleTimeout: o.IdleTimeout, MaxConnections: math.MaxInt, AcceptRate: math.MaxInt32}
	tight := func() { s.events.Post(event{tight: true}) }
	s.Requests, s.Answers = newBudget(h, o.InFlightBytes, tight), newBudget(h, o.AnswerBytes, tight)
	r := &registry{Server: s, open: map[int64]*Connection{}, from: map[string]int{}, by: map[int]int{}, unauthenticated: unauthenticatedConns{open: map[int64]*Connection{}}, accepting: len(listeners)}
	h.Tasks.Go("server.connections", r.run)
	for i := range listeners {
		l := &s.listeners[i]
		l.pace = pace{counter()}
		orInt(&l.LoginBytes, defaultLoginBytes)
		orInt(&l.IdleTimeout, o.IdleTimeout)
		orInt(&l.MaxConnections, math.MaxInt)
		orInt(&l.AcceptRate, math.MaxInt32)
		h.Tasks.Go("server.accept", func() { s.accept(i) })
	}
	return s
}

// Addr is the address that clients of the first listener dial.
func (s *Server) Addr() string { return s.AddrOf(0) }

// AddrOf is the address that clients of a listener dial.
func (s *Server) AddrOf(listener int) string { return s.listeners[listener].Addr() }

// Stop refuses new connections and requests, and lets those in flight be answered until the deadline. It returns when
// every connection is closed: at the deadline or soon after it, unless a handler does not end.
func (s *Server) Stop(deadline host.Instant) {
	for _, l := range s.listeners {
		l.Close()
	}
	s.events.Post(event{stop: true})
	if _, ok := s.stopped.GetUntil(deadline); !ok {
		s.events.Post(event{cut: true})
		s.stopped.GetUntil(deadline.Add(cutPatience))
	}
}

// Disconnect resets all open connections, without responding to their requests. It does not wait.
func (s *Server) Disconnect() { s.events.Post(event{disconnect: true}) }

// cutPatience is how long Stop waits for connections that it has cut.
const cutPatience = 2 * time.Second

// accept takes connections of a listener until that is closed. When that fails, for lack of file descriptors say, those who dial
// wait in the kernel's queue.
func (s *Server) accept(listener int) {
	defer s.events.Post(event{accepted: true})
	pause, warned := shortestPause, host.Instant(0)
	for {
		if s.intakeIsFull() {
			s.awaitIntake()
		}
		conn, err := s.listeners[listener].Accept()
		switch {
		case errors.Is(err, host.ErrClosed):
			return
		case err == nil:
			pause = shortestPause
			s.Numbers.Accepted.Add(1)
			if s.hold(conn) {
				continue
			}
			s.Numbers.unadmitted.Add(1)
			s.events.Put(event{dialled: conn, listener: listener})
			if wait := s.pause(&s.listeners[listener]); wait > 0 {
				s.Numbers.Paced.Add(1)
				s.host.Clock.Sleep(wait)
			}
			continue
		}
		s.Numbers.AcceptFailed.Add(1)
		if now := s.host.Clock.Now(); warned == 0 || now.Sub(warned) >= complainEvery {
			warned = now
			s.host.Log.Warn("cannot accept client connections; retrying", "error", err)
		}
		s.host.Clock.Sleep(pause)
		pause = min(2*pause, longestPause)
	}
}

// pause notes that a connection was taken, and is how long the next one of that listener has to wait.
func (s *Server) pause(l *Listener) time.Duration {
	now, wait := s.host.Clock.Now(), time.Duration(0)
	if s.options.AcceptRate != nil {
		wait = s.pace.took(now, s.options.AcceptRate())
	}
	if l.AcceptRate < math.MaxInt32 {
		wait = max(wait, l.pace.took(now, l.AcceptRate))
	}
	return wait
}

// The time between two attempts to accept.
const (
	shortestPause = 10 * time.Millisecond
	longestPause  = time.Second
)
