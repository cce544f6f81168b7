package main

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/auth/authority"
	"millrace/node/config"
)

func TestSecureRenewAddsHosts(t *testing.T) {
	dir := madeSecure(t, "--nodes", "1@a.example")
	ca, _, err := authority.New("another", time.Now(), time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	onlyCommonName, err := ca.Issue(authority.Request{Name: "node-1", From: time.Now(), To: time.Now().Add(time.Minute)})
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "node-1", "peer.pem"), slices.Concat(onlyCommonName.Key, onlyCommonName.Certificate), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if r := millrace("", "secure", "renew", "--dir", dir, "--hosts", "b.example,10.0.0.1"); r.code != cli.ExitOK {
			t.Fatalf("got %+v, want success", r)
		}
	}
	for name, want := range map[string][]string{"server.pem": {"a.example", "b.example", "10.0.0.1"}, "peer.pem": {"node-1"}} {
		file := filepath.Join(dir, "node-1", name)
		pair, err := tls.LoadX509KeyPair(file, file)
		if err != nil {
			t.Fatal(err)
		}
		got := pair.Leaf.DNSNames
		for _, ip := range pair.Leaf.IPAddresses {
			got = append(got, ip.String())
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has the names %v, want %v", name, got, want)
		}
	}
	for _, bad := range []string{"b.example:9092", "a b", "b,"} {
		millrace("", "secure", "renew", "--dir", dir, "--hosts", bad).wantError(t, cli.ExitUsage, "not a host name")
	}
	millrace("", "secure", "init", "--dir", dir+"2", "--nodes", "1@a,2@b,3@c", "--peers", "1@a:1,2@b:1,4@c:1").wantError(t, cli.ExitUsage, "--peers", "node 3")
}

// TestRotateCAOrder refuses steps out of order, repeats steps, and adds a node in the middle of a rotation.
func TestRotateCAOrder(t *testing.T) {
	dir := madeSecure(t)
	step := func(args ...string) result {
		return millrace("", append([]string{"secure", "rotate-ca"}, append(args, "--dir", dir)...)...)
	}
	want := func(r result, brokers, clients int) {
		t.Helper()
		if r.code != cli.ExitOK {
			t.Fatalf("got %+v, want success", r)
		}
		for pattern, n := range map[string]int{"node-*/brokers.pem": brokers, "clients/authority.pem": clients, "clients/*.java.properties": clients, "clients/*.txt": clients} {
			files, _ := filepath.Glob(filepath.Join(dir, pattern))
			for _, file := range files {
				text, err := os.ReadFile(file)
				if got := strings.Count(string(text), "BEGIN CERTIFICATE"); err != nil || got != n || strings.Contains(string(text), "PRIVATE") {
					t.Errorf("%s has %d certificates (%v), want %d and no key", file, got, err, n)
				}
			}
		}
	}
	step("switch").wantError(t, cli.ExitRefused, "rotate-ca start")
	step("finish").wantError(t, cli.ExitRefused, "rotate-ca start")
	step("start", "--only", "both").wantError(t, cli.ExitUsage, "brokers or clients")
	want(step("start", "--only", "brokers"), 2, 1)
	step("switch").wantError(t, cli.ExitRefused, "the CA for clients")
	want(step("start"), 2, 2)
	step("finish").wantError(t, cli.ExitRefused, "rotate-ca switch")
	want(millrace("", "secure", "add", "2@b.example", "--dir", dir), 2, 2)
	peer := filepath.Join(dir, "node-2", "peer.pem")
	old, err := os.ReadFile(peer)
	if err != nil {
		t.Fatal(err)
	}
	want(step("switch"), 2, 2)
	step("start").wantError(t, cli.ExitRefused, "rotate-ca finish")
	if err := os.WriteFile(peer, old, 0o600); err != nil {
		t.Fatal(err)
	}
	step("finish").wantError(t, cli.ExitRefused, "peer.pem is not from the new CA")
	want(step("switch"), 2, 2)

	// Java reads only the last of several certificates that share a line.
	text, err := os.ReadFile(filepath.Join(dir, "clients", "admin.java.properties"))
	if err != nil {
		t.Fatal(err)
	}
	p, err := config.ParseProperties(text)
	if got := p["ssl.truststore.certificates"]; err != nil || strings.Count(got, "\n") != 1 {
		t.Errorf("got %q and %v, want a line for each certificate", got, err)
	}
	want(step("finish"), 1, 1)
}
