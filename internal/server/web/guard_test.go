package web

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
)

func TestWebGuard(t *testing.T) {
	logins := filepath.Join(t.TempDir(), "logins")
	if err := os.WriteFile(logins, []byte("# who may see metrics\nscraper:correct horse\n\nbob:battery:staple\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := Start(Config{Listen: "127.0.0.1:0", Log: slog.New(slog.DiscardHandler), Properties: map[string]string{
		"millrace.http.login.file": logins, "millrace.http.keystore.location": "../../../node/host/keystore/testdata/server.pem"}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	for _, c := range []struct {
		path, name, password string
		code                 int
		tells                string
	}{
		{"/healthz", "", "", 200, "ok"},
		{"/readyz", "", "", 503, "not ready; authenticate for details"},
		{"/readyz?json", "scraper", "wrong horse", 503, "not ready; authenticate for details"},
		{"/readyz", "scraper", "correct horse", 503, "started"},
		{"/metrics", "", "", 401, "authenticate"},
		{"/metrics", "scraper", "battery:staple", 401, "authenticate"},
		{"/metrics?partitions=true", "", "", 401, "authenticate"},
		{"/metrics?partitions=true", "scraper", "correct horse", 200, "millrace_up 0"},
		{"/", "bob", "battery:staple", 200, "/metrics"},
		{"/debug/pprof/", "", "", 401, "authenticate"},
	} {
		r, err := http.NewRequest("GET", s.URL()+c.path, nil)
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
		_, err := newGuard(Config{Listen: c.http, Open: c.open, Log: slog.New(slog.DiscardHandler), Properties: map[string]string{
			"listeners": c.listeners, "ssl.client.auth": "required"}})
		if (err != nil) != c.refused {
			t.Errorf("%v: %v", c, err)
		}
	}
}

// TestKeystoreIsNoAccessControl has HTTPS without a login file on an address for everybody.
func TestKeystoreIsNoAccessControl(t *testing.T) {
	var log strings.Builder
	c := Config{Listen: "0.0.0.0:0", Profiles: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), Log: slog.New(slog.NewTextHandler(&log, nil)),
		Properties: map[string]string{"listeners": "SASL_SSL://127.0.0.1:9092", "millrace.http.keystore.location": "../../../node/host/keystore/testdata/server.pem"}}
	g, err := newGuard(c)
	if err != nil || !strings.Contains(log.String(), "no authentication") {
		t.Fatalf("error %v and log %q, want a warning", err, log.String())
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := newServer(g, c)
	s.listen(onMain, l)
	defer s.Close()
	got := httptest.NewRecorder()
	s.addresses[onMain].server.Handler.ServeHTTP(got, httptest.NewRequest("GET", "/debug/pprof/", nil))
	if got.Code != http.StatusNotFound {
		t.Errorf("pprof responds with %d, want 404", got.Code)
	}
	c.Properties["millrace.security"] = "strict"
	if _, err := newGuard(c); err == nil {
		t.Error("strict mode accepts it")
	}
}
