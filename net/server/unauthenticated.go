package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"millrace/node/host"
)

// Listener is an address on which a server accepts clients.
type Listener struct {
	host.Listener
	Guard Guard
	// LoginBytes limits the frames of unauthenticated clients; 0 means 524288, Kafka's sasl.server.max.receive.size.
	LoginBytes int
	// MaxConnections, AcceptRate and IdleTimeout are bounds of this listener beside those of Options; 0 is none of its own.
	MaxConnections int
	AcceptRate     int64
	IdleTimeout    time.Duration

	pace pace
}

// Guard determines when a client of a listener counts as authenticated. Until then its memory and time are tightly limited.
type Guard int8

// The guards.
const (
	Open      Guard = iota // on connect
	Handshake              // at the first frame, which follows the TLS handshake
	Login                  // when the handler calls Connection.Known
)

// Token is the Request.Key of a frame that has no header: see Connection.Tokens.
const Token int16 = -1

const (
	defaultLoginBytes = 512 << 10
	// maxUnauthenticatedRequests limits the pipelined requests of an unauthenticated client. Real clients wait for each response.
	maxUnauthenticatedRequests = 4
	// firstPiece is the initial buffer size for a frame of an unauthenticated client.
	firstPiece = 4 << 10
)

var (
	errNotAuthenticated        = errors.New("not allowed before authentication")
	errUnauthenticatedBytes    = errors.New("memory limit for unauthenticated clients reached")
	errUnauthenticatedRequests = errors.New("too many pipelined requests before authentication")
)

// Known marks the client as authenticated, from the next frame on. It is for the Handler.
func (c *Connection) Known() {
	if c.unauthenticated {
		c.unauthenticated, c.tokens = false, false
		c.server.events.Post(event{known: c})
	}
}

// Tokens says that what comes next, until Known, are bare tokens in frames of their own, as behind version 0 of SaslHandshake.
// They come to the Handler as requests with the key Token.
func (c *Connection) Tokens() { c.tokens = true }

// next reads a frame, under the limits for unauthenticated clients if they apply.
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

func (c *Connection) listener() *Listener { return c.server.listenerAt(c.Listener) }

// readUnauthenticated is readFrame for an unauthenticated client. It reads only the requests that authentication needs. Their
// memory grows with the bytes received, not with the declared size, and counts against Options.StrangerBytes.
func (c *Connection) readUnauthenticated() (*host.Buffer, int64, error) {
	s := c.server
	if err := c.fill(); err != nil {
		return nil, 0, err
	}
	size := int(int32(binary.BigEndian.Uint32(c.unread)))
	least, most := 8, c.listener().LoginBytes
	if c.tokens {
		least = 0
	}
	if size < least || size > most {
		s.Numbers.Malformed.Add(1)
		return nil, 0, fmt.Errorf("%w before authentication: %d", errFrameSize, size)
	}
	key := c.nextKey()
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
	at := c.copyUnread(frame)
	taken := int64(0)
	defer func() {
		if err != nil {
			s.unauthenticatedBytes.Add(-taken)
		}
	}()
	for {
		have := len(frame.Bytes())
		if _, err := c.readRest(frame.Bytes(), at, have, deadline); err != nil {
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

// unauthenticatedConns are the unauthenticated connections, oldest first.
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
