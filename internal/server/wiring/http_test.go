package wiring_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"millrace"
	"millrace/net/ports"
)

// get returns status 0 if the request fails.
func get(url string) (status int, body string) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	r, err := client.Get(url)
	if err != nil {
		return 0, err.Error()
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body)
	return r.StatusCode, string(text)
}

func wantResponse(t *testing.T, url string, status int, text string) {
	t.Helper()
	if got, body := get(url); got != status || !strings.Contains(body, text) {
		t.Errorf("%s: got %d %.300q, want %d and %q", url, got, body, status, text)
	}
}

func TestHTTPFollowsTheBroker(t *testing.T) {
	b, err := millrace.Start(t.Context(), millrace.Options{HTTP: millrace.HTTP{Listen: "127.0.0.1:0"}})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	wantResponse(t, b.HTTPURL()+"/healthz", 200, "ok")
	wantResponse(t, b.HTTPURL()+"/readyz?json", 200, `"ready":true`)
	wantResponse(t, b.HTTPURL()+"/metrics", 200, "\nmillrace_up 1\n")
	wantResponse(t, b.HTTPURL()+"/debug/pprof/", 404, "")
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	wantResponse(t, b.HTTPURL()+"/healthz", 0, "")
}

func TestHTTPIsOffByDefault(t *testing.T) {
	b, err := millrace.Start(t.Context(), millrace.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	if url := b.HTTPURL(); url != "" {
		t.Errorf("got the URL %q, want none", url)
	}
	if _, pattern := http.DefaultServeMux.Handler(httptest.NewRequest("GET", "/debug/pprof/", nil)); pattern != "" {
		t.Errorf("importing the package registered %q on the default mux", pattern)
	}
}

// TestHTTPWhileStarting starts one broker of three, which waits for the others until it is cancelled.
func TestHTTPWhileStarting(t *testing.T) {
	at := ports.For(t, 4)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	started := make(chan error, 1)
	go func() {
		_, err := millrace.Start(ctx, millrace.Options{HTTP: millrace.HTTP{Listen: at[3]},
			Peers: []millrace.Peer{{Node: 1, Addr: at[0]}, {Node: 2, Addr: at[1]}, {Node: 3, Addr: at[2]}}})
		started <- err
	}()
	url := "http://" + at[3]
	for status := 0; status != 200; status, _ = get(url + "/healthz") {
		select {
		case err := <-started:
			t.Fatalf("Start returned %v, want it to wait for its peers", err)
		case <-time.After(10 * time.Millisecond):
		}
	}
	wantResponse(t, url+"/readyz", 503, at[1]+" (node 2: ")
	wantResponse(t, url+"/metrics", 200, "\nmillrace_up 0\n")
	cancel()
	if err := <-started; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want a cancelled start", err)
	}
	wantResponse(t, url+"/healthz", 0, "")
}

func TestHTTPAddressInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	o := millrace.Options{HTTP: millrace.HTTP{Listen: l.Addr().String()}}
	if _, err := millrace.Start(t.Context(), o); err == nil || !strings.Contains(err.Error(), o.HTTP.Listen) {
		t.Errorf("got %v, want an error with the address", err)
	}
	o.HTTP.Optional = true
	b, err := millrace.Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	if url := b.HTTPURL(); url != "" {
		t.Errorf("got the URL %q, want none", url)
	}
}

func TestHTTPRejectsBadCredentialsFile(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	_, err := millrace.Start(t.Context(), millrace.Options{Dir: dir, HTTP: millrace.HTTP{Listen: "127.0.0.1:0"},
		Properties: map[string]string{"millrace.http.login.file": filepath.Join(t.TempDir(), "missing")}})
	if !errors.Is(err, millrace.ErrConfig) {
		t.Errorf("got %v, want ErrConfig", err)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the rejected start created its data directory")
	}
}
