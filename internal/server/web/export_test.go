package web

import (
	"log/slog"
	"net/http"
	"testing"

	"millrace/internal/server/web/memory"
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

// Bodies returns the budget for what requests hold.
func (s *Server) Bodies() *memory.Budget { return s.bodies }

// ActiveRequests returns the number of API requests that are being served.
func (s *Server) ActiveRequests() int { return int(s.usage.active.Load()) }
