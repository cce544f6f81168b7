package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"millrace/node/host"
)

// Listener is an address where a server lets clients in.
type Listener struct {
	host.Listener
	Guard Guard
	// LoginBytes bounds the frames of who has not logged in; 0 is 524288, Kafka's sasl.server.max.receive.size.
	LoginBytes int
	// MaxConnections, AcceptRate and IdleTimeout are bounds of this listener beside those of Options; 0 is none of its own.
	MaxConnections int
	AcceptRate     int64
	IdleTimeout    time.Duration

	pace pace
}

// Guard is how a client of a listener becomes known. Until then it is a stranger, whose memory and time are short.
type Guard int8

// The ways to become known.
const (
	Open      Guard = iota // everybody is, as soon as he has come
	Handshake              // by the first frame, which follows the handshake of TLS
	Login                  // when the handler says so: Connection.Known
)

// Token is the Request.Key of a frame that has no header: see Connection.Tokens.
const Token int16 = -1

const (
	defaultLoginBytes = 512 << 10
	// maxUnauthenticatedRequests is how many requests a stranger may have unanswered. Clients wait for each answer.
	maxUnauthenticatedRequests = 4
	// firstPiece is the memory with which a stranger's frame begins.
	firstPiece = 4 << 10
)

var (
	errNotAuthenticated        = errors.New("not allowed before authentication")
	errUnauthenticatedBytes    = errors.New("memory limit for unauthenticated clients reached")
	errUnauthenticatedRequests = errors.New("too many pipelined requests before authentication")
)

// Known says that the client has logged in. It is for the Handler: the next frame is read as one of who is known.
func (c *Connection) Known() {
	if c.unauthenticated {
		c.unauthenticated, c.tokens = false, false
		c.server.events.Post(event{known: c})
	}
}

// Tokens says that what comes next, until Known, are bare tokens in frames of their own, as behind version 0 of SaslHandshake.
// They come to the Handler as requests with the key Token.
func (c *Connection) Tokens() { c.tokens = true }

// next reads a frame, by the rules for strangers as long as the client is one.
func (c *Connection) next() (*host.Buffer, charge, error) {
	if !c.unauthenticated || c.listener().Guard != Login {
		frame, bytes, err := c.readFrame()
		return frame, charge{requests: bytes}, err
	}
	if c.waiting.Load() >= maxUnauthenticatedRequests {
		return nil, charge{}, errUnauthenticatedRequests
	}
	frame, bytes, err := c.readUnauthenticated()
	return frame, charge{unauthenticated: bytes}, err
}

// charge is what a frame has taken until its response is sent: of Server.Requests, or of Options.StrangerBytes. The two are
// separate so that unauthenticated clients cannot make authenticated ones wait.
type charge struct{ requests, unauthenticated int64 }

func (c *Connection) release(taken charge) {
	c.refund(taken.requests)
	if taken.unauthenticated > 0 {
		c.server.unauthenticatedBytes.Add(-taken.unauthenticated)
	}
}

func (c *Connection) listener() *Listener { return &c.server.listeners[c.Listener] }

// readUnauthenticated is readFrame for a client that has not logged in. Only requests that belong to a login are read. Their memory
// grows with what has come, not with what was announced, and all strangers share Options.StrangerBytes.
func (c *Connection) readUnauthenticated() (*host.Buffer, int64, error) {
	s := c.server
	if err := c.fill(); err != nil {
		return nil, 0, err
	}
	size := int(int32(binary.BigEndian.Uint32(c.ahead[:])))
	least, most := 8, c.listener().LoginBytes
	if c.tokens {
		least = 0
	}
	if size < least || size > most {
		s.Numbers.Malformed.Add(1)
		return nil, 0, fmt.Errorf("%w before authentication: %d", errFrameSize, size)
	}
	key := int16(binary.BigEndian.Uint16(c.ahead[4:]))
	if !c.tokens && (s.options.BeforeLogin == nil || !s.options.BeforeLogin(key)) {
		s.Numbers.Malformed.Add(1)
		return nil, 0, fmt.Errorf("request of API %d: %w", key, errNotAuthenticated)
	}
	return c.grow(size)
}

// grow reads a frame into memory that doubles each time it is full. The first piece is not charged, so that ordinary
// authentication works while others have used up the limit.
func (c *Connection) grow(size int) (_ *host.Buffer, _ int64, err error) {
	s := c.server
	deadline := s.host.Clock.Now().Add(s.timeFor(int64(size)))
	frame := s.host.Buffers.Get(min(size, firstPiece))
	at := copy(frame.Bytes(), c.ahead[4:c.length])
	c.length = copy(c.ahead[:], c.ahead[4+at:c.length])
	taken := int64(0)
	defer func() {
		if err != nil {
			s.unauthenticatedBytes.Add(-taken)
		}
	}()
	for {
		have := len(frame.Bytes())
		if err := c.readRest(frame.Bytes(), at, deadline); err != nil {
			frame.Release()
			return nil, 0, err
		}
		if have == size {
			return frame, taken, nil
		}
		more := min(size, 2*have)
		taken += int64(more - have)
		if s.unauthenticatedBytes.Add(int64(more-have)) > s.options.StrangerBytes {
			frame.Release()
			return nil, 0, errUnauthenticatedBytes
		}
		larger := s.host.Buffers.Get(more)
		at = copy(larger.Bytes(), frame.Bytes())
		frame.Release()
		frame = larger
	}
}

// unauthenticatedConns are the connections of who is not known yet, in the order in which they came.
type unauthenticatedConns struct {
	open  map[int64]*Connection
	queue []*Connection
}

func (r *unauthenticatedConns) add(c *Connection) {
	if len(r.queue) > 2*len(r.open)+100 { // most have become known, or gone
		kept := r.queue[:0]
		for _, q := range r.queue {
			if r.open[q.id] != nil {
				kept = append(kept, q)
			}
		}
		clear(r.queue[len(kept):])
		r.queue = kept
	}
	r.open[c.id] = c
	r.queue = append(r.queue, c)
}

// oldest takes the one out that has been there for the longest, nil when there is none.
func (r *unauthenticatedConns) oldest() *Connection {
	for len(r.queue) > 0 {
		c := r.queue[0]
		r.queue[0] = nil
		r.queue = r.queue[1:]
		if r.open[c.id] != nil {
			delete(r.open, c.id)
			return c
		}
	}
	return nil
}
