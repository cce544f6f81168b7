package shard

import (
	"go.etcd.io/raft/v3/raftpb"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/wal"
)

// transit are the entries on their way into the write-ahead log.
type transit struct {
	clock  host.Clock
	window *window
	ahead  *ahead
	// proposed are the entries that raft has accepted and not yet given an index, oldest first. Only during a turn.
	proposed []*proposal
	// storing are the appends that the write-ahead log has not answered, oldest first.
	storing []*stored
	flying  flying
}

// flying counts the payload bytes in memory of entries that are not applied.
type flying struct {
	bytes, most int
	// node counts them for all shards.
	node *host.Counter
}

func (f *flying) add(bytes int) {
	f.bytes += bytes
	f.node.Add(int64(bytes))
}

func (f *flying) full() bool { return f.bytes >= f.most }

// stored is the answer of the write-ahead log to one append.
type stored struct {
	entries []wal.Entry
	// then are delivered when the append is durable.
	then []*raftpb.Message
	// tick is when it was handed over.
	tick int
	// open is how many writes are on their way: to the log, and to segments.
	open int
}

// enter puts entries into the window and returns them as the write-ahead log wants them.
func (t *transit) enter(entries []*raftpb.Entry, payloads stash) []wal.Entry {
	if len(entries) == 0 {
		return nil
	}
	t.window.truncate(entries[0].GetIndex(), t.supersede)
	out := make([]wal.Entry, len(entries))
	var now host.Instant
	if len(t.proposed) > 0 {
		now = t.clock.Now()
	}
	for i, e := range entries {
		s := slot{entry: e}
		switch {
		case len(e.GetData()) == 0 || e.GetType() != raftpb.EntryNormal:
		case len(t.proposed) > 0:
			p := t.proposed[0]
			t.proposed = t.proposed[1:]
			s.payload, s.waits, s.begun = p.payload, p.waits, now
		default:
			s.payload = payloads.take(e.GetIndex(), e.GetTerm())
			t.flying.add(s.payload.Size())
		}
		t.window.append(s)
		out[i] = wal.Entry{
			Index: e.GetIndex(), Term: e.GetTerm(), Type: uint8(e.GetType()), Data: e.GetData(), Payload: s.payload,
		}
	}
	return out
}

// drop lets go of an entry that will not be applied here.
func (t *transit) drop(s *slot) {
	t.flying.add(-s.payload.Size())
	s.payload.Release()
}

// supersede answers those who wait for an entry that another leader's replaced: it can never be committed.
func (t *transit) supersede(s *slot) {
	t.drop(s)
	if s.entry.GetType() == raftpb.EntryNormal && len(s.entry.GetData()) > 0 {
		t.ahead.superseded = append(t.ahead.superseded, s.entry)
	}
	for _, w := range s.waits {
		w.pending.Set(Result{Error: wire.ErrNotLeaderOrFollower, Message: "another leader has taken over"})
	}
}

// join lets duplicates wait for the newest entry, which is not before the original.
func (t *transit) join(waits []waiting, applied uint64) {
	if len(waits) == 0 {
		return
	}
	if t.window.last() <= applied {
		for _, w := range waits {
			w.pending.Set(w.result)
		}
		return
	}
	s := t.window.slot(t.window.last())
	s.waits = append(s.waits, waits...)
}
