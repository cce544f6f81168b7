package machine

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
)

// peerIssuers decides which certificates are those of brokers. A valid chain to the peer CA is not enough: that CA may also
// have signed a CA for clients, whose users can choose the name node-2. The direct issuer must be listed in the peer CA file,
// or be the issuer of this broker's own certificate.
type peerIssuers struct {
	roots   *x509.CertPool
	allowed []*x509.Certificate
}

// PeerIssuers returns the CAs whose certificates identify brokers, given the PEM contents of the peer CA file
// and of a broker's certificate.
func PeerIssuers(authority, certificate []byte) []*x509.Certificate {
	issuers := certificatesIn(authority)
	if chain := certificatesIn(certificate); len(chain) > 1 {
		for _, c := range chain[1:] {
			if chain[0].CheckSignatureFrom(c) == nil {
				issuers = append(issuers, c)
			}
		}
	}
	return issuers
}

// certificatesIn skips what is not a certificate, as x509.CertPool does.
func certificatesIn(text []byte) []*x509.Certificate {
	var list []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			list = append(list, c)
		}
	}
	return list
}

// verify checks the certificate of a peer on either end of a connection. Every broker is a TLS server too, so a certificate for
// client authentication only is never a broker's.
func (p *peerIssuers) verify(s tls.ConnectionState) error {
	o := x509.VerifyOptions{Roots: p.roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	for _, c := range s.PeerCertificates[1:] {
		o.Intermediates.AddCert(c)
	}
	leaf := s.PeerCertificates[0]
	chains, err := leaf.Verify(o)
	if err != nil {
		return err
	}
	for _, chain := range chains {
		issuer := chain[min(1, len(chain)-1)] // a chain of one: the CA file lists the certificate itself
		sameKey := func(c *x509.Certificate) bool {
			return bytes.Equal(c.RawSubjectPublicKeyInfo, issuer.RawSubjectPublicKeyInfo)
		}
		if slices.ContainsFunc(p.allowed, sameKey) {
			return nil
		}
	}
	return fmt.Errorf("the certificate was issued by the intermediate CA %q, which did not issue this broker's; if that CA is for brokers only, "+
		"add it to the file of --peer-authority", leaf.Issuer)
}
