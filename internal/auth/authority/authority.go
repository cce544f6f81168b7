// Package authority is a minimal certificate authority (CA) for brokers, clients and tests. All keys are ECDSA P-256, whose
// handshake costs a broker a fifth of an RSA one.
package authority

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"slices"
	"time"
)

// Authority is a CA.
type Authority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
	// PEM is its certificate.
	PEM []byte
}

// Pair is a certificate and its key, as PEM. The key is PKCS#8, which all clients read.
type Pair struct{ Certificate, Key []byte }

// Request describes a certificate to issue.
type Request struct {
	// Name is the common name.
	Name string
	// Hosts are DNS names and IP addresses. If there are any, the certificate is also valid for servers.
	Hosts []string
	// From and To are the validity period.
	From, To time.Time
}

// New creates a CA. It is valid from an hour before now, to allow for clock skew.
func New(name string, now, to time.Time) (*Authority, Pair, error) {
	key, keyText, err := newKey()
	if err != nil {
		return nil, Pair{}, err
	}
	t, err := template(Request{Name: name, From: now.Add(-time.Hour), To: to})
	if err != nil {
		return nil, Pair{}, err
	}
	t.IsCA, t.BasicConstraintsValid, t.MaxPathLenZero = true, true, true
	t.KeyUsage, t.ExtKeyUsage = x509.KeyUsageCertSign|x509.KeyUsageCRLSign, nil
	der, err := x509.CreateCertificate(rand.Reader, t, t, key.Public(), key)
	if err != nil {
		return nil, Pair{}, err
	}
	p := Pair{pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), keyText}
	a, err := Read(p)
	return a, p, err
}

// Read loads a CA from its certificate and key. Either text may contain both; Authority.PEM never includes the key.
func Read(p Pair) (*Authority, error) {
	both, err := tls.X509KeyPair(p.Certificate, p.Key)
	if err != nil {
		return nil, err
	}
	key, ok := both.PrivateKey.(*ecdsa.PrivateKey)
	if !ok || !both.Leaf.IsCA {
		return nil, errors.New("not a CA created by `millrace secure`")
	}
	return &Authority{both.Leaf, key, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: both.Leaf.Raw})}, nil
}

// Issue signs a certificate for a new key.
func (a *Authority) Issue(r Request) (Pair, error) {
	key, text, err := newKey()
	if err != nil {
		return Pair{}, err
	}
	if r.To.After(a.certificate.NotAfter) {
		r.To = a.certificate.NotAfter
	}
	t, err := template(r)
	if err != nil {
		return Pair{}, err
	}
	der, err := x509.CreateCertificate(rand.Reader, t, a.certificate, key.Public(), a.key)
	if err != nil {
		return Pair{}, err
	}
	return Pair{pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), text}, nil
}

// Ends returns the expiry time of the CA's certificate.
func (a *Authority) Ends() time.Time { return a.certificate.NotAfter }

// Renew signs a certificate with the names of an old one, and more hosts.
func (a *Authority) Renew(old *x509.Certificate, from, to time.Time, more ...string) (Pair, error) {
	r := Request{Name: old.Subject.CommonName, Hosts: slices.Concat(old.DNSNames, more), From: from, To: to}
	for _, ip := range old.IPAddresses {
		r.Hosts = append(r.Hosts, ip.String())
	}
	slices.Sort(r.Hosts)
	r.Hosts = slices.Compact(r.Hosts)
	return a.Issue(r)
}

// Issued reports whether the CA has signed a certificate.
func (a *Authority) Issued(c *x509.Certificate) bool {
	return c.CheckSignatureFrom(a.certificate) == nil
}

func newKey() (*ecdsa.PrivateKey, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, err
	}
	return key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

func template(r Request) (*x509.Certificate, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, err
	}
	if !r.To.After(r.From) {
		return nil, fmt.Errorf("the certificate for %s would expire before it becomes valid", r.Name)
	}
	t := &x509.Certificate{SerialNumber: serial, Subject: pkix.Name{CommonName: r.Name}, NotBefore: r.From, NotAfter: r.To,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, h := range r.Hosts {
		if ip := net.ParseIP(h); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, h)
		}
	}
	if len(r.Hosts) > 0 {
		t.ExtKeyUsage = append(t.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	return t, nil
}
