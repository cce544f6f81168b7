package web

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/server/web/bridge"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/memory"
	"millrace/node"
	"millrace/node/schemas"
)

// addressKind is one of the addresses of a server.
type addressKind int

const (
	onMain addressKind = iota
	onRegistry
	onREST
	addressKinds
)

var addressFlags = [...]string{onMain: "--http", onRegistry: "--registry", onREST: "--rest"}

// Server is a running HTTP server. The methods that package millrace calls are safe on a nil Server, which serves nothing.
type Server struct {
	config   Config
	guard    guard
	peers    Peers
	profiles http.Handler
	signOn   *signOn // nil without single sign-on

	addresses   [addressKinds]*address // nil where it does not listen
	accepting   sync.WaitGroup
	connections *connections
	// base is the parent of all request contexts.
	base   context.Context
	cancel context.CancelFunc

	broker   atomic.Pointer[node.Broker] // nil while the broker starts
	stopping atomic.Bool
	blocked  atomic.Pointer[string] // why the start cannot complete, if known
	stop     stopCheck

	// apis builds the groups on the first call, and sets built.
	apis  func() []api
	built atomic.Bool
	// instance, secured, ownNames and pool are set before broker.
	instance string
	secured  bool
	ownNames []string
	pool     *bridge.Pool

	limits   limits
	draining atomic.Bool
	bodies   *memory.Budget
	streams  streams
	logins   loginCache
	relay    relay
	usage    usage
}

type address struct {
	listener net.Listener
	server   *http.Server
}

const (
	// readTimeout bounds the headers of a request, and a body that no API reads.
	readTimeout = 5 * time.Second
	idleTimeout = time.Minute
	// maxHeaderBytes has room for a bearer token with the most groups that a user may have.
	maxHeaderBytes = 64 << 10
	// drainTimeout is how long requests get to finish before the broker stops, and then again once they are cancelled.
	drainTimeout = 5 * time.Second
)

// The errors of Start match one of these with errors.Is.
var (
	// ErrConfig means that the settings are invalid or unsafe.
	ErrConfig = errors.New("invalid HTTP configuration")
	// ErrListen means that an address could not be bound.
	ErrListen = errors.New("cannot listen for HTTP")
)

// Start listens and begins to serve. It returns a nil Server if there is no address, or only an optional one that is unavailable.
func Start(c Config) (*Server, error) {
	if err := c.normalize(); err != nil {
		return nil, err
	}
	signOn, err := newSignOn(&c)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if c.addresses() == [addressKinds]string{} {
		return nil, nil
	}
	g, err := newGuard(c)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	s := newServer(g, c)
	s.signOn = signOn
	for kind, addr := range c.addresses() {
		if addr == "" {
			continue
		}
		l, err := net.Listen("tcp", addr)
		switch {
		case err == nil:
			s.listen(addressKind(kind), l)
		case addressKind(kind) == onMain && c.Optional:
			c.Log.Warn("metrics disabled: the default HTTP address is in use; choose another with --http", "address", addr)
		default:
			s.Close()
			return nil, &SettingError{addressFlags[kind], addr, err, ErrListen}
		}
	}
	if s.addresses == [addressKinds]*address{} {
		s.Close()
		return nil, nil
	}
	return s, nil
}

func newServer(g guard, c Config) *Server {
	s := &Server{config: c, guard: g, peers: c.Peers, limits: limitsFor(c.Files), bodies: memory.NewBudget(bodyMemory)}
	s.base, s.cancel = context.WithCancel(context.Background())
	s.connections = newConnections(s.limits.connections, &s.usage)
	s.apis = sync.OnceValue(func() []api {
		s.built.Store(true)
		return s.buildAPIs()
	})
	if !g.noProfiles {
		s.profiles = c.Profiles
	}
	return s
}

// httpServer speaks HTTP/1.1 only: the limits count one request per connection.
func (s *Server) httpServer(h http.Handler) *http.Server {
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	return &http.Server{
		Handler: h, Protocols: &protocols, ErrorLog: slog.NewLogLogger(s.config.Log.Handler(), slog.LevelWarn),
		ReadHeaderTimeout: readTimeout, ReadTimeout: readTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaderBytes,
		BaseContext: func(net.Listener) context.Context { return s.base },
	}
}

func (s *Server) listen(kind addressKind, l net.Listener) {
	apis := s.newFront(kind)
	h := http.Handler(apis)
	if kind == onMain {
		h = s.mainHandler(apis)
	}
	a := &address{s.connections.limit(l), s.httpServer(apis.withPublicURL(h))}
	a.server.TLSConfig, a.server.ConnState = s.guard.tls, trackState
	s.addresses[kind] = a
	s.accepting.Go(func() {
		if s.guard.tls != nil {
			a.server.ServeTLS(a.listener, "", "")
		} else {
			a.server.Serve(a.listener)
		}
	})
}

// URL returns the base URL of the main address, such as http://127.0.0.1:9644, or "".
func (s *Server) URL() string { return s.url(onMain) }

// RegistryURL returns the base URL of the Schema Registry, or "".
func (s *Server) RegistryURL() string { return s.apiURL(onRegistry) }

// RESTURL returns the base URL of the REST proxy, or "".
func (s *Server) RESTURL() string { return s.apiURL(onREST) }

// ConsoleURL returns the URL of the console, or "".
func (s *Server) ConsoleURL() string {
	if s.URL() == "" || s.config.APIs == APIsOff || s.config.Console == ConsoleOff {
		return ""
	}
	return s.URL() + endpoint.ConsolePath
}

func (s *Server) apiURL(kind addressKind) string {
	if own := s.url(kind); own != "" || s == nil || s.config.APIs == APIsOff {
		return own
	}
	return s.URL()
}

func (s *Server) url(kind addressKind) string {
	switch {
	case s == nil || s.addresses[kind] == nil:
		return ""
	case s.guard.tls != nil:
		return "https://" + s.addresses[kind].listener.Addr().String()
	}
	return "http://" + s.addresses[kind].listener.Addr().String()
}

// ExtraFiles is how many file descriptors the server may use beyond those that every broker reserves for HTTP.
func (s *Server) ExtraFiles() int {
	if s == nil || s.config.Files <= 0 {
		return 0
	}
	return s.limits.connections - baseConnections
}

// Attach gives the server the broker, once that has started.
func (s *Server) Attach(b *node.Broker) {
	if s == nil {
		return
	}
	s.secured, s.ownNames, s.pool = b.Gateway().Secured(), ownNames(&s.config, b), bridge.NewPool(b)
	s.instance = rand.Text()
	s.broker.Store(b)
	s.announceRegistry(b)
	if _, exists := b.Gateway().MaxMessageBytes(schemas.Topic); exists && s.RegistryURL() != "" {
		b.Schemas().Local() // starts reading the topic, so that the first request need not
	}
	if s.RESTURL() != "" { // also whenever the console is served
		b.Gateway().OnRelayed(s.serveRelayed)
	}
	for _, addr := range []string{s.config.Registry, s.config.REST} {
		if s.secured && s.guard.tls == nil && addr != "" && !loopback(addr) {
			s.config.Log.Warn("HTTP API address rejects other machines, because credentials need TLS: set millrace.http.keystore.location", "address", addr)
		}
	}
}

// announceRegistry lets the CLI find the registry through its Kafka connection.
func (s *Server) announceRegistry(b *node.Broker) {
	urls := []string{s.url(onRegistry)}
	if s.config.APIs != APIsOff {
		urls = append(urls, s.URL())
	}
	if urls = slices.DeleteFunc(urls, func(url string) bool { return url == "" }); len(urls) > 0 {
		b.Gateway().AnnounceRegistry(adminapi.RegistryAddress{URLs: urls, Instance: s.instance})
	}
}

// Stopping makes /readyz fail, so that load balancers move away before the broker stops.
func (s *Server) Stopping() {
	if s != nil {
		s.stopping.Store(true)
	}
}

// Drain stops the APIs while the broker still runs: it rejects new requests, ends streams, lets other requests finish, and closes the
// groups and their Kafka clients.
func (s *Server) Drain() {
	if s == nil || s.draining.Swap(true) {
		return
	}
	b := s.broker.Load()
	if b == nil {
		return
	}
	s.streams.stop()
	idle := func() bool { return s.usage.active.Load() == 0 }
	waitFor(drainTimeout, func() bool {
		_, failed := b.Failed().Try()
		return failed || idle()
	})
	s.cancel()
	s.pool.Close()
	waitFor(drainTimeout, idle)
	s.relay.close()
	if !s.built.Load() {
		return
	}
	for _, a := range s.apis() {
		if a.Close != nil {
			a.Close()
		}
	}
}

// Close closes the listeners and all connections.
func (s *Server) Close() {
	if s == nil {
		return
	}
	s.Drain()
	s.cancel()
	waitFor(time.Second, s.connections.allIdle) // a response leaves its buffer after the handler has returned
	for _, a := range s.addresses {
		if a != nil {
			a.server.Close()
		}
	}
	s.accepting.Wait()
}

// waitFor polls until done returns true, or the time is up.
func waitFor(limit time.Duration, done func() bool) {
	for deadline := time.Now().Add(limit); !done() && time.Now().Before(deadline); {
		time.Sleep(2 * time.Millisecond)
	}
}

// Broker implements endpoint.Server.
func (s *Server) Broker() *node.Broker { return s.broker.Load() }

// Log implements endpoint.Server.
func (s *Server) Log() *slog.Logger { return s.config.Log }

// Secured implements endpoint.Server.
func (s *Server) Secured() bool { return s.broker.Load() == nil || s.secured }
