package shard

import (
	"errors"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/partition/batch"
	"millrace/wal"
)

// This file handles entries whose staged bytes can no longer be read.

// skippable reports whether a record can be applied without its batches b. An entry's payload is lost as a whole, so it
// may have external parts only if all its records are skippable. A marker is not: its descriptor does not tell that it
// ends a transaction, or how.
func skippable(rec *record, b []byte) bool {
	if rec.kind != kindBatch {
		return rec.outlined()
	}
	h, err := batch.Parse(b)
	return err == nil && !h.Control()
}

// payloadLost reports whether err means that an entry's staged payload is corrupt or missing in its segment.
func payloadLost(s *slot, err error) bool {
	return s.location.HasExternalParts() && (errors.Is(err, wal.ErrCorrupt) || errors.Is(err, wal.ErrGone))
}

// takeUnlessLost is take, but returns no bytes of a payload that is lost.
func (c *payloadCursor) takeUnlessLost(n int) ([]byte, error) {
	if c.lost {
		return nil, nil
	}
	return c.take(n)
}

// skip applies a batch whose staged bytes are lost, by leaving a hole at its offsets. The hole can be repaired from
// another replica.
func (s *partitions) skip(rec *record, term uint64, wall int64) error {
	p := s.byID[rec.partition]
	if p == nil || rec.baseOffset < p.log.End() {
		return nil
	}
	s.touch(p)
	h := batch.Header{
		BaseOffset: rec.baseOffset, LastOffsetDelta: rec.count - 1, Count: rec.count, LeaderEpoch: leaderEpoch(p.base, term),
		ProducerID: rec.producerID, ProducerEpoch: rec.producerEpoch, BaseSequence: rec.baseSequence,
		MaxTimestamp: rec.maxTimestamp,
	}
	if rec.transactional {
		h.Attributes = batch.TransactionalBit
	}
	return p.log.Skip(h, wall)
}

// PayloadGone reports that the payload of an entry can no longer be read. Followers that lack it get a snapshot, or
// another leader if the entry is not committed.
func (s *Shard) PayloadGone(index uint64) { s.inbox.Post(payloadGoneEvent(index)) }

type payloadGoneEvent uint64

func (g payloadGoneEvent) handle(r *replica) {
	if r.dead {
		return
	}
	index, u := uint64(g), &r.unsendable
	r.window.discardThrough(min(index, r.appliedDurable()))
	switch {
	case !r.leading || index <= r.applied || r.ticks < u.silentUntil:
	case u.term != r.term || u.index <= r.applied:
		*u = unsendableEntry{term: r.term, index: index, since: r.ticks}
	case r.ticks-u.since >= electionTicks:
		r.host.Log.Warn("leader cannot read an uncommitted entry; leaving the shard to the other replicas",
			"shard", r.id, "entry", u.index)
		u.silentUntil = r.ticks + abstainTicks
	}
}

// abstainTicks covers the two election timeouts until a silent leader steps down, and several elections of the others.
const abstainTicks = 10 * electionTicks

// unsendableEntry is an uncommitted entry whose payload the leader cannot read. No snapshot covers it, so nothing commits
// unless enough followers have it already. The leader cannot drop it either, since an earlier leader may have committed
// it. It therefore stops leading and campaigning for a while: a successor either has the entry or overwrites it.
type unsendableEntry struct {
	term, index uint64
	// since is the tick of the first failed read, and silentUntil the tick from which the replica may lead again.
	since, silentUntil int
}

// suppresses reports whether m must be dropped because it would keep or gain the leadership.
func (u *unsendableEntry) suppresses(m *raftpb.Message, tick int) bool {
	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgPreVote:
		return tick < u.silentUntil
	default:
		return false
	}
}
