package machine

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"millrace/node/host"
)

// Certificates names the PEM files with which a node authenticates to its peers.
type Certificates struct {
	// Certificate and Key are the node's own. The certificate must have "node-<id>" as a DNS name or as its
	// common name, and must be valid for both server and client authentication.
	Certificate, Key string
	// Authority holds the certificates of the CAs that sign node certificates.
	Authority string
}

// PeerTransport returns a transport with mutual TLS 1.3, in which both ends present a certificate signed by
// the CA. Conn.Identity is the name in the peer's certificate. Host names in addresses are not verified; the
// certificate identifies the node instead. New connections use the files' current contents, if those are
// usable. h must come from New.
func PeerTransport(h host.Host, files Certificates) (host.Transport, error) {
	return PeerTransportFrom(h, files, os.ReadFile)
}

// PeerTransportFrom is like PeerTransport, but reads the named files with read.
func PeerTransportFrom(h host.Host, files Certificates, read func(name string) ([]byte, error)) (host.Transport, error) {
	return NewPeerTransport(h, PeerTLS{Files: files, Read: read})
}

// PeerTLS configures NewPeerTransport.
type PeerTLS struct {
	Files Certificates
	// Read reads a file; nil is os.ReadFile.
	Read func(name string) ([]byte, error)
	// AllowPlaintext also connects with nodes that do not use TLS. Conn.Identity is then "".
	AllowPlaintext bool
	// CheckIssuers, if not nil, may refuse changed files by their PeerIssuers.
	CheckIssuers func([]*x509.Certificate) error
}

// NewPeerTransport is PeerTransport with options.
func NewPeerTransport(h host.Host, o PeerTLS) (host.Transport, error) {
	inner, ok := h.Transport.(*transport)
	if !ok {
		return nil, errors.New("peer TLS requires the transport of package machine")
	}
	if o.Read == nil {
		o.Read = os.ReadFile
	}
	store, err := newPeerStore(o, h.Log)
	if err != nil {
		return nil, err
	}
	return &tlsTransport{inner, store}, nil
}

// nodeName is the node that a certificate names, "" when it names none.
func nodeName(c *x509.Certificate) string {
	for _, name := range append(append([]string(nil), c.DNSNames...), c.Subject.CommonName) {
		if strings.HasPrefix(name, "node-") {
			return name
		}
	}
	return ""
}

type tlsTransport struct {
	*transport
	store *peerStore
}

// Expires is when the node's certificate, or the CA that issued it, expires.
func (t *tlsTransport) Expires() time.Time { return t.store.current().expires }

func (t *tlsTransport) Listen(addr string) (host.Listener, error) {
	l, err := t.transport.Listen(addr)
	if err != nil {
		return nil, err
	}
	closed := make(chan struct{})
	go t.store.watch(closed)
	return &tlsListener{l.(*listener), t, sync.OnceFunc(func() { close(closed) })}, nil
}

func (t *tlsTransport) Dial(addr string, deadline host.Instant) (host.Conn, error) {
	c, err := t.transport.Dial(addr, deadline)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	if at := t.clock.at(deadline); !at.IsZero() {
		cancel()
		ctx, cancel = context.WithDeadline(context.Background(), at)
	}
	defer cancel()
	s := t.newTLS(c, nodeName, func(c net.Conn) *tls.Conn { return tls.Client(c, t.store.current().client) })
	if err := s.tls.HandshakeContext(ctx); err != nil {
		s.Close()
		// A node without TLS closes the connection. One that has TLS answers, so a bad certificate never leads to plaintext.
		if t.store.options.AllowPlaintext && (errors.Is(err, io.EOF) || errors.Is(translateNet(err), host.ErrReset)) {
			return t.transport.Dial(addr, deadline)
		}
		if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("%w (%w)", err, host.ErrTimeout)
		}
		return nil, fmt.Errorf("TLS handshake with %s: %w", addr, translateNet(err))
	}
	return s, nil
}

type tlsListener struct {
	*listener
	transport    *tlsTransport
	stopWatching func()
}

func (l *tlsListener) Close() error {
	l.stopWatching()
	return l.listener.Close()
}

// handshakeTimeout bounds the handshake of who is let in.
const handshakeTimeout = 5 * time.Second

// Accept does not wait for the handshake: who does not go on with it holds up nobody else. The first Read or Send has its
// outcome.
func (l *tlsListener) Accept() (host.Conn, error) {
	c, err := l.listener.Accept()
	if err != nil {
		return nil, err
	}
	store := l.transport.store
	if store.options.AllowPlaintext {
		return l.transport.newOptionalTLS(c, store.current().server), nil
	}
	s := l.transport.newTLS(c, nodeName, func(c net.Conn) *tls.Conn { return tls.Server(c, store.current().server) })
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), handshakeTimeout)
		defer cancel()
		_ = s.tls.HandshakeContext(ctx)
	}()
	return s, nil
}
