package web

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"millrace/node"
)

// healthz is the liveness probe. It responds 200 while the broker starts, serves or stops, and 503 once the broker has failed and
// needs a restart. A stalled disk is only mentioned: a restart would hang on it too, and the broker returns by itself.
func (s *Server) healthz(w http.ResponseWriter, r *http.Request) {
	if b := s.broker.Load(); b != nil {
		if err, failed := b.Failed().Try(); failed {
			if !s.guard.authenticated(r) {
				err = errors.New("authenticate for details")
			}
			http.Error(w, "failed: "+err.Error(), http.StatusServiceUnavailable)
			return
		}
		if disk := node.Disk(b); disk.Stalled && s.guard.authenticated(r) {
			fmt.Fprintln(w, "running, but the disk is stalled:", disk.Detail)
			return
		}
	}
	fmt.Fprintln(w, "ok")
}

// readyz is the readiness probe. It lists every condition on its own line, or as JSON with ?json.
func (s *Server) readyz(w http.ResponseWriter, r *http.Request) {
	var conditions []node.Condition
	if b := s.broker.Load(); b == nil {
		conditions = []node.Condition{{Name: "started", Message: s.whyNotStarted()}}
	} else if conditions = b.Conditions(); !node.ReadyBy(conditions) && len(s.peers) > 0 {
		peers := node.Condition{Name: "peers", Met: true, Told: true, Message: "all other nodes accept connections"}
		if missing := s.peers.unreachable(); len(missing) > 0 {
			peers.Met, peers.Message = false, "unreachable: "+strings.Join(missing, ", ")
		}
		conditions = append(conditions, peers)
	}
	if s.stopping.Load() {
		conditions = append(conditions, node.Condition{Name: "staying", Message: "the process is shutting down"})
	}
	ready := node.ReadyBy(conditions)
	if !s.guard.authenticated(r) {
		briefReadiness(w, ready)
		return
	}
	if r.URL.Query().Has("json") {
		w.Header().Set("Content-Type", "application/json")
		if !ready {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		json.NewEncoder(w).Encode(map[string]any{"ready": ready, "conditions": conditions})
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if !ready {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	for _, c := range conditions {
		fmt.Fprintln(w, c)
	}
}

// Blocked makes /readyz report why the broker's start cannot complete. An empty reason ends that.
func (s *Server) Blocked(reason string) {
	if s != nil {
		s.blocked.Store(&reason)
	}
}

func (s *Server) whyNotStarted() string {
	if reason := s.blocked.Load(); reason != nil && *reason != "" {
		return *reason
	}
	return s.peers.Waiting()
}

// briefReadiness responds to an unauthenticated probe, without the conditions.
func briefReadiness(w http.ResponseWriter, ready bool) {
	if !ready {
		http.Error(w, "not ready; authenticate for details", http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ready")
}
