package client

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

// AckType is the protocol's acknowledgement type.
type AckType int8

// The acknowledgement types.
const (
	AckGap AckType = iota
	AckAccept
	AckRelease
	AckReject
	AckRenew
)

func (t AckType) String() string {
	return [...]string{"gap", "accept", "release", "reject", "renew"}[t]
}

// ShareAck acknowledges one offset to the broker at Addr, which delivered it.
type ShareAck struct {
	Addr      string
	Partition int32
	Offset    int64
	Type      AckType
}

// ShareSession is a share session with one broker.
type ShareSession struct {
	Addr string

	conn       *conn
	epoch      int32
	partitions []int32
	// last is the last request if it succeeded.
	last wire.Message
}

// Acquired is an offset that a fetch has locked for the consumer.
type Acquired struct {
	Partition int32
	Offset    int64
	Count     int16
	// Record is nil if the response has no record at the offset, or if the batches are Corrupt.
	Record  *Fetched
	Corrupt bool
}

// ShareExchange is one ShareFetch or ShareAcknowledge with its outcome.
type ShareExchange struct {
	Session        *ShareSession
	Sent, Received host.Instant
	// Acks ascend by partition and offset. Fetched are the partitions that could deliver records. Closes marks the final epoch.
	Acks    []ShareAck
	Fetched []int32
	Closes  bool

	// Err is the error of the whole request; it wraps ErrUnanswered if there was no response.
	Err error
	// AckErrors and FetchErrors have the partitions that failed.
	AckErrors, FetchErrors map[int32]wire.ErrorCode
	Acquired               []Acquired
	Throttle               time.Duration

	request wire.Message
	call    *Call
}

// shareMode is what a round of requests does besides acknowledging.
type shareMode int

const (
	shareFetch shareMode = iota
	shareAcknowledge
	shareClose
	shareAbandon // a fetch whose response is not awaited
)

// Fetch sends acknowledgements and acquires records, at all brokers at once. It returns the acknowledgements that must wait for a
// session to be opened, and whether any request could deliver records.
func (s *ShareConsumer) Fetch(acks []ShareAck) (later []ShareAck, fetched bool) {
	return s.exchange(acks, shareFetch)
}

// Acknowledge sends acknowledgements without acquiring records, and returns those that must wait for a session.
func (s *ShareConsumer) Acknowledge(acks []ShareAck) []ShareAck {
	later, _ := s.exchange(acks, shareAcknowledge)
	return later
}

// Abandon starts a fetch and disconnects without reading its response.
func (s *ShareConsumer) Abandon(acks []ShareAck) {
	s.exchange(acks, shareAbandon)
	s.Disconnect()
}

// Repeat sends each session's last request again. Its epoch is used up, so the broker must refuse it.
func (s *ShareConsumer) Repeat() (repeated int) {
	for _, x := range slices.Clone(s.sessions) {
		if x.epoch < 4 || x.last == nil || !x.conn.alive() { // delayed requests of lost connections can build a session with a low epoch
			continue
		}
		call, err := s.c.startOn(x.conn, x.last)
		if err != nil {
			continue
		}
		e := &ShareExchange{Session: x}
		s.parse(e, call.Wait())
		if e.Err == nil {
			s.c.violated(&Violation{
				Kind: ViolationShareSession,
				What: fmt.Sprintf("share session: a request with the used epoch %d was accepted", x.epoch-1),
			})
		}
		if !IsCode(e.Err, wire.ErrInvalidShareSessionEpoch) {
			s.end(x)
		}
		repeated++
	}
	return repeated
}

func (s *ShareConsumer) end(x *ShareSession) {
	s.sessions = slices.DeleteFunc(s.sessions, func(other *ShareSession) bool { return other == x })
	s.o.Ended(x)
}

// exchange makes one round of requests.
func (s *ShareConsumer) exchange(acks []ShareAck, mode shareMode) (later []ShareAck, fetched bool) {
	wanted := s.route(mode)
	byAddr := make(map[string][]ShareAck)
	for _, a := range acks {
		if leader := s.c.Leader(s.o.Topic, a.Partition); s.o.Stubborn || leader == "" || leader == a.Addr {
			byAddr[a.Addr] = append(byAddr[a.Addr], a)
		}
	}
	var started []*ShareExchange
	s.rounds++
	for i, x := range slices.Clone(s.sessions) {
		e := &ShareExchange{Session: x, Closes: mode == shareClose}
		if x.epoch > 0 {
			e.Acks = byAddr[x.Addr]
			delete(byAddr, x.Addr)
		}
		slices.SortFunc(e.Acks, func(a, b ShareAck) int {
			return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
		})
		if e.request = s.request(e, wanted[x.Addr], s.modeAt(i, mode)); e.request == nil {
			continue
		}
		var err error
		e.Sent = s.c.h.Clock.Now()
		if e.call, err = s.c.startOn(x.conn, e.request); err != nil { // the broker does not serve share groups yet
			s.end(x)
			x.conn.close()
			continue
		}
		started, fetched = append(started, e), fetched || len(e.Fetched) > 0
	}
	for _, e := range started {
		if mode == shareAbandon {
			e.Session.conn.close()
		}
		s.finish(e)
	}
	for _, addr := range slices.Sorted(maps.Keys(byAddr)) {
		if mode == shareAcknowledge || slices.ContainsFunc(s.sessions, func(x *ShareSession) bool { return x.Addr == addr }) {
			later = append(later, byAddr[addr]...)
		}
	}
	return later, fetched
}

// modeAt returns what a round does in the session with an index.
func (s *ShareConsumer) modeAt(session int, mode shareMode) shareMode {
	if s.o.InTurn && mode == shareFetch && session != s.rounds%len(s.sessions) {
		return shareAcknowledge
	}
	return mode
}

// route ends the sessions whose connections are lost. For a fetch it returns the assigned partitions by leader, and makes sure
// that each leader has a session.
func (s *ShareConsumer) route(mode shareMode) map[string][]int32 {
	wanted := make(map[string][]int32)
	if mode == shareFetch && s.stale && len(s.assigned) > 0 {
		s.stale = s.c.Refresh(s.o.Topic) != nil
	}
	for _, x := range slices.Clone(s.sessions) {
		if !x.conn.alive() {
			s.end(x)
		}
	}
	if mode != shareFetch && mode != shareAbandon {
		return wanted
	}
	for _, p := range s.assigned {
		if addr := s.c.Leader(s.o.Topic, p); addr != "" {
			wanted[addr] = append(wanted[addr], p)
		} else {
			s.stale = true
		}
	}
	for _, addr := range slices.Sorted(maps.Keys(wanted)) {
		if slices.ContainsFunc(s.sessions, func(x *ShareSession) bool { return x.Addr == addr }) {
			continue
		}
		conn, err := s.c.connect(addr)
		if err != nil {
			s.stale = true
			continue
		}
		x := &ShareSession{Addr: addr, conn: conn}
		s.sessions = append(s.sessions, x)
		s.o.Opened(x)
	}
	return wanted
}

// finish waits for a response, reports it and advances the session.
func (s *ShareConsumer) finish(e *ShareExchange) {
	x := e.Session
	s.parse(e, e.call.Wait())
	e.Received = s.c.h.Clock.Now()
	s.stale = s.stale || e.Err != nil || len(e.FetchErrors) > 0
	s.o.Exchanged(e)
	switch {
	case e.Err == nil && !e.Closes:
		x.epoch, x.last = x.epoch+1, e.request
	case s.o.Library == ShareJava && x.epoch > 0 && !e.Closes && IsCode(e.Err, wire.ErrGroupAuthorizationFailed):
		x.epoch, x.last = x.epoch+1, nil
	default:
		s.end(x)
	}
}
