package web

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"millrace/node"
	"millrace/node/host/machine"
)

func startServer(t *testing.T, c Config) *Server {
	t.Helper()
	c.Listen, c.Log = "127.0.0.1:0", slog.New(slog.DiscardHandler)
	s, err := Start(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func (s *Server) get(path, accept string) (int, string) {
	r, response := httptest.NewRequest("GET", path, nil), httptest.NewRecorder()
	r.Header.Set("Accept", accept)
	s.addresses[onMain].server.Handler.ServeHTTP(response, r)
	return response.Code, response.Body.String()
}

// TestWebIndex checks that the index lists exactly the routes that are served.
func TestWebIndex(t *testing.T) {
	s := startServer(t, Config{Profiles: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})})
	_, index := s.get("/", "")
	for _, path := range []string{"/metrics", "/readyz", "/healthz", "/debug/pprof/"} {
		if code, _ := s.get(path, ""); code == http.StatusNotFound || !strings.Contains(index, path) {
			t.Errorf("%s: got status %d and the index\n%s", path, code, index)
		}
	}
	if code, _ := s.get("/nothing", ""); code != http.StatusNotFound {
		t.Errorf("/nothing: got status %d, want 404", code)
	}
	if _, page := startServer(t, Config{}).get("/", "text/html,*/*"); !strings.Contains(page, `<a href="/metrics">`) || strings.Contains(page, "pprof") {
		t.Errorf("got\n%swant links, without profiles", page)
	}
}

func checkScrapeByPartition(t *testing.T, b *node.Broker, get func(path string) (int, string)) {
	t.Helper()
	if err := b.CreateTopic("t", 1, 1, nil); err != nil {
		t.Fatal(err)
	}
	const series = `millrace_partition_replicas{partition="0",topic="t"} 1`
	for query, want := range map[string]struct {
		code  int
		shown bool
	}{
		"": {200, false}, "?partitions=false": {200, false}, "?partitions=true": {200, true},
		"?partitions": {400, false}, "?partitions=yes": {400, false}, "?partitions=true&partitions=false": {400, false},
	} {
		code, text := get("/metrics" + query)
		if shown := strings.Contains(text, series); code != want.code || shown != want.shown {
			t.Errorf("/metrics%s: got status %d and series by partition: %t; want %+v", query, code, shown, want)
		}
	}
}

// TestScrape follows the endpoints through a broker's startup and shutdown.
func TestScrape(t *testing.T) {
	h, wait, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer wait()
	b, err := node.Start(h, node.Config{Listen: "127.0.0.1:0", WALFileBytes: 1 << 20, WALFirstBytes: 1 << 20, WALMaxBytes: 16 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	s := startServer(t, Config{})
	get := func(path string) (int, string) { return s.get(path, "") }
	if code, text := get("/metrics"); code != 200 || !strings.Contains(text, "\nmillrace_up 0\n") {
		t.Errorf("metrics while the broker starts: %d, %.300s", code, text)
	}
	if code, text := get("/readyz"); code != 503 || !strings.Contains(text, "NO  started") {
		t.Errorf("ready while it starts: %d, %s", code, text)
	}
	if code, _ := get("/healthz"); code != 200 {
		t.Errorf("health while it starts: %d", code)
	}
	s.Attach(b)
	if code, text := get("/readyz"); code != 200 || !strings.Contains(text, "ok  caught up: 1 of 1 shards in sync") {
		t.Errorf("ready: %d, %s", code, text)
	}
	_, text := get("/metrics")
	for _, line := range []string{"millrace_up 1", `millrace_shards{state="leading"} 1`, `millrace_wal_write_seconds_bucket{le="1.6384e-05"} `,
		`millrace_wal_write_seconds_bucket{le="34.359738368"} `, "millrace_space_for_produces 1", `node="1"`} {
		if !strings.Contains(text, line) {
			t.Errorf("no %q in the metrics", line)
		}
	}
	checkScrapeByPartition(t, b, get)
	s.Stopping()
	var answer struct {
		Ready      bool
		Conditions []node.Condition
	}
	if code, text := get("/readyz?json"); code != 503 || json.Unmarshal([]byte(text), &answer) != nil || answer.Ready || len(answer.Conditions) < 8 {
		t.Errorf("ready when it was told to stop: %d, %s", code, text)
	}
}

// TestCloseAtConnectionLimit closes a server whose Accept is waiting for a free slot.
func TestCloseAtConnectionLimit(t *testing.T) {
	busy := make(chan struct{})
	s := startServer(t, Config{Files: 300, Profiles: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		busy <- struct{}{}
		<-r.Context().Done()
	})})
	for i := range baseConnections + 1 {
		c, err := net.Dial("tcp", s.addresses[onMain].listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if i < baseConnections {
			fmt.Fprint(c, "GET /debug/pprof/ HTTP/1.1\r\nHost: test\r\n\r\n")
			<-busy
		}
	}
	s.addresses[onMain].listener.Close()
	s.accepting.Wait()
}
