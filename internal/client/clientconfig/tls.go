package clientconfig

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"millrace/internal/system/textfile"
	"millrace/node/config"
	"millrace/node/host/keystore"
)

// versions are the names of ssl.enabled.protocols.
var versions = map[string]uint16{"TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}

// transport builds the TLS configuration.
func transport(p map[string]string) (*tls.Config, error) {
	t := &tls.Config{MinVersion: tls.VersionTLS12}
	if list := p["ssl.enabled.protocols"]; list != "" {
		t.MinVersion, t.MaxVersion = 0, 0
		names := strings.Split(list, ",")
		obsolete := func(name string) bool { return config.ObsoleteTLS(strings.TrimSpace(name)) }
		if current := slices.DeleteFunc(slices.Clone(names), obsolete); len(current) > 0 {
			names = current
		}
		for _, name := range names {
			v := versions[strings.TrimSpace(name)]
			if v == 0 {
				return nil, fmt.Errorf("ssl.enabled.protocols=%s: only TLSv1.2 and TLSv1.3 are supported", list)
			}
			if t.MinVersion == 0 || v < t.MinVersion {
				t.MinVersion = v
			}
			t.MaxVersion = max(t.MaxVersion, v)
		}
	}
	trusted, err := store(p, "ssl.truststore")
	if err != nil {
		return nil, err
	}
	if trusted != nil {
		if len(trusted.Trusted) == 0 {
			return nil, errors.New("ssl.truststore: it contains no CA certificate")
		}
		t.RootCAs = x509.NewCertPool()
		for _, c := range trusted.Trusted {
			t.RootCAs.AddCert(c)
		}
	}
	if method, given := p["ssl.endpoint.identification.algorithm"]; given && method == "" {
		acceptAnyName(t)
	} else if given && !strings.EqualFold(method, "https") {
		return nil, fmt.Errorf("ssl.endpoint.identification.algorithm=%s: must be https, or empty to skip host name verification", method)
	}
	own, err := store(p, "ssl.keystore")
	if err != nil || own == nil {
		return t, err
	}
	if own.Certificate == nil {
		return nil, errors.New("ssl.keystore: the client certificate's private key is missing")
	}
	// A broker may accept more CAs than it advertises, so always send a certificate, as Java does.
	t.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		for i := range own.Keys {
			if request.SupportsCertificate(&own.Keys[i]) == nil {
				return &own.Keys[i], nil
			}
		}
		return own.Certificate, nil
	}
	return t, nil
}

// acceptAnyName verifies the certificate chain, but not the host name.
func acceptAnyName(t *tls.Config) {
	roots := t.RootCAs
	t.InsecureSkipVerify = true // the name only: VerifyConnection checks the rest
	t.VerifyConnection = func(s tls.ConnectionState) error {
		o := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
		for _, c := range s.PeerCertificates[1:] {
			o.Intermediates.AddCert(c)
		}
		if _, err := s.PeerCertificates[0].Verify(o); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
		}
		return nil
	}
}

// store loads the keystore or truststore with a settings prefix, from a file or inline PEM. It returns nil if neither is set.
func store(p map[string]string, prefix string) (*keystore.Store, error) {
	s := keystore.Source{Location: p[prefix+".location"], Certificates: p[prefix+".certificates"], Type: p[prefix+".type"], Password: p[prefix+".password"]}
	if s.Trust = prefix == "ssl.truststore"; !s.Trust {
		s.Certificates, s.Key, s.KeyPassword = p["ssl.keystore.certificate.chain"], p["ssl.keystore.key"], p["ssl.key.password"]
		for name, to := range map[string]*string{"ssl.certificate.location": &s.Certificates, "ssl.key.location": &s.Key} { // librdkafka has two files
			if file := p[name]; file != "" {
				text, err := load(file)
				if err != nil {
					return nil, fmt.Errorf("%s: %w", name, err)
				}
				*to = string(text)
			}
		}
	}
	if s.Empty() {
		return nil, nil
	}
	content, err := s.Bytes(load)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", prefix, err)
	}
	read, err := s.Read(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", prefix, err)
	}
	return &read, nil
}

// load reads a file, decoding PEM text but leaving PKCS12 and JKS stores as bytes.
func load(file string) ([]byte, error) {
	raw, err := textfile.ReadRaw(file)
	if err != nil || len(raw) == 0 || raw[0] == 0x30 || bytes.HasPrefix(raw, []byte{0xfe, 0xed}) {
		return raw, err
	}
	text, err := textfile.DecodeLeniently(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return text, nil
}

// dialer returns a TLS dialer, which takes the server name from the address.
func (c *Config) dialer(limit time.Duration) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		d := tls.Dialer{NetDialer: &net.Dialer{Timeout: limit}, Config: c.TLS}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return d.DialContext(ctx, network, address)
	}
}
