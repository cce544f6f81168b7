package machine

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"

	"millrace/internal/storage/diskwatch"
	"millrace/node/host"
)

// tlsConn is a host.Conn whose bytes are those of a tls.Conn.
type tlsConn struct {
	*conn
	tls *tls.Conn
	// socket is below tls, unless the connection was adopted with its TLS. It is then unused.
	socket *tlsSocket
	// gather holds short parts that leave together; of the task that sends.
	gather []byte
	// identify says who shows a certificate.
	identify func(*x509.Certificate) string
	buffers  *host.Pool
	// pending, if not nil, is greeted.pending.
	pending *atomic.Int64
}

func (t *transport) newTLS(c host.Conn, identify func(*x509.Certificate) string, wrap func(net.Conn) *tls.Conn) *tlsConn {
	plain := c.(*conn)
	socket := &tlsSocket{Conn: plain.c}
	return &tlsConn{conn: plain, identify: identify, buffers: t.buffers, tls: wrap(socket), socket: socket}
}

// Read takes the end of the connection for the end of the stream, without TLS's own farewell: see Close. What is read
// here knows its own length.
func (c *tlsConn) Read(p []byte) (int, error) {
	c.socket.expected.Store(int64(len(p)))
	n, err := c.tls.Read(p)
	if n > 0 && c.pending != nil {
		c.pending.Store(0)
	}
	if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) {
		return n, io.EOF
	}
	return n, translateNet(err)
}

// gatherUpTo is the size of the largest record of TLS.
const gatherUpTo = 16 << 10

func (c *tlsConn) Send(parts ...host.Part) (int64, error) {
	var size int64
	for i := range parts {
		size += parts[i].Size()
	}
	// The handshake must not be collected, since it waits for the peer's responses.
	if size <= gatherUpTo || c.tls.Handshake() != nil {
		return c.encrypt(parts)
	}
	c.socket.collect()
	sent, err := c.encrypt(parts)
	return sent, cmp.Or(err, translateNet(c.socket.endCollecting()))
}

// encrypt passes parts to TLS, short ones together.
func (c *tlsConn) encrypt(parts []host.Part) (int64, error) {
	var sent int64
	c.gather = c.gather[:0]
	write := func(b []byte) error {
		n, err := c.tls.Write(b)
		sent += int64(n)
		return translateNet(err)
	}
	flush := func() error {
		b := c.gather
		c.gather = c.gather[:0]
		if len(b) == 0 {
			return nil
		}
		return write(b)
	}
	add := func(b []byte) error {
		if len(c.gather)+len(b) > gatherUpTo {
			if err := flush(); err != nil {
				return err
			}
		}
		if len(b) >= gatherUpTo {
			return write(b)
		}
		c.gather = append(c.gather, b...)
		return nil
	}
	for i := range parts {
		err := c.each(&parts[i], add)
		if err != nil {
			return sent, err
		}
	}
	return sent, flush()
}

// each gives the bytes of a part to use, those of a file in pieces.
func (c *tlsConn) each(p *host.Part, use func([]byte) error) error {
	if p.File == nil {
		return use(p.Bytes)
	}
	memory := c.buffers.Get(int(min(p.Len, 16*gatherUpTo)))
	defer memory.Release()
	piece := memory.Bytes()
	if own, ok := diskwatch.Unwrap(p.File).(*file); ok {
		own.paced(p.Off, p.Len) // resumes read-ahead if pacing has ended
	}
	for off := p.Off; off < p.Off+p.Len; {
		b := piece[:min(int64(len(piece)), p.Off+p.Len-off)]
		if n, err := p.File.ReadAt(b, off); n < len(b) {
			return fmt.Errorf("read %d bytes to send: %w", p.Len, err)
		}
		if err := use(b); err != nil {
			return err
		}
		off += int64(len(b))
	}
	return nil
}

// Close closes the socket without TLS's farewell, for which it would have to wait when the peer does not read.
func (c *tlsConn) Close() error { return c.conn.Close() }

// Identity is who shows the peer's certificate. It is known after the first Read or Send.
func (c *tlsConn) Identity() string {
	if s := c.tls.ConnectionState(); s.HandshakeComplete && len(s.PeerCertificates) > 0 {
		return c.identify(s.PeerCertificates[0])
	}
	return ""
}

// AdoptConn makes a TCP connection, or a TLS connection over one, a connection of a host from New. It closes it on an error.
func AdoptConn(h host.Host, c net.Conn) (host.Conn, error) {
	secure, encrypted := c.(*tls.Conn)
	if encrypted {
		c = secure.NetConn()
	}
	tcp, isTCP := c.(*net.TCPConn)
	t, ok := h.Transport.(*transport)
	if !isTCP || !ok {
		c.Close()
		return nil, errors.New("adopt a connection: it needs TCP and the machine's transport")
	}
	plain, err := newConn(t.clock, tcp)
	if err != nil || !encrypted {
		return plain, err
	}
	return t.newTLS(plain, func(c *x509.Certificate) string { return c.Subject.String() }, func(net.Conn) *tls.Conn { return secure }), nil
}

// SendsWrappedFiles implements diskwatch.Sender.
func (*tlsConn) SendsWrappedFiles() {}
