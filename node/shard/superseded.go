package shard

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/shard/internal/hosted"
)

// supersededEntries holds the requests of entries that were truncated from this replica's log. Truncation does not
// decide them: a replica that still has such an entry may be elected and commit it (figure 8 of the Raft paper).
type supersededEntries []supersededEntry

type supersededEntry struct {
	index, term uint64
	waits       []hosted.Waiter
}

// take removes and returns the requests of an entry that has returned to the log.
func (l *supersededEntries) take(index, term uint64) []hosted.Waiter {
	for i, s := range *l {
		if s.index == index && s.term == term {
			*l = slices.Delete(*l, i, i+1)
			return s.waits
		}
	}
	return nil
}

// settle fails the requests of the entries that can no longer commit: another entry is applied at their index, or one
// of a later term before it.
func (l *supersededEntries) settle(applied, appliedTerm uint64) {
	*l = slices.DeleteFunc(*l, func(s supersededEntry) bool {
		if s.index > applied && s.term >= appliedTerm {
			// The outcome is still open. Terms never decrease along a log, so only an applied entry of a later term
			// would rule out that this one follows it.
			return false
		}
		s.fail()
		return true
	})
}

func (s supersededEntry) fail() {
	for _, w := range s.waits {
		w.Pending.Set(Result{Error: wire.ErrNotLeaderOrFollower, Message: "another leader has taken over"})
	}
}
