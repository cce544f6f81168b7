//go:build linux

package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"os"
	"strings"
	"testing"
)

// TestConnect counts connections to a server that has the certificate of a comparison.
func TestConnect(t *testing.T) {
	c, err := makeCertificates(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	pem, err := os.ReadFile(c.keystore)
	if err != nil {
		t.Fatal(err)
	}
	own, err := tls.X509KeyPair(pem, pem)
	if err != nil {
		t.Fatal(err)
	}
	server, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{own}})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	go func() {
		for {
			conn, err := server.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				if _, err := io.ReadFull(conn, make([]byte, 14)); err == nil {
					io.WriteString(conn, "\x00\x00\x00\x06answer")
				}
				io.Copy(io.Discard, conn)
			}()
		}
	}()
	l := load{kind: "connect", brokers: []string{server.Addr().String()}, clients: 2}
	if _, err := l.run(context.Background()); err == nil {
		t.Error("connections without TLS are counted")
	}
	l.tls = c.trust
	r, err := l.run(context.Background())
	if err != nil || r.Records < 2 || r.ConnectionsPerSecond <= 0 || r.ResumedPercent != 0 {
		t.Errorf("%+v, %v", r, err)
	}
	config := c.trust.Clone()
	config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	for _, want := range []bool{false, true} {
		if again, err := connectOnce(context.Background(), l.brokers[0], config); again != want || err != nil {
			t.Errorf("the session goes on: %v, %v; want %v", again, err, want)
		}
	}
}

// TestTableOverTLS prints a comparison in which one load costs more than half.
func TestTableOverTLS(t *testing.T) {
	one := func(name string, produce, consume float64) *side {
		return &side{name: name, results: map[string][]result{
			"p1k": {{Kind: "produce", CPUSecPerGB: produce}},
			"c1k": {{Kind: "consume", CPUSecPerGB: consume}},
			"new": {{Kind: "connect", ConnectionsPerSecond: 100 * produce}},
		}}
	}
	p := &pair{sides: [2]*side{one("kafka", 4, 2), one("millrace", 2, 1.5)}, tls: &certificates{}, rounds: 1, nodes: 1}
	if err := p.choose(""); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	p.print(&out)
	for _, want := range []string{
		"one node, TLS",
		"| new connections, TLS | connections/s | 400.00 | 200.00 | 0.50 |",
		"\nmet:     p1k: broker CPU 2.00 s/GB, at most half of kafka's 4.00 (ratio 0.50)",
		"\nNOT met: c1k: broker CPU 1.50 s/GB, at most half of kafka's 2.00 (ratio 0.75)",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no line %q in\n%s", want, out.String())
		}
	}
}

func TestLoadsOfDefaultClientsAreChosenByName(t *testing.T) {
	for names, want := range map[string]int{"defaults": len(defaultLoads), "java12,fleet": 2, "": len(encrypted), "jvaa": 0} {
		p := &pair{tls: &certificates{}, nodes: 3}
		if err := p.choose(names); len(p.loads) != want || (err != nil) != (want == 0) {
			t.Errorf("--loads %q: got %d loads and error %v, want %d", names, len(p.loads), err, want)
		}
	}
}
