package shard

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
	"millrace/node/shard/internal/hosted"
	"millrace/wal"
)

// maxPendingAppends limits a replica's WAL appends in flight. Small ones would take long to reach the limit on bytes.
const maxPendingAppends = 4096

// appendPipeline tracks entries from their proposal until they are durable in the WAL.
type appendPipeline struct {
	clock      host.Clock
	window     *window
	partitions *hosted.Partitions
	// proposed lists the proposals that Raft has accepted but not yet returned for storage, oldest first. It is empty
	// between turns.
	proposed []*hosted.Proposal
	// storing lists the WAL appends in flight, oldest first.
	storing []*pendingAppend
	// reportedEarly is the number of leading appends in storing that Raft takes for stable; see reportStableEarly.
	reportedEarly int
	// durable is the index up to which the log is durable, including its staged batches.
	durable uint64
	// lastWriteTick is when an append last completed.
	lastWriteTick int
	// walWritten is the last value of wal.Pressure.Written that a leader has seen, and walWrittenTick when it first saw it.
	walWritten     int64
	walWrittenTick int
	inflight       *hosted.InflightBytes
	// undecided holds the requests of superseded entries until their outcome is known.
	undecided supersededEntries
}

// pendingAppend is a WAL append in flight.
type pendingAppend struct {
	entries []wal.Entry
	// responses are the Raft messages to deliver once the append is durable.
	responses []*raftpb.Message
	// last is the index up to which the log is durable once this append is, or 0 if it has no entries.
	last uint64
	// bytes is the approximate size of the entries with their payloads.
	bytes int64
	// tick is when the append was submitted.
	tick int
	// unfinished counts the unfinished writes: one to the WAL, and one sync per segment with staged batches.
	unfinished int
}

// enter adds entries and their payloads to the window, replacing any conflicting suffix, and returns them as WAL
// entries.
func (t *appendPipeline) enter(entries []*raftpb.Entry, payloads stash) []wal.Entry {
	if len(entries) == 0 {
		return nil
	}
	// Raft replaces only uncommitted entries, so nothing that is truncated here has been applied. The WAL needs no
	// separate truncation: an entry supersedes all earlier ones with the same or a higher index.
	t.window.truncate(entries[0].GetIndex(), t.supersede)
	t.limitDurable(entries[0].GetIndex() - 1)
	out := make([]wal.Entry, len(entries))
	var now host.Instant
	if len(t.proposed) > 0 {
		now = t.clock.Now()
	}
	for i, e := range entries {
		s := slot{entry: e}
		switch {
		case len(e.GetData()) == 0 || e.GetType() != raftpb.EntryNormal || beginsLeadership(e):
		case len(t.proposed) > 0:
			p := t.proposed[0]
			t.proposed = t.proposed[1:]
			s.payload, s.waits, s.proposed = p.Payload, p.Waits, now
		default:
			s.payload = payloads.take(e.GetIndex(), e.GetTerm())
			t.inflight.Add(s.payload.Size())
		}
		s.waits = append(s.waits, t.undecided.take(e.GetIndex(), e.GetTerm())...)
		t.window.append(s)
		out[i] = s.walEntry()
	}
	return out
}

// limitDurable records that the entries after index are replaced. Appends in flight no longer make those durable.
func (t *appendPipeline) limitDurable(index uint64) {
	t.durable = min(t.durable, index)
	for _, s := range slices.Backward(t.storing) {
		if s.last != 0 && s.last <= index {
			return
		}
		s.last = min(s.last, index)
	}
}

// awaited returns how many appends in flight have entries that are not applied, counting up to limit.
func (t *appendPipeline) awaited(applied uint64, limit int) int {
	n := 0
	for _, s := range slices.Backward(t.storing) {
		if n == limit || s.last <= applied {
			break
		}
		n++
	}
	return n
}

// congested reports whether the WAL has so many appends of this replica that it must not be given further entries.
func (t *appendPipeline) congested() bool { return len(t.storing) >= maxPendingAppends }

// drop releases the payload of an entry.
func (t *appendPipeline) drop(s *slot) {
	if size := s.payload.Size(); size > 0 {
		t.inflight.Add(-size)
	}
	s.payload.Release()
	s.payload = wal.Payload{}
}

// supersede discards an entry that another leader's entry has replaced. Its requests stay pending.
func (t *appendPipeline) supersede(s *slot) {
	t.drop(s)
	if s.entry.GetType() == raftpb.EntryNormal && len(s.entry.GetData()) > 0 {
		t.partitions.Supersede(s.entry.GetData())
	}
	if len(s.waits) > 0 {
		t.undecided = append(t.undecided, supersededEntry{s.entry.GetIndex(), s.entry.GetTerm(), s.waits})
	}
}
