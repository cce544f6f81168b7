package web

import (
	"log/slog"
	"net/http"
	"testing"

	"millrace/node"
)

// Unbound returns a server that listens nowhere, and the handlers of its main and registry addresses. A test can give these requests
// from other machines, without opening a port to the network.
func Unbound(t testing.TB, c Config, b *node.Broker) (s *Server, main, registry http.Handler) {
	t.Helper()
	c.Log = slog.New(slog.DiscardHandler)
	if err := c.normalize(); err != nil {
		t.Fatal(err)
	}
	s = newServer(guard{}, c)
	t.Cleanup(s.Close)
	s.Attach(b)
	return s, s.mainHandler(s.newFront(onMain)), s.newFront(onRegistry)
}

// BodyBytes returns how much of the memory for bodies is taken, and whether a request waits for more.
func (s *Server) BodyBytes() (used int64, awaited bool) {
	s.bodies.mu.Lock()
	defer s.bodies.mu.Unlock()
	return s.bodies.used, s.bodies.freed != nil
}

// ActiveRequests returns the number of API requests that are being served.
func (s *Server) ActiveRequests() int { return int(s.usage.active.Load()) }
