package store

import (
	"slices"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
)

// RecoveryConflict is a broker that has no link with this one, because one of the two has refused the other's recovery.
type RecoveryConflict struct {
	Node int32
	// Refuses is set if that broker has refused this node's recovery.
	Refuses bool

	directory catalog.ID
	seen      host.Instant
}

// RecoveryConflicts lists the conflicts since this node's start that an operator has yet to resolve.
func (s *Set) RecoveryConflicts() []RecoveryConflict {
	if s.cluster == nil {
		return nil
	}
	return *s.cluster.gate.conflicts.Peek()
}

// recordConflict adds or renews a conflict.
func (c *cluster) recordConflict(conflict RecoveryConflict) {
	conflict.seen = c.set.host.Clock.Now()
	all := slices.Clone(c.set.RecoveryConflicts())
	if i := slices.IndexFunc(all, func(o RecoveryConflict) bool { return o.Node == conflict.Node }); i >= 0 {
		conflict.Refuses = conflict.Refuses || all[i].Refuses
		all[i] = conflict
	} else {
		all = append(all, conflict)
	}
	c.gate.conflicts.Store(&all)
}

// expireConflicts removes the conflicts with brokers that have been replaced, or have a link again.
func (c *cluster) expireConflicts() {
	c.removeConflicts(func(conflict RecoveryConflict) bool {
		if c.set.host.Clock.Now().Sub(conflict.seen) < rejectionLapsesAfter {
			return false
		}
		return c.linked(conflict.Node) || c.set.PeekCatalog().DeclaredLost(conflict.directory)
	})
}

func (c *cluster) removeConflicts(resolved func(RecoveryConflict) bool) {
	if all := c.set.RecoveryConflicts(); slices.ContainsFunc(all, resolved) {
		left := slices.DeleteFunc(slices.Clone(all), resolved)
		c.gate.conflicts.Store(&left)
	}
}

// hasRecoveredSoleVoter reports whether this node's catalog was recovered, and has not regained other voters.
func (c *cluster) hasRecoveredSoleVoter() bool {
	return c.set.PeekCatalog().WasRecovered() && len(c.voters(c.self.Peek())) == 1
}

// rejectedForRecovery handles a rejection that results from differing recoveries, and reports whether it was one.
func (c *cluster) rejectedForRecovery(r peerRejected) bool {
	own := c.gate.policy.Peek().own
	byOtherRecovery := r.By.Recovery.Count > 0 && r.By.Recovery != own
	switch {
	case r.Code == peer.RefusedRecovery && c.hasRecoveredSoleVoter():
		c.stopForRefusedRecovery()
	case r.Code == peer.RefusedRecovery, r.Code == peer.RefusedRivalRecovery:
		// Neither side has the better claim, so both keep running until an operator chooses.
		c.recordConflict(RecoveryConflict{Node: r.By.Node, Refuses: true, directory: r.By.Directory})
	case r.Code == peer.RefusedLost && byOtherRecovery && c.registered():
		// The declaration binds a serving node only once it follows that recovery. A starting one stops at once, so that
		// old disks which return together do not form a second cluster.
		recoverySeen(r.By).handle(c)
	default:
		return false
	}
	return true
}

// stopForRefusedRecovery marks the data directory, and fails the node.
func (c *cluster) stopForRefusedRecovery() {
	if err := datadir.CreateMarker(c.set.host.Disk, datadir.RefusedRecoveryName); err != nil {
		c.set.limited.Error("cannot mark the data directory as a refused recovery; do not start it again", "error", err)
	}
	c.set.tasks.Fail(datadir.RefusedRecoveryError(c.set.o.Node))
}
