package bridge

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"millrace/node/host"
)

// NetConn adapts a connection between brokers to net.Conn.
func NetConn(c host.Conn, clock host.Clock) net.Conn { return &netConn{c, clock} }

type netConn struct {
	conn  host.Conn
	clock host.Clock
}

func (c *netConn) Read(p []byte) (int, error) {
	n, err := c.conn.Read(p)
	return n, netError(err)
}

func (c *netConn) Write(p []byte) (int, error) {
	n, err := c.conn.Send(host.Part{Bytes: p})
	return int(n), netError(err)
}

// netError returns the errors by which net/http and franz-go recognize a timeout and a broken connection.
func netError(err error) error {
	switch {
	case errors.Is(err, host.ErrTimeout):
		return os.ErrDeadlineExceeded
	case errors.Is(err, host.ErrClosed), errors.Is(err, host.ErrReset):
		return net.ErrClosed
	}
	return err
}

func (c *netConn) instant(t time.Time) host.Instant {
	if t.IsZero() {
		return host.Never
	}
	return c.clock.Now().Add(max(time.Until(t), 0))
}

func (c *netConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *netConn) SetReadDeadline(t time.Time) error {
	c.conn.SetReadDeadline(c.instant(t))
	return nil
}

func (c *netConn) SetWriteDeadline(t time.Time) error {
	c.conn.SetSendDeadline(c.instant(t))
	return nil
}

func (c *netConn) Close() error         { return c.conn.Close() }
func (c *netConn) LocalAddr() net.Addr  { return address(c.conn.LocalAddr()) }
func (c *netConn) RemoteAddr() net.Addr { return address(c.conn.RemoteAddr()) }

type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

// pipe returns the two ends of a connection in memory.
func pipe(clock host.Clock) (client net.Conn, broker host.Conn) {
	a, b := net.Pipe()
	return clientEnd{a}, &brokerEnd{b, clock}
}

// clientEnd reports a closed pipe as a closed socket, after which franz-go reconnects.
type clientEnd struct{ net.Conn }

func (c clientEnd) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, closedAsSocket(err)
}

func (c clientEnd) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, closedAsSocket(err)
}

func closedAsSocket(err error) error {
	if err == io.ErrClosedPipe {
		return net.ErrClosed
	}
	return err
}

// brokerEnd adapts a pipe to host.Conn.
type brokerEnd struct {
	conn  net.Conn
	clock host.Clock
}

func (c *brokerEnd) Read(p []byte) (int, error) {
	n, err := c.conn.Read(p)
	return n, hostError(err)
}

// filePiece is how much of a file range is in memory at once.
const filePiece = 128 << 10

func (c *brokerEnd) Send(parts ...host.Part) (sent int64, err error) {
	var buffer []byte
	write := func(b []byte) {
		var n int
		n, err = c.conn.Write(b)
		sent += int64(n)
	}
	for _, p := range parts {
		if p.File == nil && len(p.Bytes) > 0 {
			write(p.Bytes)
		}
		for at := int64(0); p.File != nil && at < p.Len && err == nil; at += filePiece {
			size := int(min(p.Len-at, filePiece))
			if len(buffer) < size {
				buffer = make([]byte, size)
			}
			if n, err := p.File.ReadAt(buffer[:size], p.Off+at); n < size {
				return sent, fmt.Errorf("read %d bytes to send: %w", p.Len, err)
			}
			write(buffer[:size])
		}
		if err != nil {
			break
		}
	}
	return sent, hostError(err)
}

func hostError(err error) error {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return host.ErrTimeout
	case err == io.ErrClosedPipe:
		return host.ErrClosed
	}
	return err
}

func (c *brokerEnd) time(t host.Instant) time.Time {
	if t == host.Never {
		return time.Time{}
	}
	return time.Now().Add(t.Sub(c.clock.Now()))
}

func (c *brokerEnd) SetReadDeadline(t host.Instant) { c.conn.SetReadDeadline(c.time(t)) }
func (c *brokerEnd) SetSendDeadline(t host.Instant) { c.conn.SetWriteDeadline(c.time(t)) }
func (c *brokerEnd) LocalAddr() string              { return "pipe:0" }
func (c *brokerEnd) RemoteAddr() string             { return "pipe:0" }
func (c *brokerEnd) Identity() string               { return "" }
func (c *brokerEnd) Close() error                   { return c.conn.Close() }
