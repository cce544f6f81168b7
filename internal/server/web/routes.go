package web

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"text/tabwriter"

	"millrace/internal/server/web/endpoint"
)

// route is an endpoint for operators: metrics, probes and profiles.
type route struct {
	// pattern is an http.ServeMux pattern with a method.
	pattern string
	handler http.Handler
	// summary describes the endpoint on the index page.
	summary string
	// public routes are served without authentication, and must check guard.authenticated before they reveal details.
	public bool
}

// routes lists the endpoints for operators, in the order of the index page.
func (s *Server) routes() []route {
	routes := []route{
		{pattern: "GET /metrics", handler: s.metricsHandler(), summary: "Prometheus metrics; also by partition with ?partitions=true"},
		{pattern: "GET /readyz", handler: http.HandlerFunc(s.readyz), summary: "readiness and its conditions; as JSON with ?json", public: true},
		{pattern: "GET /stopz", handler: http.HandlerFunc(s.stopz), summary: "whether this broker can stop without downtime", public: true},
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

// mainHandler serves the main address: the endpoints for operators, and the APIs unless they are switched off.
func (s *Server) mainHandler(apis *front) http.Handler {
	operators := s.operatorHandler()
	if s.config.APIs == APIsOff {
		return operators
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path, accept := r.URL.Path, r.Header.Get("Accept"); {
		case path == "/metrics" || path == "/readyz" || path == "/healthz" || path == "/stopz" || strings.HasPrefix(path, "/debug/"):
		case path == "/" && r.Method == http.MethodGet && strings.Contains(accept, "text/html"):
			if s.offersConsole(apis, r) {
				w.Header().Set("Vary", "Accept")
				http.Redirect(w, r, endpoint.PathPrefix(r)+endpoint.ConsolePath, http.StatusFound)
				return
			}
		case path == "/" && r.Method != http.MethodPost && !strings.Contains(accept, "json"):
		default:
			if apis.serve(w, r) {
				return
			}
		}
		operators.ServeHTTP(w, r)
	})
}

// offersConsole reports whether there is a console that would accept the client.
func (s *Server) offersConsole(f *front, r *http.Request) bool {
	b := s.broker.Load()
	return b != nil && f.routes().owners["ui"] != nil && f.refusal(r) == ""
}

// operatorHandler serves the routes and their index behind the guard.
func (s *Server) operatorHandler() http.Handler {
	routes, mux, public := s.routes(), http.NewServeMux(), map[string]bool{}
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { index(w, r, slices.Concat(routes, s.indexEntries())) })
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
		fmt.Fprintf(out, line, endpoint.PathPrefix(r)+route.path(), route.summary)
	}
	out.Flush()
}
