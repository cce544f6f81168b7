package machine

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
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
// certificate identifies the node instead. The files are read once. h must come from New.
func PeerTransport(h host.Host, files Certificates) (host.Transport, error) {
	return PeerTransportFrom(h, files, os.ReadFile)
}

// PeerTransportFrom is like PeerTransport, but reads the named files with read.
func PeerTransportFrom(h host.Host, files Certificates, read func(name string) ([]byte, error)) (host.Transport, error) {
	inner, ok := h.Transport.(*transport)
	if !ok {
		return nil, errors.New("peer TLS requires the transport of package machine")
	}
	var pem [3][]byte
	for i, name := range []string{files.Certificate, files.Key, files.Authority} {
		var err error
		if pem[i], err = read(name); err != nil {
			return nil, fmt.Errorf("read the peer certificates: %w", err)
		}
	}
	own, err := tls.X509KeyPair(pem[0], pem[1])
	if err != nil {
		return nil, fmt.Errorf("load peer certificate %s and key %s: %w", files.Certificate, files.Key, err)
	}
	authority := x509.NewCertPool()
	if !authority.AppendCertsFromPEM(pem[2]) {
		return nil, fmt.Errorf("%s contains no certificate", files.Authority)
	}
	if nodeName(own.Leaf) == "" {
		return nil, fmt.Errorf("certificate %s does not identify a node: its DNS name or common name must be node-<id>", files.Certificate)
	}
	common := tls.Config{Certificates: []tls.Certificate{own}, MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true}
	server, client := common.Clone(), common.Clone()
	server.ClientAuth, server.ClientCAs = tls.RequireAndVerifyClientCert, authority
	// The usual check wants the host name in the certificate. Here the chain counts and, above, the name of the node.
	client.InsecureSkipVerify = true
	issuers := &peerIssuers{authority, PeerIssuers(pem[2], pem[0])}
	client.VerifyConnection, server.VerifyConnection = issuers.verify, issuers.verify
	return &tlsTransport{inner, server, client}, nil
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
	server, client *tls.Config
}

func (t *tlsTransport) Listen(addr string) (host.Listener, error) {
	l, err := t.transport.Listen(addr)
	if err != nil {
		return nil, err
	}
	return &tlsListener{l.(*listener), t.transport, t.server}, nil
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
	s := t.newTLS(c, nodeName, func(c net.Conn) *tls.Conn { return tls.Client(c, t.client) })
	if err := s.tls.HandshakeContext(ctx); err != nil {
		s.Close()
		if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("%w (%w)", err, host.ErrTimeout)
		}
		return nil, fmt.Errorf("TLS handshake with %s: %w", addr, translateNet(err))
	}
	return s, nil
}

type tlsListener struct {
	*listener
	transport *transport
	config    *tls.Config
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
	s := l.transport.newTLS(c, nodeName, func(c net.Conn) *tls.Conn { return tls.Server(c, l.config) })
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), handshakeTimeout)
		defer cancel()
		_ = s.tls.HandshakeContext(ctx)
	}()
	return s, nil
}
