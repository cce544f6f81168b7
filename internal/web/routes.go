package web

import (
	"fmt"
	"net/http"
	"strings"
	"text/tabwriter"
)

// route is one endpoint.
type route struct {
	// pattern is an http.ServeMux pattern with a method.
	pattern string
	handler http.Handler
	// summary describes the endpoint on the index page.
	summary string
	// public routes are served without authentication, and must check guard.authenticated before they reveal details.
	public bool
}

// routes lists all endpoints, in the order of the index page. A feature that serves HTTP adds its routes here.
func (s *Server) routes() []route {
	routes := []route{
		{pattern: "GET /metrics", handler: metricsHandler(s.broker.Load), summary: "Prometheus metrics"},
		{pattern: "GET /readyz", handler: http.HandlerFunc(s.readyz), summary: "readiness and its conditions; as JSON with ?json", public: true},
		{pattern: "GET /healthz", handler: http.HandlerFunc(s.healthz), summary: "liveness", public: true},
	}
	if s.profiles != nil {
		routes = append(routes, route{pattern: "GET /debug/pprof/", handler: s.profiles, summary: "Go runtime profiles"})
	}
	return routes
}

func (r route) path() string {
	_, path, _ := strings.Cut(r.pattern, " ")
	return path
}

// handler serves the routes and their index behind the guard.
func (s *Server) handler() http.Handler {
	routes, mux, public := s.routes(), http.NewServeMux(), map[string]bool{}
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { index(w, r, routes) })
	for _, r := range routes {
		mux.Handle(r.pattern, r.handler)
		public[r.path()] = r.public
	}
	return s.guard.protect(mux, public)
}

// index lists the routes: as links for browsers, and as plain text otherwise.
func index(w http.ResponseWriter, r *http.Request, routes []route) {
	line, head := "%s\t%s\n", "Millrace HTTP endpoints\n\n"
	if strings.Contains(r.Header.Get("Accept"), "text/html") {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		line, head = "<li><a href=\"%[1]s\">%[1]s</a>: %[2]s\n", "<!doctype html><title>millrace</title><p>Millrace HTTP endpoints\n<ul>\n"
	} else {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	}
	out := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprint(out, head)
	for _, route := range routes {
		fmt.Fprintf(out, line, route.path(), route.summary)
	}
	out.Flush()
}
