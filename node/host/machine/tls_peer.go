package machine

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// peerFiles are the contents of the certificate, key and CA files.
type peerFiles [3][]byte

// peerCredentials are the TLS configurations made from one version of the files.
type peerCredentials struct {
	server, client *tls.Config
	name           string
	expires        time.Time
	// untrusted is why a node with the same CA file would refuse the certificate; nil if it would not.
	untrusted error
}

// peerStore keeps a node's credentials up to date with their files.
type peerStore struct {
	options PeerTLS
	log     *slog.Logger
	loaded  atomic.Pointer[peerCredentials]

	checking         sync.Mutex
	checked          time.Time
	seen             peerFiles // what the credentials in use were made from
	failing, expires complaint
}

// peerCheckEvery is the shortest time between two reads of the files. Handshakes between nodes are rare.
const peerCheckEvery = time.Second

func (o *PeerTLS) contents() (files peerFiles, err error) {
	for i, name := range []string{o.Files.Certificate, o.Files.Key, o.Files.Authority} {
		if files[i], err = o.Read(name); err != nil {
			return files, fmt.Errorf("read the peer certificates: %w", err)
		}
	}
	return files, nil
}

func (o *PeerTLS) credentials(files peerFiles) (*peerCredentials, error) {
	own, err := tls.X509KeyPair(files[0], files[1])
	if err != nil {
		return nil, fmt.Errorf("load peer certificate %s and key %s: %w", o.Files.Certificate, o.Files.Key, err)
	}
	authority := x509.NewCertPool()
	if !authority.AppendCertsFromPEM(files[2]) {
		return nil, fmt.Errorf("%s contains no certificate", o.Files.Authority)
	}
	c := &peerCredentials{name: nodeName(own.Leaf), expires: own.Leaf.NotAfter}
	if c.name == "" {
		return nil, fmt.Errorf("certificate %s does not identify a node: its DNS name or common name must be node-<id>", o.Files.Certificate)
	}
	common := tls.Config{Certificates: []tls.Certificate{own}, MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true}
	c.server, c.client = common.Clone(), common.Clone()
	c.server.ClientAuth, c.server.ClientCAs = tls.RequireAndVerifyClientCert, authority
	// The usual check wants the host name in the certificate. Here the chain counts and, above, the name of the node.
	c.client.InsecureSkipVerify = true
	issuers := &peerIssuers{authority, PeerIssuers(files[2], files[0])}
	c.client.VerifyConnection, c.server.VerifyConnection = issuers.verify, issuers.verify
	c.untrusted = issuers.verify(tls.ConnectionState{PeerCertificates: certificatesIn(files[0])})

	var issuerExpires time.Time // a CA may be listed twice, renewed with the same key
	for _, ca := range issuers.allowed {
		if own.Leaf.CheckSignatureFrom(ca) == nil && ca.NotAfter.After(issuerExpires) {
			issuerExpires = ca.NotAfter
		}
	}
	if !issuerExpires.IsZero() && issuerExpires.Before(c.expires) {
		c.expires = issuerExpires
	}
	return c, nil
}

func newPeerStore(o PeerTLS, log *slog.Logger) (*peerStore, error) {
	files, err := o.contents()
	if err != nil {
		return nil, err
	}
	c, err := o.credentials(files)
	if err != nil {
		return nil, err
	}
	s := &peerStore{options: o, log: log, seen: files, checked: time.Now()}
	s.loaded.Store(c)
	s.warnOfExpiry()
	return s, nil
}

// current returns the credentials for the next connection. One caller at a time checks the files, and others do not wait for it.
func (s *peerStore) current() *peerCredentials {
	if s.checking.TryLock() {
		defer s.checking.Unlock()
		if time.Since(s.checked) >= peerCheckEvery {
			s.checked = time.Now()
			if err := s.reload(); err != nil {
				s.failing.say(s.log, time.Minute, "failed to reload the peer certificates; keeping the current ones", "error", err)
			}
			s.warnOfExpiry()
		}
	}
	return s.loaded.Load()
}

// reload takes over changed files, unless they would cut the node off: they are copied one at a time, in any order.
func (s *peerStore) reload() error {
	files, err := s.options.contents()
	if err != nil || slices.EqualFunc(files[:], s.seen[:], bytes.Equal) {
		return err
	}
	next, err := s.options.credentials(files)
	if err != nil {
		return err
	}
	switch old, file := s.loaded.Load(), s.options.Files.Certificate; {
	case next.name != old.name:
		return fmt.Errorf("%s is for %s, but this is %s", file, next.name, old.name)
	case next.untrusted != nil && old.untrusted == nil:
		return fmt.Errorf("%s is not valid under the CAs in %s: %w", file, s.options.Files.Authority, next.untrusted)
	}
	if s.options.CheckIssuers != nil {
		if err := s.options.CheckIssuers(PeerIssuers(files[2], files[0])); err != nil {
			return err
		}
	}
	s.seen = files
	s.loaded.Store(next)
	s.log.Info("reloaded the peer certificates")
	return nil
}

func (s *peerStore) warnOfExpiry() {
	end := s.loaded.Load().expires
	message := "peer certificate expires soon"
	if time.Until(end) < 0 {
		message = "peer certificate has expired; other brokers refuse new connections"
	}
	if time.Until(end) < soon {
		s.expires.say(s.log, time.Hour, message, "file", s.options.Files.Certificate, "end", end)
	}
}

// watch checks the files until stop is closed. Connections between nodes last for months, so handshakes alone would not do.
func (s *peerStore) watch(stop <-chan struct{}) {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			return
		case <-tick.C:
			s.current()
		}
	}
}
