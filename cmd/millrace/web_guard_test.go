package main

import (
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	broker "millrace"
)

func TestWebGuard(t *testing.T) {
	logins := filepath.Join(t.TempDir(), "logins")
	if err := os.WriteFile(logins, []byte("# who may see metrics\nscraper:correct horse\n\nbob:battery:staple\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := setup{http: "127.0.0.1:0", httpAsked: true, config: broker.Options{Properties: map[string]string{
		"millrace.http.login.file": logins, "millrace.http.keystore.location": "../../node/host/keystore/testdata/server.pem"}}}
	w, err := listenHTTP(p, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	w.serve(p)
	defer w.close()
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	for _, c := range []struct {
		path, name, password string
		code                 int
		tells                string
	}{
		{"/healthz", "", "", 200, "ok"},
		{"/readyz", "", "", 503, "not ready; who logs in sees why"},
		{"/readyz?json", "scraper", "wrong horse", 503, "not ready; who logs in sees why"},
		{"/readyz", "scraper", "correct horse", 503, "started"},
		{"/metrics", "", "", 401, "log in"},
		{"/metrics", "scraper", "battery:staple", 401, "log in"},
		{"/", "bob", "battery:staple", 200, "/metrics"},
		{"/debug/pprof/", "", "", 401, "log in"},
	} {
		r, err := http.NewRequest("GET", w.scheme()+"://"+w.addr()+c.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		if c.name != "" {
			r.SetBasicAuth(c.name, c.password)
		}
		answer, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		if err != nil || answer.StatusCode != c.code || !strings.Contains(string(text), c.tells) {
			t.Errorf("%v: %d %s (%v)", c, answer.StatusCode, text, err)
		}
	}
}

// TestWebNeedsGuard has clients that must show a certificate, and an HTTP address for everybody.
func TestWebNeedsGuard(t *testing.T) {
	const asks = "SSL://127.0.0.1:9092"
	for _, c := range []struct {
		http, listeners string
		open, refused   bool
	}{
		{"0.0.0.0:0", asks, false, true}, {":0", asks, false, true}, {"0.0.0.0:0", asks, true, false},
		{"127.0.0.1:0", asks, false, false}, {"localhost:0", asks, false, false}, {"0.0.0.0:0", "PLAINTEXT://:9092", false, false},
	} {
		_, err := guardOf(setup{http: c.http, httpOpen: c.open, config: broker.Options{Properties: map[string]string{
			"listeners": c.listeners, "ssl.client.auth": "required"}}}, slog.New(slog.DiscardHandler))
		if (err != nil) != c.refused {
			t.Errorf("%v: %v", c, err)
		}
	}
}

// TestKeystoreIsNoAccessControl has HTTPS without a login file on an address for everybody.
func TestKeystoreIsNoAccessControl(t *testing.T) {
	p := setup{http: "0.0.0.0:0", profiles: true, config: broker.Options{Properties: map[string]string{"listeners": "SASL_SSL://127.0.0.1:9092",
		"millrace.http.keystore.location": "../../node/host/keystore/testdata/server.pem"}}}
	var log strings.Builder
	guard, err := guardOf(p, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil || !strings.Contains(log.String(), "no authentication") {
		t.Fatalf("error %v and log %q, want a warning", err, log.String())
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &web{guard: *guard, listener: l}
	w.serve(p)
	defer w.close()
	got := httptest.NewRecorder()
	if w.server.Handler.ServeHTTP(got, httptest.NewRequest("GET", "/debug/pprof/", nil)); got.Code != http.StatusNotFound {
		t.Errorf("pprof responds with %d, want 404", got.Code)
	}
	p.config.Properties["millrace.security"] = "strict"
	if _, err := guardOf(p, slog.New(slog.DiscardHandler)); err == nil {
		t.Error("strict mode accepts it")
	}
}
