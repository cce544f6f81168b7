package web

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"millrace/internal/server/web/endpoint"
	"millrace/node"
)

// front serves the APIs of one address.
type front struct {
	s    *Server
	kind addressKind
	// relayed marks the front for requests from other brokers, which have checked the client.
	relayed bool
	routes  func() *router
}

func (s *Server) newFront(kind addressKind) *front {
	f := &front{s: s, kind: kind}
	f.routes = sync.OnceValue(func() *router {
		t, list := &router{}, s.apis()
		for i := range list {
			if kind == onMain || kind == list[i].also || (f.relayed && list[i].relayed) {
				t.add(&list[i].Group)
			}
		}
		return t
	})
	return f
}

func (f *front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !f.serve(w, r) {
		http.NotFound(w, r)
	}
}

// serve handles a request. On the main address it returns false, without a response, for a path that belongs to no API.
func (f *front) serve(w http.ResponseWriter, r *http.Request) bool {
	s, began := f.s, time.Now()
	m := f.routes().find(r)
	if m.group == nil && f.kind != onMain {
		m.group = f.routes().first
	}
	if m.group == nil {
		return false
	}
	x := &exchange{s: s, group: m.group, request: r}
	x.consumes = r.Method == http.MethodGet || (m.target != nil && m.target.Consumes)
	x.memory = s.bodies.Open(r.Context(), x.interrupt)
	x.response.ResponseWriter, x.response.memory = w, x.memory
	w.Header().Set("X-Content-Type-Options", "nosniff")
	active := s.usage.active.Add(1) // before the look at draining, so that Drain cannot miss the request
	defer func() {
		x.finish()
		s.usage.observe(m, x.response.status, time.Since(began))
		s.usage.active.Add(-1)
	}()
	if f.admit(x, int(active)) && ((m.target != nil && m.target.Anonymous) || f.authenticate(x)) {
		x.dispatch(m)
	}
	return true
}

// admit runs the checks that precede authentication. It responds itself unless it returns true.
func (f *front) admit(x *exchange, active int) bool {
	s, r, b := f.s, x.request, f.s.broker.Load()
	if !f.relayed && s.allowOrigin(x) {
		return false
	}
	switch {
	case b == nil:
		return x.unavailable("the broker has not started yet; /readyz on its --http address says why")
	case s.draining.Load():
		x.response.Header().Set("Connection", "close")
		return x.unavailable("the broker is stopping")
	case node.Disk(b).Withdrawn: // its ACLs and schemas may be stale
		return x.unavailable("the broker has a stalled disk or stale metadata; use another one")
	case active > s.limits.requests:
		return x.unavailable(fmt.Sprintf("the broker is serving its limit of %d HTTP requests", s.limits.requests))
	case f.relayed:
		return true
	}
	why := f.refusal(r)
	f.acceptForwardedHost(r)
	if why == "" && !x.response.cors {
		why = crossOrigin(r)
	}
	return why == "" || x.refuse(http.StatusForbidden, why)
}

// refusal returns why the address does not serve a client, whatever its credentials, or "".
func (f *front) refusal(r *http.Request) string {
	s, local := f.s, fromThisMachine(r)
	switch {
	case s.secured && !local && r.TLS == nil:
		return "this cluster requires authentication, and accepts credentials from other machines only over TLS: " +
			"set the broker config millrace.http.keystore.location, and use https"
	case !s.secured && f.kind == onMain && s.config.APIs != APIsOn && (!local || proxied(r)):
		return "this cluster has no authentication, so its --http address serves the APIs and the console only to its own machine: " +
			"start the broker with --http-apis=on to serve everyone who can reach it"
	case !f.knownHost(r, r.Host):
		name := hostName(r.Host)
		return fmt.Sprintf("the host name %q is not known to this broker, which protects against DNS rebinding: start the broker with --http-host %s", name, name)
	}
	return ""
}

// dispatch runs the handler of an authenticated request.
func (x *exchange) dispatch(m match) {
	r := x.request
	switch {
	case m.redirect != "":
		if r.URL.RawQuery != "" {
			m.redirect += "?" + r.URL.RawQuery
		}
		http.Redirect(&x.response, r, endpoint.PathPrefix(r)+m.redirect, http.StatusTemporaryRedirect)
	case m.target == nil && m.allowed != nil:
		allowed := strings.Join(m.allowed, ", ")
		x.response.Header().Set("Allow", allowed)
		x.refuse(http.StatusMethodNotAllowed, "HTTP 405 Method Not Allowed")
	case m.target == nil:
		x.refuse(http.StatusNotFound, "HTTP 404 Not Found")
	case m.target.Stream:
		x.runStream(m.target)
	default:
		if body, ok := x.readBody(m.target); ok {
			ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
			defer cancel()
			r = r.WithContext(ctx)
			r.Body = body
			x.run(m.target, r)
		}
	}
}

func (x *exchange) run(t *target, r *http.Request) {
	if t.Anonymous {
		t.Handler(&x.response, r, nil)
	} else {
		t.Handler(&x.response, r, x)
	}
}
