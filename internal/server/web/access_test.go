package web_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"millrace/internal/server/web"
	"millrace/internal/server/web/webtest"
)

func TestChecksBeforeTheHandler(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Admin().At(serveSample(t, nil, 0, web.Config{}).URL()).Get("/sample/who/x").Want(503, "sample: the broker has not started")
	k := c.Admin().At(serveSample(t, c, 0, web.Config{Hosts: []string{"*.example.com"}, Origins: []string{"https://app.example"}}).URL())
	for escaped, plain := range map[string]string{"a%2F%2Fb": "a//b", "%2F": "/", "..": "..", "x/": "x"} {
		k.Get("/sample/who/"+escaped).Want(200, "<"+plain+">")
	}
	k.Get("/sample/nothing").Want(404, "sample:")
	k.Get("/sample/echo").Want(405, "sample:")
	k.Get("/", "Accept", "application/json").Want(200, "{}")
	k.Get("/sample/who/x", "Host", "other.example").Want(403, "--http-host other.example")
	k.Get("/sample/who/x", "Host", "kafka.example.com:80").Want(200)
	k.Get("/metrics", "Host", "other.example").Want(200, `millrace_http_requests_total{api="sample",code="404",route="other"} 1`)
	k.Get("/sample/who/x", "X-Forwarded-For", "192.0.2.1").Want(403, "--http-apis=on")
	k.Do("POST", "/sample/echo", "x", "Origin", "https://other.example").Want(403, "--http-origin")
	k.Do("POST", "/sample/echo", "x", "Origin", "https://app.example").Want(200)
	k.Do("OPTIONS", "/sample/echo", "", "Origin", "https://app.example", "Access-Control-Request-Method", "POST").Want(204)
	k.Do("POST", "/sample/echo", strings.Repeat("x", 1<<20)).Want(200, "1048576 bytes")
	k.Do("POST", "/sample/login", strings.Repeat("x", 40<<10)).Want(413)
}

func TestStreamsAreLimitedAndEnd(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	s := serveSample(t, c, 0, web.Config{Files: 300})
	wantEnd := func(stream *http.Response, want string) {
		t.Helper()
		if got, err := io.ReadAll(stream.Body); !strings.Contains(string(got), want) {
			t.Errorf("the stream ended with %q (%v), want %q", got, err, want)
		}
	}
	alice, admin := c.User("alice").At(s.URL()), c.Admin().At(s.URL())
	for range 8 {
		alice.Open("GET", "/sample/stream", nil)
	}
	alice.Get("/sample/stream").Want(429, "8 streams per user")

	body, more := io.Pipe()
	defer more.Close()
	download, upload := admin.Open("GET", "/sample/stream", nil), admin.Open("POST", "/sample/upload", body)
	s.Drain()
	wantEnd(download, "stopping")
	wantEnd(upload, "stopping")
	admin.Get("/sample/who/x").Want(503, "stopping")
	admin.Get("/healthz").Want(200)
}
