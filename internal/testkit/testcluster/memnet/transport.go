package memnet

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"millrace/node/host"
)

// Transport returns the network as the host with that name sees it. Deadlines are instants of clock.
func (n *Network) Transport(name string, clock host.Clock) host.Transport {
	return &transport{n, name, clock}
}

type transport struct {
	network *Network
	name    string
	clock   host.Clock
}

func (t *transport) Listen(addr string) (host.Listener, error) {
	l, err := t.network.listen(addr)
	if err != nil {
		return nil, err
	}
	return hostListener{l, t.clock}, nil
}

func (t *transport) Dial(addr string, _ host.Instant) (host.Conn, error) {
	c, err := t.network.dial(t.name, addr)
	if err != nil {
		return nil, translate(err)
	}
	return &hostConn{c, t.clock}, nil
}

type hostListener struct {
	*listener
	clock host.Clock
}

func (l hostListener) Accept() (host.Conn, error) {
	c, err := l.accept()
	if err != nil {
		return nil, translate(err)
	}
	return &hostConn{c, l.clock}, nil
}

type hostConn struct {
	conn  *conn
	clock host.Clock
}

func (c *hostConn) Read(p []byte) (int, error) {
	n, err := c.conn.Read(p)
	return n, translate(err)
}

func (c *hostConn) Send(parts ...host.Part) (sent int64, err error) {
	for _, p := range parts {
		b, err := Load(p)
		if err != nil {
			return sent, err
		}
		n, err := c.conn.Write(b)
		sent += int64(n)
		if err != nil {
			return sent, translate(err)
		}
	}
	return sent, nil
}

// Load returns the bytes of a part, from its file if it has one.
func Load(p host.Part) ([]byte, error) {
	if p.File == nil {
		return p.Bytes, nil
	}
	b := make([]byte, p.Len)
	if n, err := p.File.ReadAt(b, p.Off); n < len(b) {
		return nil, fmt.Errorf("read %d bytes to send: %w", p.Len, err)
	}
	return b, nil
}

func (c *hostConn) at(t host.Instant) time.Time {
	if t == host.Never {
		return time.Time{}
	}
	return time.Now().Add(t.Sub(c.clock.Now()))
}

func (c *hostConn) SetReadDeadline(t host.Instant) { c.conn.SetReadDeadline(c.at(t)) }
func (c *hostConn) SetSendDeadline(t host.Instant) { c.conn.SetWriteDeadline(c.at(t)) }
func (c *hostConn) LocalAddr() string              { return string(c.conn.local) }
func (c *hostConn) RemoteAddr() string             { return string(c.conn.remote) }
func (c *hostConn) Identity() string               { return "" }
func (c *hostConn) Close() error                   { return c.conn.Close() }

// Reset implements host.Resetter.
func (c *hostConn) Reset() error {
	c.conn.end(true)
	return nil
}

func translate(err error) error {
	kind := host.ErrReset
	switch {
	case err == nil || err == io.EOF:
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		kind = host.ErrTimeout
	case errors.Is(err, net.ErrClosed):
		kind = host.ErrClosed
	case errors.Is(err, syscall.ECONNREFUSED):
		kind = host.ErrRefused
	}
	return fmt.Errorf("%w (%w)", err, kind)
}
