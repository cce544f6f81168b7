package web_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"millrace/internal/server/web"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/webtest"
)

// TestProbesSurviveEveryLimit fills the streams, then the requests, then the connections, of which 300 files allow 32, 48 and 64.
func TestProbesSurviveEveryLimit(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	s := serveSample(t, c, 0, web.Config{Files: 300})
	k := c.Admin().At(s.URL())
	for range 32 {
		k.Open("GET", "/sample/stream", nil)
	}
	k.Get("/sample/stream").Want(429, "limit of 32 streams")
	k.Get("/sample/who/x").Want(200)

	connect := func(n int, send string) {
		for range n {
			conn, err := net.Dial("tcp", strings.TrimPrefix(s.URL(), "http://"))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { conn.Close() })
			fmt.Fprint(conn, send)
		}
	}
	connect(16, "POST /sample/echo HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n")
	webtest.Eventually(t, "48 requests", func() bool { return s.ActiveRequests() == 48 })
	k.Get("/sample/who/x", "Connection", "close").Want(503, "limit of 48 HTTP requests")
	connect(32, "")
	k.Get("/healthz").Want(200)
	k.Get("/metrics").Want(200, "millrace_up 1")
}

// pausedBody is the body of a client that sends 64 KiB and then nothing, until the channel is closed.
func pausedBody(gone <-chan struct{}) io.Reader {
	return io.MultiReader(strings.NewReader(strings.Repeat("x", 64<<10)), pause(gone))
}

type pause <-chan struct{}

func (p pause) Read([]byte) (int, error) {
	<-p
	return 0, io.ErrUnexpectedEOF
}

func upload(ctx context.Context, path string, body io.Reader, length int64) *http.Request {
	r := httptest.NewRequestWithContext(ctx, "POST", "http://localhost"+path, body)
	r.ContentLength = length
	return overLoopback.carry(r)
}

func unboundSample(t *testing.T) (*web.Server, http.Handler) {
	config := web.Config{Listen: "127.0.0.1:9644", More: []func(endpoint.Server) endpoint.Group{newSample}}
	s, h, _ := web.Unbound(t, config, webtest.Start(t, webtest.Options{}).Brokers[0].Node())
	return s, h
}

func TestBodiesShareAMemoryBudget(t *testing.T) {
	s, h := unboundSample(t)
	echo := func(ctx context.Context, size int) *http.Request {
		return upload(ctx, "/sample/echo", strings.NewReader(strings.Repeat("x", size)), int64(size))
	}
	var requests sync.WaitGroup
	gone := make(chan struct{})
	for _, length := range []int64{10 << 20, 10 << 20, 10 << 20, 10 << 20, 10 << 20, 4 << 20, -1} { // an unknown length counts as 10 MiB
		requests.Go(func() {
			wantResponse(t, h, upload(t.Context(), "/sample/echo", pausedBody(gone), length), 400, "unexpected EOF")
		})
	}
	webtest.Eventually(t, "the budget to be used up", func() bool {
		used, _ := s.BodyBytes()
		return used == 64<<20
	})
	wantResponse(t, h, echo(t.Context(), 32<<10), 200, "32768 bytes")
	wantResponse(t, h, upload(t.Context(), "/sample/echo", pausedBody(gone), 10<<20+1), 413, "10485760 bytes")
	requests.Go(func() { wantResponse(t, h, echo(t.Context(), 64<<10), 200, "65536 bytes") })
	webtest.Eventually(t, "a request to wait", func() bool {
		_, awaited := s.BodyBytes()
		return awaited
	})
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	if header := wantResponse(t, h, echo(impatient, 64<<10), 503, "64 MiB"); header.Get("Retry-After") == "" {
		t.Errorf("got the headers %v, want Retry-After", header)
	}
	close(gone)
	requests.Wait()
	if used, _ := s.BodyBytes(); used != 0 {
		t.Errorf("after all requests: got %d bytes in use, want 0", used)
	}
}

// deadlineRecorder remembers whether a read was allowed to take forever.
type deadlineRecorder struct {
	*httptest.ResponseRecorder
	unlimited bool
}

func (d *deadlineRecorder) SetReadDeadline(at time.Time) error {
	d.unlimited = d.unlimited || at.IsZero()
	return nil
}

// TestStalledUploadCannotKeepMemory covers streams of a known length: seven that hang would block all large bodies for good.
func TestStalledUploadCannotKeepMemory(t *testing.T) {
	_, h := unboundSample(t)
	for length, mayPause := range map[int64]bool{-1: true, 10 << 20: false} {
		w := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}
		h.ServeHTTP(w, upload(t.Context(), "/sample/upload", strings.NewReader("x\n"), length))
		if w.Code != 200 || w.unlimited != mayPause {
			t.Errorf("a length of %d: got status %d and reads without a deadline: %t; want 200 and %t", length, w.Code, w.unlimited, mayPause)
		}
	}
}
