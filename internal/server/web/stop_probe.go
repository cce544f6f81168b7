package web

import (
	"fmt"
	"net/http"
	"sync"
	"time"

	"millrace/internal/api/health"
	"millrace/node"
)

// stopCheck shares checks among concurrent requests: one visits every partition, and needs no authentication.
type stopCheck struct {
	mu       sync.Mutex
	began    time.Time
	blockers []health.Problem
	known    bool
}

// stopCheckSpacing is the minimum time between the starts of two checks.
const stopCheckSpacing = 250 * time.Millisecond

// run returns the result of a check that began after the call.
func (c *stopCheck) run(b *node.Broker) (blockers []health.Problem, known bool) {
	asked := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.began.After(asked) {
		time.Sleep(stopCheckSpacing - time.Since(c.began))
		c.began = time.Now()
		c.blockers, c.known = node.StopBlockers(b)
	}
	return c.blockers, c.known
}

// stopz responds 200 if the broker can stop without avoidable downtime, 409 if it cannot yet, and 503 if it cannot tell.
func (s *Server) stopz(w http.ResponseWriter, r *http.Request) {
	b := s.broker.Load()
	if b == nil || s.stopping.Load() {
		http.Error(w, "unknown: the broker is starting or stopping", http.StatusServiceUnavailable)
		return
	}
	blockers, known := s.stop.run(b)
	switch {
	case !known:
		http.Error(w, "unknown: the controller quorum does not respond", http.StatusServiceUnavailable)
	case len(blockers) == 0:
		fmt.Fprintln(w, "can stop")
	case !s.guard.authenticated(r):
		http.Error(w, "cannot stop yet; authenticate for details", http.StatusConflict)
	default:
		http.Error(w, "cannot stop yet:", http.StatusConflict)
		for _, p := range blockers {
			fmt.Fprintf(w, "%s (what to do: %s)\n", p.Message, p.Action)
		}
	}
}
