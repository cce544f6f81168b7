package wiring

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync/atomic"

	"millrace/internal/auth/jwks"
	"millrace/node"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/host/keystore"
	"millrace/node/host/machine"
)

// listeners returns the configured listeners if any uses TLS or SASL. Otherwise it returns nil, and the node derives them
// itself.
func (o *Options) listeners(h host.Host) ([]node.Listener, error) {
	fail := func(err error) ([]node.Listener, error) { return nil, fmt.Errorf("%w: %w", node.ErrConfig, err) }
	if err := config.CheckSecurity(o.Properties); err != nil {
		return fail(err)
	}
	configured, err := config.Listeners(o.Properties)
	if err != nil {
		return fail(err)
	}
	own := func(l config.Listener) bool { return l.Protocol.TLS() || l.Protocol.Login() }
	if o.Listen != "" || !slices.ContainsFunc(configured, own) {
		return nil, nil
	}
	kept := *o
	kept.Properties = maps.Clone(o.Properties) // the caller may reuse its map
	var list []node.Listener
	for _, l := range configured {
		n := node.Listener{Name: l.Name, Protocol: l.Protocol, Listen: l.Listen, Advertise: l.Advertise}
		if l.Protocol.TLS() {
			settings, err := l.TLS(o.Properties)
			if err != nil {
				return fail(err)
			}
			transport, err := machine.NewTLSTransport(h)
			if err != nil {
				return fail(fmt.Errorf("listener %s: %w", l.Name, err))
			}
			n.Transport, n.Stores = transport, &storeLoader{options: &kept, listener: l, transport: transport}
			n.Mapping = settings.Mapping
		}
		if l.Protocol.Login() {
			if n.SASL, err = l.SASL(o.Properties); err == nil && n.SASL.OAuth != nil {
				n.Keys, err = openKeys(n.SASL.OAuth, h.Log)
			}
			if err != nil {
				return fail(err)
			}
		}
		list = append(list, n)
	}
	return list, nil
}

// openKeys opens the keys of a token issuer.
func openKeys(settings *config.OAuthTokens, log *slog.Logger) (*jwks.Cache, error) {
	dialTLS := func() (*tls.Config, error) {
		options, err := clientTLS(settings.Client)
		if err != nil {
			return nil, err
		}
		return machine.DialTLS(options)
	}
	return jwks.Open(settings, dialTLS, log)
}

// storeLoader implements node.StoreLoader.
type storeLoader struct {
	options   *Options
	listener  config.Listener
	transport machine.TLSTransport
	// inUse are the stores that were committed last.
	inUse atomic.Pointer[machine.ClientTLS]
}

func (s *storeLoader) Prepare(dynamic map[string]string, compare bool) (commit func(), err error) {
	properties := maps.Clone(s.options.Properties)
	maps.Copy(properties, dynamic)
	settings, err := s.listener.TLS(properties)
	if err != nil {
		return nil, err
	}
	options, err := clientTLS(settings)
	if err != nil {
		return nil, err
	}
	options.KeepSubject, options.KeepAltNames = compare && !settings.AllowDNChanges, compare && !settings.AllowSANChanges
	options.CheckAuthorities = s.options.checkSeparateCAs
	use, err := s.transport.Prepare(options)
	if err != nil {
		return nil, err
	}
	return func() {
		use()
		s.inUse.Store(&options)
	}, nil
}

// separateFrom returns checkSeparateCAs for peer CAs that are reloaded while the listeners run.
func separateFrom(listeners []node.Listener) func(issuers []*x509.Certificate) error {
	return func(issuers []*x509.Certificate) error {
		for _, l := range listeners {
			if s, ok := l.Stores.(*storeLoader); ok && s.inUse.Load() != nil {
				if err := s.options.checkIssuers(*s.inUse.Load(), issuers); err != nil {
					return err
				}
			}
		}
		return nil
	}
}

func (o *Options) readCertificates(name string) ([]byte, error) {
	if o.Certificates.Read == nil {
		return os.ReadFile(name)
	}
	return o.Certificates.Read(name)
}

// checkSeparateCAs rejects a CA that signs both peer and client certificates, because a client could then join as a broker.
func (o *Options) checkSeparateCAs(clientCAs []*x509.Certificate) error {
	if o.Certificates.Authority == "" {
		return nil
	}
	authority, err := o.readCertificates(o.Certificates.Authority)
	if err != nil {
		return err
	}
	own, _ := o.readCertificates(o.Certificates.Certificate) // the peer transport reports an unreadable certificate
	return rejectSharedCA(clientCAs, machine.PeerIssuers(authority, own))
}

// checkIssuers rejects peer CAs that a listener trusts for client certificates.
func (o *Options) checkIssuers(c machine.ClientTLS, issuers []*x509.Certificate) error {
	if c.Ask == machine.NoCertificate {
		return nil
	}
	content, err := c.Authorities.Bytes(o.readCertificates)
	if err != nil {
		return err
	}
	clients, err := c.Authorities.Read(content)
	if err != nil {
		return err
	}
	return rejectSharedCA(clients.Trusted, issuers)
}

func rejectSharedCA(clientCAs, peerCAs []*x509.Certificate) error {
	for _, a := range peerCAs {
		sameKey := func(c *x509.Certificate) bool {
			return bytes.Equal(c.RawSubjectPublicKeyInfo, a.RawSubjectPublicKeyInfo)
		}
		if slices.ContainsFunc(clientCAs, sameKey) {
			return fmt.Errorf("%s is the CA of both peer and client certificates, so any client could join as a broker: use a separate CA for clients", keystore.Name(a.RawSubject))
		}
	}
	return nil
}

// clientTLS converts the ssl.* settings to the options of package machine.
func clientTLS(s config.TLS) (machine.ClientTLS, error) {
	source := func(c config.Certificates) keystore.Source {
		return keystore.Source{Location: c.Location, Certificates: c.Chain, Key: c.Key, Type: c.Type, Password: c.Password, KeyPassword: c.KeyPassword}
	}
	o := machine.ClientTLS{Own: source(s.Own), Authorities: source(s.Authorities), Oldest: tls.VersionTLS12, Newest: tls.VersionTLS13}
	o.Authorities.Trust = true
	switch s.ClientAuth {
	case "requested":
		o.Ask = machine.CertificateRequested
	case "required":
		o.Ask = machine.CertificateRequired
	}
	if !slices.Contains(s.Protocols, "TLSv1.2") {
		o.Oldest = tls.VersionTLS13
	}
	if !slices.Contains(s.Protocols, "TLSv1.3") {
		o.Newest = tls.VersionTLS12
	}
	if len(s.Suites) == 0 {
		return o, nil
	}
	// Go offers the suites of TLS 1.3 all or none. A list without any of them means an older version, as in Java.
	newer := 0
	for _, name := range s.Suites {
		i := slices.IndexFunc(tls.CipherSuites(), func(c *tls.CipherSuite) bool { return c.Name == name })
		if i < 0 {
			return o, fmt.Errorf("ssl.cipher.suites: %s is unknown or insecure", name)
		}
		if c := tls.CipherSuites()[i]; slices.Contains(c.SupportedVersions, tls.VersionTLS13) {
			newer++
		} else {
			o.Suites = append(o.Suites, c.ID)
		}
	}
	const suitesOf13 = 3
	switch {
	case newer == 0:
		o.Newest = tls.VersionTLS12
	case newer < suitesOf13 && o.Newest == tls.VersionTLS13:
		return o, fmt.Errorf("ssl.cipher.suites: list either all TLS 1.3 suites or none")
	}
	if len(o.Suites) == 0 {
		o.Oldest = tls.VersionTLS13
	}
	if o.Oldest > o.Newest {
		return o, fmt.Errorf("ssl.cipher.suites and ssl.enabled.protocols have no TLS version in common")
	}
	return o, nil
}
