package machine

import (
	"crypto/tls"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"millrace/node/host"
)

// tlsHandshakeRecord is the first byte that a TLS client sends.
const tlsHandshakeRecord = 22

// optionalTLS is an accepted connection that uses TLS if the dialler's first byte says so. The dialler must speak first.
type optionalTLS struct {
	host.Conn
	secure *tlsConn

	sniff   sync.Once
	err     error
	first   []byte // read, and not yet returned
	usesTLS atomic.Bool
}

func (t *transport) newOptionalTLS(c host.Conn, config *tls.Config) *optionalTLS {
	o := &optionalTLS{Conn: c}
	o.secure = t.newTLS(c, nodeName, func(c net.Conn) *tls.Conn { return tls.Server(replaying{c, o}, config) })
	return o
}

// choose waits for the first byte, until the read deadline.
func (o *optionalTLS) choose() error {
	o.sniff.Do(func() {
		o.first = make([]byte, 1)
		_, o.err = io.ReadFull(o.Conn, o.first)
		o.usesTLS.Store(o.err == nil && o.first[0] == tlsHandshakeRecord)
	})
	return o.err
}

// readFrom returns the first byte again before it reads on.
func (o *optionalTLS) readFrom(r io.Reader, p []byte) (int, error) {
	if len(o.first) == 0 {
		return r.Read(p)
	}
	n := copy(p, o.first)
	o.first = o.first[n:]
	return n, nil
}

func (o *optionalTLS) Read(p []byte) (int, error) {
	if err := o.choose(); err != nil {
		return 0, err
	}
	if o.usesTLS.Load() {
		return o.secure.Read(p)
	}
	return o.readFrom(o.Conn, p)
}

func (o *optionalTLS) Send(parts ...host.Part) (int64, error) {
	if err := o.choose(); err != nil {
		return 0, err
	}
	if o.usesTLS.Load() {
		return o.secure.Send(parts...)
	}
	return o.Conn.Send(parts...)
}

// Identity is "" for a plaintext connection.
func (o *optionalTLS) Identity() string {
	if o.usesTLS.Load() {
		return o.secure.Identity()
	}
	return ""
}

// replaying is the socket as TLS reads it, with the first byte.
type replaying struct {
	net.Conn
	o *optionalTLS
}

func (r replaying) Read(p []byte) (int, error) { return r.o.readFrom(r.Conn, p) }
