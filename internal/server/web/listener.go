package web

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// connections limits the open connections of all addresses. At the limit a new one replaces the one that has been without a request
// for longest, so idle keep-alive connections cannot lock out a probe.
type connections struct {
	most  int
	usage *usage
	mu    sync.Mutex
	open  map[*limitedConn]struct{}
}

// evictAfter protects a connection whose request is about to arrive.
const evictAfter = 100 * time.Millisecond

func newConnections(most int, u *usage) *connections {
	return &connections{most: most, usage: u, open: map[*limitedConn]struct{}{}}
}

func (t *connections) limit(l net.Listener) net.Listener {
	return &limitedListener{Listener: l, table: t, closed: make(chan struct{})}
}

// add tracks a connection if there is room. Otherwise it returns the connection to close instead, if there is one.
func (t *connections) add(c *limitedConn) (added bool, victim *limitedConn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.open) < t.most {
		c.idleSince.Store(time.Now().UnixNano())
		t.open[c] = struct{}{}
		t.usage.connections.Add(1)
		return true, nil
	}
	oldest := time.Now().Add(-evictAfter).UnixNano()
	for o := range t.open {
		if since := o.idleSince.Load(); since != 0 && since < oldest {
			victim, oldest = o, since
		}
	}
	return false, victim
}

func (t *connections) allIdle() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.open {
		if c.idleSince.Load() == 0 {
			return false
		}
	}
	return true
}

// trackState is an http.Server's ConnState.
func trackState(c net.Conn, state http.ConnState) {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	switch state {
	case http.StateActive:
		c.(*limitedConn).idleSince.Store(0)
	case http.StateIdle:
		c.(*limitedConn).idleSince.Store(time.Now().UnixNano())
	}
}

// limitedListener leaves connections in the kernel's accept queue while all open ones are busy.
type limitedListener struct {
	net.Listener
	table  *connections
	closed chan struct{}
	once   sync.Once
}

func (l *limitedListener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &limitedConn{Conn: accepted, table: l.table}
	for {
		added, victim := l.table.add(c)
		if added {
			return c, nil
		}
		if victim != nil {
			victim.Close()
			continue
		}
		select {
		case <-time.After(evictAfter / 10):
		case <-l.closed:
			accepted.Close()
			return nil, net.ErrClosed
		}
	}
}

// Close also wakes an Accept that waits at the limit: http.Server.Close waits for Accept before it closes any connection.
func (l *limitedListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

type limitedConn struct {
	net.Conn
	table *connections
	// idleSince is in nanoseconds since 1970, and 0 during a request.
	idleSince atomic.Int64
}

func (c *limitedConn) Close() error {
	err := c.Conn.Close()
	t := c.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, open := t.open[c]; open {
		delete(t.open, c)
		t.usage.connections.Add(-1)
	}
	return err
}

// CloseWrite lets net/http deliver a rejection to a client that is still uploading.
func (c *limitedConn) CloseWrite() error { return c.Conn.(*net.TCPConn).CloseWrite() }
