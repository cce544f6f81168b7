package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"
	"sync/atomic"
	"text/tabwriter"
	"time"

	"millrace/node"
)

// web is the HTTP side of a broker: metrics, health, profiles. It answers from the moment the process runs, while the
// broker is still starting. A nil web serves nothing.
type web struct {
	guard    webGuard
	listener net.Listener
	server   *http.Server
	setup    setup
	broker   atomic.Pointer[node.Broker] // nil while it starts
	stopping atomic.Bool
}

// What the HTTP side takes from who is not in a hurry. It is for a scraper, a probe and a person.
const (
	webConnections = 64
	webPatience    = 5 * time.Second
	webIdle        = time.Minute
)

// listenHTTP opens the HTTP listener. That the default port is taken, say by another broker of this machine, is no
// reason not to start; an address that was asked for is.
func listenHTTP(p setup, log *slog.Logger) (*web, error) {
	addr, asked := p.http, p.httpAsked
	if addr == "" {
		return nil, nil
	}
	guard, err := guardOf(p, log)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", addr)
	if err != nil && !asked {
		log.Warn("metrics disabled: the default HTTP address is in use; choose another with --http", "address", addr)
		return nil, nil
	}
	if err != nil {
		return nil, &failure{exit: exitFailed, message: fmt.Sprintf("--http %s: %v", addr, err),
			hint: "choose another address with --http, or none with --http=\"\""}
	}
	return &web{guard: *guard, listener: &limitedListener{Listener: l, open: make(chan struct{}, webConnections)}}, nil
}

func (w *web) addr() string {
	if w == nil {
		return ""
	}
	return w.listener.Addr().String()
}

// serve begins to answer.
func (w *web) serve(p setup) {
	if w == nil {
		return
	}
	p.profiles = p.profiles && !w.guard.noProfiles
	w.setup = p
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(rw http.ResponseWriter, r *http.Request) { webIndex(rw, r, p.profiles) })
	mux.Handle("GET /metrics", metricsHandler(w.broker.Load))
	mux.HandleFunc("GET /healthz", w.healthz)
	mux.HandleFunc("GET /readyz", w.readyz)
	if p.profiles {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	w.server = &http.Server{Handler: w.guard.handler(mux), TLSConfig: w.guard.tls, ReadHeaderTimeout: webPatience, ReadTimeout: webPatience, IdleTimeout: webIdle, MaxHeaderBytes: 16 << 10}
	if w.guard.tls != nil {
		go w.server.ServeTLS(w.listener, "", "")
	} else {
		go w.server.Serve(w.listener)
	}
}

// webPages are what the HTTP side has, with a word about each.
var webPages = [][2]string{
	{"/metrics", "Prometheus metrics"},
	{"/readyz", "readiness and its conditions; as JSON with ?json"},
	{"/healthz", "liveness"},
	{"/debug/pprof/", "Go runtime profiles"},
}

// webIndex lists what is there: as links for browsers, as lines for others.
func webIndex(rw http.ResponseWriter, r *http.Request, profiles bool) {
	pages := webPages
	if !profiles {
		pages = pages[:len(pages)-1]
	}
	line, head := "%s\t%s\n", "Millrace HTTP endpoints\n\n"
	if strings.Contains(r.Header.Get("Accept"), "text/html") {
		rw.Header().Set("Content-Type", "text/html; charset=utf-8")
		line, head = "<li><a href=\"%[1]s\">%[1]s</a>: %[2]s\n", "<!doctype html><title>millrace</title><p>Millrace HTTP endpoints\n<ul>\n"
	} else {
		rw.Header().Set("Content-Type", "text/plain; charset=utf-8")
	}
	out := tabwriter.NewWriter(rw, 0, 0, 2, ' ', 0)
	fmt.Fprint(out, head)
	for _, page := range pages {
		fmt.Fprintf(out, line, page[0], page[1])
	}
	out.Flush()
}

// started says that the broker answers.
func (w *web) started(b *node.Broker) {
	if w != nil {
		w.broker.Store(b)
	}
}

// stop says that the broker is about to stop: who balances load should look elsewhere.
func (w *web) stop() {
	if w != nil {
		w.stopping.Store(true)
	}
}

func (w *web) close() {
	if w == nil {
		return
	}
	if w.server != nil {
		w.server.Close()
	} else {
		w.listener.Close()
	}
}

// healthz says whether the process should be left alone: it is 200 while it starts, serves and stops, and 503 once the
// broker has failed and only a restart can help.
func (w *web) healthz(rw http.ResponseWriter, r *http.Request) {
	if b := w.broker.Load(); b != nil {
		if err, failed := b.Failed().Try(); failed {
			if !w.guard.knows(r) {
				err = errors.New("authenticate for details")
			}
			http.Error(rw, "failed: "+err.Error(), http.StatusServiceUnavailable)
			return
		}
	}
	fmt.Fprintln(rw, "ok")
}

// readyz says whether clients should be sent here, with every condition on a line of its own, or as JSON with ?json.
func (w *web) readyz(rw http.ResponseWriter, r *http.Request) {
	var conditions []node.Condition
	if b := w.broker.Load(); b == nil {
		conditions = []node.Condition{{Name: "started", Message: w.setup.waiting()}}
	} else if conditions = b.Conditions(); !node.ReadyBy(conditions) && len(w.setup.others()) > 0 {
		peers := node.Condition{Name: "peers", Met: true, Told: true, Message: "all other nodes accept connections"}
		if missing := w.setup.unreached(); len(missing) > 0 {
			peers.Met, peers.Message = false, "unreachable: "+strings.Join(missing, ", ")
		}
		conditions = append(conditions, peers)
	}
	if w.stopping.Load() {
		conditions = append(conditions, node.Condition{Name: "staying", Message: "the process is shutting down"})
	}
	ready := node.ReadyBy(conditions)
	if !w.guard.knows(r) {
		tellReady(rw, ready)
		return
	}
	if r.URL.Query().Has("json") {
		rw.Header().Set("Content-Type", "application/json")
		if !ready {
			rw.WriteHeader(http.StatusServiceUnavailable)
		}
		json.NewEncoder(rw).Encode(map[string]any{"ready": ready, "conditions": conditions})
		return
	}
	rw.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if !ready {
		rw.WriteHeader(http.StatusServiceUnavailable)
	}
	for _, c := range conditions {
		fmt.Fprintln(rw, c)
	}
}

// limitedListener accepts no more connections than there is room for; the others wait in the kernel's queue.
type limitedListener struct {
	net.Listener
	open chan struct{}
}

func (l *limitedListener) Accept() (net.Conn, error) {
	l.open <- struct{}{}
	c, err := l.Listener.Accept()
	if err != nil {
		<-l.open
		return nil, err
	}
	return &limitedConn{Conn: c, open: l.open}, nil
}

type limitedConn struct {
	net.Conn
	open   chan struct{}
	closed atomic.Bool
}

func (c *limitedConn) Close() error {
	if c.closed.Swap(true) {
		return errors.ErrUnsupported
	}
	err := c.Conn.Close()
	<-c.open
	return err
}
