package authority

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"testing"
	"time"
)

func parse(t *testing.T, p Pair) *x509.Certificate {
	t.Helper()
	both, err := tls.X509KeyPair(p.Certificate, p.Key)
	if err != nil {
		t.Fatal(err)
	}
	return both.Leaf
}

// TestCertificates are believed for their names and purposes, by the authority that signed them, and renewed with the same names.
func TestCertificates(t *testing.T) {
	now := time.Now()
	_, pair, err := New("brokers", now, now.Add(24*time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	a, err := Read(pair)
	if err != nil {
		t.Fatal(err)
	}
	other, _, err := New("brokers", now, now.Add(24*time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	pool := func(a *Authority) *x509.CertPool {
		p := x509.NewCertPool()
		p.AppendCertsFromPEM(a.PEM)
		return p
	}
	server, err := a.Issue(Request{Name: "node-1", Hosts: []string{"kafka.example", "10.0.0.1"}, From: now, To: now.Add(48 * time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	first := parse(t, server)
	renewed, err := a.Renew(first, now, now.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []*x509.Certificate{first, parse(t, renewed)} {
		for host, right := range map[string]bool{"kafka.example": true, "10.0.0.1": true, "other.example": false} {
			if _, err := c.Verify(x509.VerifyOptions{Roots: pool(a), DNSName: host}); (err == nil) != right {
				t.Errorf("%s: %v", host, err)
			}
		}
	}
	if first.NotAfter.After(a.Ends()) {
		t.Error("it holds longer than its authority")
	}
	if _, err := first.Verify(x509.VerifyOptions{Roots: pool(other)}); err == nil {
		t.Error("another authority of the same name is taken for its own")
	}
	client, err := a.Issue(Request{Name: "bob", From: now, To: now.Add(time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parse(t, client).Verify(x509.VerifyOptions{Roots: pool(a)}); err == nil {
		t.Error("a client's certificate can be a server's")
	}
	if _, err := Read(client); err == nil {
		t.Error("a client's certificate can sign others")
	}
}

// TestAuthorityKeepsItsKey reads an authority from a file that holds both: what is handed out is the certificate alone.
func TestAuthorityKeepsItsKey(t *testing.T) {
	now := time.Now()
	a, pair, err := New("clients", now, now.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	file := slices.Concat(pair.Key, pair.Certificate)
	read, err := Read(Pair{Certificate: file, Key: file})
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(read.PEM, a.PEM) || !bytes.Equal(read.PEM, pair.Certificate) || bytes.Contains(read.PEM, []byte("PRIVATE")) {
		t.Errorf("clients are given %s", read.PEM)
	}
}
