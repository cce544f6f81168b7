package web_test

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"millrace/internal/server/web"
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
