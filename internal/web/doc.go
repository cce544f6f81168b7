// Package web is a broker's HTTP server: /metrics, /healthz, /readyz, and optionally /debug/pprof/.
//
// The server starts before the broker and stops after it, so that probes and scrapes get a response while the broker recovers,
// waits for its peers, or shuts down. Handlers must therefore expect a nil broker.
//
// To add an endpoint, add a line to the table in routes.go. The table also feeds the index page, and decides which endpoints
// are served without authentication. guard.go holds TLS and basic authentication, which the millrace.http.* broker configs set.
//
// Package millrace imports this package, so it must not import millrace. Nor must it import net/http/pprof, which would register
// the profiles on the http.DefaultServeMux of every program that embeds a broker.
package web
