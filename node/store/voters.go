package store

import (
	"time"

	"millrace/node/host"
	"millrace/node/store/internal/background"
	"millrace/node/voters"
)

// confChangeEvery is the pause after each attempt to change the catalog's Raft configuration.
const confChangeEvery = 500 * time.Millisecond

// keepVoters is the task that maintains the controller quorum.
func (s *Set) keepVoters(w host.Waiter) {
	s.WatchCatalog(w)
	s.changes.Add(w)
	refused := ""
	for !s.tasks.Stopped() {
		own, ok := s.shards.Load().Get(0)
		if !ok || !own.Status().Serving {
			w.Wait()
			continue
		}
		change, needed := voters.NextChange(s.Catalog(), own.Members(), s.o.Node, s.Alive)
		if !needed {
			w.Wait()
			continue
		}
		response, ok := own.ProposeConfChange(change)
		if !ok {
			return
		}
		reason, ok := background.AwaitUntil(s.tasks, response, s.peers.Deadline(proposalTimeout))
		if ok && reason != "" && reason != refused {
			s.host.Log.Info("controller quorum change postponed", "reason", reason)
			refused = reason
		}
		s.host.Clock.Sleep(confChangeEvery)
	}
}
