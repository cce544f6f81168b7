package reassign

import (
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/readindex"
)

// A seal stops writes until the controller has decided, and the switch cannot be cancelled. So a mover seals only what
// it can finish, and what is then served no worse.

// quorumValidFor is for how long a confirmation of the controller quorum permits seals. It covers a round of tails.
const quorumValidFor = tailSlice

// quorumCheck is what a mover knows of the controller quorum.
type quorumCheck struct {
	validUntil host.Instant
	// late is a read index that was not confirmed in time, or nil.
	late *readindex.Read
}

// confirmQuorum waits for a read index, and reports whether it was confirmed. While an earlier one is outstanding, it
// fails at once.
func (m *mover) confirmQuorum() bool {
	if late := m.quorum.late; late != nil && !late.Confirmed() {
		return false
	}
	metadata, _ := m.Shards.Load().Get(0)
	w := m.Host.Tasks.NewWaiter()
	defer m.Tasks.Watch(w)()
	read := readindex.Begin(metadata, m.Host.Clock, w)
	if !m.Tasks.Until(w, m.Peers.Deadline(CallTimeout), read.Confirmed) {
		m.quorum = quorumCheck{late: read}
		return false
	}
	m.quorum = quorumCheck{validUntil: m.Peers.Deadline(quorumValidFor)}
	return true
}

// sealable is nearEnd, without the partitions that must not be sealed now.
func (m *mover) sealable(all []moveStep) (near, rest []moveStep) {
	near, rest = m.nearEnd(all)
	if len(near) > 0 && m.Host.Clock.Now() >= m.quorum.validUntil {
		if !m.confirmQuorum() {
			return nil, rest
		}
		near, rest = m.nearEnd(m.askSource(all, 0)) // producers have written meanwhile
	}
	return slices.DeleteFunc(near, m.awaitsReplicas), rest
}

// awaitsReplicas reports whether a partition must not be sealed, because replicas of the destination are not ready.
func (m *mover) awaitsReplicas(e moveStep) bool {
	if e.source.Stage == shard.Sealed {
		return false // writes have stopped already, so a majority decides
	}
	return m.lacksReplicas(e)
}

// lacksReplicas reports whether replicas of the destination that a seal needs are incomplete or out of sync.
func (m *mover) lacksReplicas(e moveStep) bool {
	inSync := m.to.Status().InSync
	ready := slices.DeleteFunc(slices.Clone(e.complete), func(node int32) bool { return !slices.Contains(inSync, node) })
	return len(m.awaited(m.Node.Catalog(), e.move, ready)) > 0
}

// deferIfOutOfSync delays the next step of a move that waits for a broker, which may be down for days. The steps must
// not stop altogether, because the request of an earlier mover can still seal the source.
func (m *mover) deferIfOutOfSync(e moveStep) {
	if len(m.Awaited(m.Node.Catalog(), e.move)) > 0 {
		e.copy.notBefore = m.Host.Clock.Now().Add(catchUpEvery)
	}
}

// Awaited returns the brokers that are out of sync in a move's destination shard, and without which it does not switch.
func (s *Manager) Awaited(image *catalog.Image, m *catalog.Move) []int32 {
	leader, known := s.Node.Leader(m.To)
	if !known {
		return nil
	}
	return s.awaited(image, m, leader.InSync)
}

func (s *Manager) awaited(image *catalog.Image, m *catalog.Move, ready []int32) []int32 {
	t, _, exists := image.Partition(m.ID)
	if !exists || len(ready) == len(m.Replicas) {
		return nil
	}
	source, _ := s.Node.Leader(m.From)
	state := recovery.Switch{InSync: source.InSync, Ready: ready, MinInSync: s.Settings(image, t).MinInSync}
	return recovery.AwaitedReplicas(image, m, state)
}

// SealedFor reports whether an undecided move has stopped the writes of a partition that this node leads, and for how
// long. A seal from before this replica started counts from the node's start.
func (s *Manager) SealedFor(m *catalog.Move) (time.Duration, bool) {
	place, held := s.HeldIn(m.From, partitionOf(m.ID))
	if m.Decided || !held || place.Passage != (shard.Passage{Stage: shard.Sealed, Number: m.Number}) {
		return 0, false
	}
	leader, known := s.Node.Leader(m.From)
	return s.Host.Clock.Now().Sub(max(place.SealedAt, s.started)), known && leader.Node == s.Self
}
