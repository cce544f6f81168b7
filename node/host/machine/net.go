package machine

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"millrace/internal/system/oserror"
	"millrace/node/host"
)

type transport struct {
	clock   *clock
	tasks   host.Tasks
	buffers *host.Pool // for what TLS needs while it sends
}

func (t *transport) Listen(addr string) (host.Listener, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return &listener{clock: t.clock, l: l.(*net.TCPListener)}, nil
}

// TryListen is host.TryListen for callers that have no Host yet.
func TryListen(addr string) error { return host.TryListen(&transport{}, addr) }

func (t *transport) Dial(addr string, deadline host.Instant) (host.Conn, error) {
	d := net.Dialer{Deadline: t.clock.at(deadline)}
	c, err := d.Dial("tcp", addr)
	if err != nil {
		return nil, translateNet(err)
	}
	return newConn(t.clock, c.(*net.TCPConn))
}

type listener struct {
	clock *clock
	l     *net.TCPListener
}

func (l *listener) Accept() (host.Conn, error) {
	c, err := l.l.AcceptTCP()
	if err != nil {
		return nil, translateNet(err)
	}
	return newConn(l.clock, c)
}

func (l *listener) Addr() string { return l.l.Addr().String() }
func (l *listener) Close() error { return l.l.Close() }

type conn struct {
	clock *clock
	c     *net.TCPConn
	raw   syscall.RawConn
	// inSendfile is set during a call of sendfile, which may hang on the disk.
	inSendfile atomic.Bool
}

func newConn(c *clock, tcp *net.TCPConn) (host.Conn, error) {
	raw, err := tcp.SyscallConn()
	if err != nil {
		tcp.Close()
		return nil, fmt.Errorf("access the socket: %w", err)
	}
	return &conn{clock: c, c: tcp, raw: raw}, nil
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.c.Read(p)
	if err == io.EOF {
		return n, io.EOF
	}
	return n, translateNet(err)
}

func (c *conn) SetReadDeadline(t host.Instant) { c.c.SetReadDeadline(c.deadline(t)) }
func (c *conn) SetSendDeadline(t host.Instant) { c.c.SetWriteDeadline(c.deadline(t)) }

func (c *conn) deadline(t host.Instant) time.Time { return c.clock.at(t) }

func (c *conn) LocalAddr() string  { return c.c.LocalAddr().String() }
func (c *conn) RemoteAddr() string { return c.c.RemoteAddr().String() }
func (c *conn) Identity() string   { return "" }
func (c *conn) Close() error       { return c.c.Close() }

// Reset implements host.Resetter.
func (c *conn) Reset() error {
	if c.inSendfile.Load() {
		_ = c.c.CloseWrite() // Close waits for the call, and the peer must not
	}
	return errors.Join(c.c.SetLinger(0), c.c.Close())
}

// SendsWrappedFiles implements diskwatch.Sender.
func (*conn) SendsWrappedFiles() {}

func translateNet(err error) error {
	var kind error
	switch {
	case err == nil:
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded), oserror.Is(err, syscall.ETIMEDOUT):
		kind = host.ErrTimeout
	case errors.Is(err, net.ErrClosed):
		kind = host.ErrClosed
	case oserror.Is(err, syscall.ECONNREFUSED):
		kind = host.ErrRefused
	case oserror.Is(err, syscall.EHOSTUNREACH), oserror.Is(err, syscall.ENETUNREACH):
		kind = host.ErrUnreachable
	case oserror.Is(err, syscall.ECONNRESET), oserror.Is(err, syscall.EPIPE):
		kind = host.ErrReset
	default:
		var t net.Error
		if errors.As(err, &t) && t.Timeout() {
			kind = host.ErrTimeout
			break
		}
		return err
	}
	return fmt.Errorf("%w (%w)", err, kind)
}
