package web

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
)

// limitedListener limits the number of open connections. Further ones wait in the kernel's accept queue.
type limitedListener struct {
	net.Listener
	open   chan struct{}
	closed chan struct{}
	once   sync.Once
}

func (l *limitedListener) Accept() (net.Conn, error) {
	select {
	case l.open <- struct{}{}:
	case <-l.closed:
		return nil, net.ErrClosed
	}
	c, err := l.Listener.Accept()
	if err != nil {
		<-l.open
		return nil, err
	}
	return &limitedConn{Conn: c, open: l.open}, nil
}

// Close also wakes an Accept that waits at the limit: http.Server.Close waits for Accept before it closes any connection.
func (l *limitedListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

type limitedConn struct {
	net.Conn
	open   chan struct{}
	closed atomic.Bool
}

func (c *limitedConn) Close() error {
	if c.closed.Swap(true) {
		return errors.ErrUnsupported
	}
	err := c.Conn.Close()
	<-c.open
	return err
}
