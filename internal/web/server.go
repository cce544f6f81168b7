package web

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"millrace/node"
)

// Config configures a Server.
type Config struct {
	// Listen is the HOST:PORT to listen on. Empty means no server.
	Listen string
	// Optional turns a failure to listen into a warning.
	Optional bool
	// Open allows unauthenticated access from other machines although Kafka clients must authenticate.
	Open bool
	// Profiles, if not nil, serves /debug/pprof/.
	Profiles http.Handler
	// Properties are the broker configs.
	Properties map[string]string
	// Peers are probed while the broker is not ready, to report which are unreachable.
	Peers Peers
	// Log must not be nil.
	Log *slog.Logger
}

// Server is a running HTTP server. All methods are safe on a nil Server, which serves nothing.
type Server struct {
	guard    guard
	peers    Peers
	profiles http.Handler
	listener net.Listener
	server   *http.Server
	done     chan struct{}               // closed when the accept loop has ended
	broker   atomic.Pointer[node.Broker] // nil while the broker starts
	stopping atomic.Bool
	blocked  atomic.Pointer[string] // why the start cannot complete, if known
}

// The limits are sized for a scraper, a probe and an operator, so that slow clients cannot exhaust the broker's file descriptors.
const (
	maxConnections = 64
	readTimeout    = 5 * time.Second
	idleTimeout    = time.Minute
	maxHeaderBytes = 16 << 10
)

// The errors of Start match one of these with errors.Is.
var (
	// ErrConfig means that the settings are invalid or unsafe.
	ErrConfig = errors.New("invalid HTTP configuration")
	// ErrListen means that the address could not be bound.
	ErrListen = errors.New("cannot listen for HTTP")
)

// Start listens and begins to serve. It returns a nil Server if c.Listen is empty, or is optional and unavailable.
func Start(c Config) (*Server, error) {
	if c.Listen == "" {
		return nil, nil
	}
	g, err := newGuard(c)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	l, err := net.Listen("tcp", c.Listen)
	if err != nil && c.Optional {
		c.Log.Warn("metrics disabled: the default HTTP address is in use; choose another with --http", "address", c.Listen)
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrListen, err)
	}
	return serve(l, g, c), nil
}

func serve(l net.Listener, g guard, c Config) *Server {
	s := &Server{guard: g, peers: c.Peers, done: make(chan struct{})}
	s.listener = &limitedListener{Listener: l, open: make(chan struct{}, maxConnections), closed: make(chan struct{})}
	if !g.noProfiles {
		s.profiles = c.Profiles
	}
	s.server = &http.Server{
		Handler: s.handler(), TLSConfig: g.tls, ErrorLog: slog.NewLogLogger(c.Log.Handler(), slog.LevelWarn),
		ReadHeaderTimeout: readTimeout, ReadTimeout: readTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaderBytes,
	}
	go func() {
		defer close(s.done)
		if g.tls != nil {
			s.server.ServeTLS(s.listener, "", "")
		} else {
			s.server.Serve(s.listener)
		}
	}()
	return s
}

// URL returns the base URL, such as http://127.0.0.1:9644.
func (s *Server) URL() string {
	switch {
	case s == nil:
		return ""
	case s.guard.tls != nil:
		return "https://" + s.listener.Addr().String()
	}
	return "http://" + s.listener.Addr().String()
}

// Attach gives the server the broker, once that has started.
func (s *Server) Attach(b *node.Broker) {
	if s != nil {
		s.broker.Store(b)
	}
}

// Stopping makes /readyz fail, so that load balancers move away before the broker stops.
func (s *Server) Stopping() {
	if s != nil {
		s.stopping.Store(true)
	}
}

// Close closes the listener and all connections.
func (s *Server) Close() {
	if s != nil {
		s.server.Close()
		<-s.done
	}
}
