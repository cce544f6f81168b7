// Package web is a broker's HTTP server (decision 18). It serves two kinds of endpoints, with separate access control:
//
//   - For operators: /metrics, /healthz, /readyz, /stopz and /debug/pprof/ (routes.go). guard.go protects them with
//     millrace.http.login.file.
//   - For users of the cluster: the APIs, each an [endpoint.Group] in a package below this one. To add one, add a line to apis.go.
//
// The server starts before the broker and stops after it, so that probes and scrapes get a response while the broker recovers,
// waits for its peers, or shuts down. The APIs respond 503 during that time. They are built on the first request.
//
// # The path of an API request
//
//	listener.go   limits connections, and closes idle ones to make room
//	router.go     finds the route, without cleaning the path
//	front.go      runs the checks in order: broker started, client allowed (browser.go), capacity, authentication (auth.go)
//	exchange.go   bounds the time of reads and writes
//	body.go       bounds the body's size, and charges it to the request's memory (package memory)
//	user.go       is what the handler gets: authorization, auditing and Kafka clients (package bridge)
//	streams.go    ends long responses when credentials lapse or the server stops
//	relay.go      passes a request to another broker through its peer listener
//
// API requests never occupy all connections, so probes are always answered.
//
// Package millrace imports this package, so it must not import millrace. Nor must it import net/http/pprof, which would register
// the profiles on the http.DefaultServeMux of every program that embeds a broker.
package web
