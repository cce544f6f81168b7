package testcluster

import (
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"

	"millrace/internal/testkit/testcluster/memnet"
	"millrace/node/host"
)

// tlsConn terminates TLS above the network faults, which therefore stall a handshake too, and below Options.WrapConn, which needs
// the plaintext. Deadlines and Close go directly to the connection below, so a killed broker sends no close_notify.
type tlsConn struct {
	*conn
	tls *tls.Conn
	log *slog.Logger
}

func serveTLS(c *conn, config *tls.Config, log *slog.Logger) *tlsConn {
	return &tlsConn{c, tls.Server(ciphertext{below: c}, config), log}
}

func (c *tlsConn) Read(p []byte) (n int, err error) {
	if err = c.tls.Handshake(); err == nil {
		n, err = c.tls.Read(p)
	} else if !errors.Is(err, io.EOF) && !errors.Is(err, host.ErrClosed) {
		c.log.Warn("client TLS handshake failed", "remote", c.RemoteAddr(), "listen", c.LocalAddr(), "error", err)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = host.ErrTimeout
	}
	return n, err
}

func (c *tlsConn) Send(parts ...host.Part) (int64, error) {
	var plaintext []byte
	for _, p := range parts {
		b, err := memnet.Load(p)
		if err != nil {
			return 0, err
		}
		plaintext = append(plaintext, b...)
	}
	n, err := c.tls.Write(plaintext)
	return int64(n), err
}

// ciphertext has the methods of net.Conn that a TLS server calls to read and write. The embedded interface is nil.
type ciphertext struct {
	net.Conn
	below host.Conn
}

func (c ciphertext) Read(p []byte) (int, error) {
	n, err := c.below.Read(p)
	if errors.Is(err, host.ErrTimeout) {
		err = os.ErrDeadlineExceeded // crypto/tls treats any other error as permanent
	}
	return n, err
}

func (c ciphertext) Write(p []byte) (int, error) {
	n, err := c.below.Send(host.Part{Bytes: p})
	return int(n), err
}
