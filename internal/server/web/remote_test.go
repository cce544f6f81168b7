package web_test

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"millrace/internal/server/web"
	"millrace/internal/server/web/webtest"
)

// connection is the two ends of a connection that exists only in a request's fields.
type connection struct{ remote, local string }

var (
	overLoopback = connection{"127.0.0.1:50000", "127.0.0.1:9644"}
	overNetwork  = connection{"192.0.2.1:50000", "192.0.2.2:9644"}
	overMesh     = connection{"127.0.0.6:50000", "192.0.2.2:9644"}
)

func (c connection) carry(r *http.Request) *http.Request {
	r.RemoteAddr = c.remote
	return r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.local))))
}

func wantResponse(t *testing.T, h http.Handler, r *http.Request, status int, text string) http.Header {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		t.Errorf("%s %s from %s: got %d %.300s, want %d with %q", r.Method, r.URL, r.RemoteAddr, w.Code, w.Body, status, text)
	}
	return w.Header()
}

func TestOpenClusterServesOtherMachinesOnlyIfTold(t *testing.T) {
	b := webtest.Start(t, webtest.Options{}).Brokers[0].Node()
	get := func(over connection, path string) *http.Request {
		return over.carry(httptest.NewRequest("GET", "http://localhost"+path, nil))
	}
	_, auto, registry := web.Unbound(t, web.Config{Listen: "0.0.0.0:9644", Registry: "0.0.0.0:8081"}, b)
	_, on, _ := web.Unbound(t, web.Config{Listen: "0.0.0.0:9644", APIs: web.APIsOn}, b)
	_, off, _ := web.Unbound(t, web.Config{Listen: "0.0.0.0:9644", APIs: web.APIsOff}, b)
	for _, path := range []string{"/subjects", "/topics", "/v3/clusters", "/ui/topics"} {
		wantResponse(t, auto, get(overLoopback, path), 200, "")
		wantResponse(t, auto, get(overNetwork, path), 403, "--http-apis=on")
		wantResponse(t, auto, get(overMesh, path), 403, "--http-apis=on")
		wantResponse(t, on, get(overNetwork, path), 200, "")
		wantResponse(t, off, get(overLoopback, path), 404, "")
	}
	wantResponse(t, auto, get(overNetwork, "/metrics"), 200, "millrace_up 1")
	wantResponse(t, registry, get(overNetwork, "/subjects"), 200, "[]")
	wantResponse(t, registry, get(overNetwork, "/topics"), 404, "")
}

func TestServiceNamesAreKnownBeyondLoopback(t *testing.T) {
	b := webtest.Start(t, webtest.Options{}).Brokers[0].Node()
	_, local, wide := web.Unbound(t, web.Config{Listen: "127.0.0.1:9644", Registry: "0.0.0.0:8081"}, b)
	for name, want := range map[string]struct{ local, wide int }{
		"localhost:1": {200, 200}, "LOCALHOST.": {200, 200}, "192.0.2.2": {200, 200}, "[2001:db8::1]:8081": {200, 200},
		"schema-registry:8081": {403, 200}, "log.streams.svc": {403, 200}, "log.streams.svc.cluster.local.:8081": {403, 200}, "host.docker.internal": {403, 200},
		"kafka.example": {403, 403}, "log.svc.example": {403, 403}, "localhost.example": {403, 403}, "127.0.0.1.example": {403, 403},
	} {
		r := overLoopback.carry(httptest.NewRequest("GET", "http://"+name+"/schemas/types", nil))
		wantResponse(t, local, r, want.local, "")
		wantResponse(t, wide, r, want.wide, "")
	}
}

func TestCredentialsFromOtherMachinesNeedTLS(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	_, main, registry := web.Unbound(t, web.Config{Listen: "0.0.0.0:9644", Registry: "0.0.0.0:8081", APIs: web.APIsOn}, c.Brokers[0].Node())
	for _, h := range []http.Handler{main, registry} {
		for _, over := range []connection{overNetwork, overMesh} {
			r := over.carry(httptest.NewRequest("GET", "http://kafka.example/subjects", nil))
			r.Header.Set("X-Forwarded-Proto", "https")
			if got := wantResponse(t, h, r, 403, "only over TLS").Get("WWW-Authenticate"); got != "" {
				t.Errorf("got the challenge %q, want none: the client would send its password in clear", got)
			}
			r.SetBasicAuth(webtest.Admin, webtest.Password(webtest.Admin))
			wantResponse(t, h, r, 403, "only over TLS")
			r.TLS = &tls.ConnectionState{ServerName: "kafka.example"}
			wantResponse(t, h, r, 200, "[]")
			r.SetBasicAuth(webtest.Admin, "wrong")
			wantResponse(t, h, r, 401, "authentication failed")
		}
	}
	if l := c.AwaitAudit("authentication-failed", "User:ANONYMOUS", ""); l.Host != "192.0.2.1" && l.Host != "127.0.0.6" {
		t.Errorf("got the audit line %+v, want the HTTP client's address", l)
	}

	logIn := func(scheme string) *http.Request {
		r := httptest.NewRequest("POST", scheme+"://localhost/ui/login", strings.NewReader("user=admin&password="+webtest.Password(webtest.Admin)))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		return overNetwork.carry(r)
	}
	wantResponse(t, main, logIn("http"), 403, "only over TLS")
	if cookie := wantResponse(t, main, logIn("https"), 303, "").Get("Set-Cookie"); !strings.HasSuffix(cookie, "HttpOnly; Secure; SameSite=Strict") {
		t.Errorf("got the cookie %q, want HttpOnly, Secure and SameSite=Strict", cookie)
	}
}
