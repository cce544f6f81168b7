package shard

import (
	"fmt"
	"sort"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"millrace/node/host"
	"millrace/node/shard/internal/hosted"
	"millrace/wal"
)

// window is the in-memory suffix of the Raft log. It implements raft.Storage without disk access. It includes entries
// that are not durable yet; Raft learns of durability from the responses to MsgStorageAppend.
//
// A payload stays in its slot until the entry is applied and durable; after that a slow follower is served from the WAL.
// A shard with several replicas retains applied entries while the WAL does, up to a memory limit.
type window struct {
	hard wal.HardState
	conf *raftpb.ConfState
	// snapshot creates a snapshot for a follower that lags behind the window. It is nil while snapshots are
	// unavailable.
	snapshot func() (*raftpb.Snapshot, error)
	// slots[head:] holds the entries with index >= first. prevTerm is the term of entry first-1.
	slots    []slot
	head     int
	first    uint64
	prevTerm uint64
	// memory and bytes are the cumulative sizes (see slot) up to entry first-1.
	memory, bytes uint64
	// hidden makes Raft believe that the entries are gone, so that it sends a snapshot instead.
	hidden bool
	// extended quadruples the memory limit during a snapshot transfer, because the follower will need the entries after
	// the snapshot.
	extended bool
}

// slot is an entry in the window, with its payload, WAL location and waiting requests.
type slot struct {
	entry    *raftpb.Entry
	payload  wal.Payload
	location wal.Location
	waits    []hosted.Waiter
	// proposed and durable are when this replica proposed the entry and when it became durable locally. Both are zero
	// for entries that it did not propose.
	proposed, durable host.Instant
	// memory and bytes are cumulative sizes of all entries up to and including this one: in memory without payloads,
	// and in the WAL with them.
	memory, bytes uint64
	// walWritten is wal.Pressure.Written when the entry became durable, or 0 for a recovered entry.
	walWritten int64
}

// walEntry returns the entry as the WAL and the partitions see it.
func (s *slot) walEntry() wal.Entry {
	e := s.entry
	return wal.Entry{
		Index: e.GetIndex(), Term: e.GetTerm(), Type: uint8(e.GetType()), Data: e.GetData(),
		Payload: s.payload, At: s.location,
	}
}

const (
	// maxWindowMemory is the default of Limits.Window. slotMemory estimates an entry's memory overhead besides its
	// data.
	maxWindowMemory = 8 << 20
	slotMemory      = 256
)

// slot returns the slot of an index in the window.
func (w *window) slot(index uint64) *slot { return &w.slots[w.head+int(index-w.first)] }

func (w *window) last() uint64 { return w.first + uint64(len(w.slots)-w.head) - 1 }

// truncate removes the entries from an index on, calling drop for each, the last one first.
func (w *window) truncate(index uint64, drop func(*slot)) {
	for w.last() >= index && len(w.slots) > w.head {
		end := len(w.slots) - 1
		drop(&w.slots[end])
		w.slots[end] = slot{}
		w.slots = w.slots[:end]
	}
}

// append adds an entry, whose index must be the next one.
func (w *window) append(s slot) {
	if s.entry.GetIndex() != w.last()+1 {
		panic(fmt.Sprintf("shard: entry %d appended after %d", s.entry.GetIndex(), w.last()))
	}
	s.memory, s.bytes = w.sums()
	s.memory += uint64(len(s.entry.GetData())) + slotMemory
	s.bytes += uint64(len(s.entry.GetData())+s.payload.Size()+s.location.Size()) + entryOverhead
	w.slots = append(w.slots, s)
}

// sums returns the cumulative memory and WAL sizes up to the last entry.
func (w *window) sums() (memory, bytes uint64) { return w.sumsThrough(w.last()) }

// sumsThrough returns the cumulative memory and WAL sizes up to an index, which must be at least first-1.
func (w *window) sumsThrough(index uint64) (memory, bytes uint64) {
	if index < w.first {
		return w.memory, w.bytes
	}
	s := w.slot(index)
	return s.memory, s.bytes
}

// excess returns the index up to which entries must be discarded to meet the memory limit, which is quadrupled while
// the window is extended. It returns 0 if they fit.
func (w *window) excess(limit uint64) uint64 {
	if w.extended {
		return w.beyond(4 * limit)
	}
	return w.beyond(limit)
}

// beyond returns the index up to which entries must be discarded so that the rest uses at most limit bytes of memory,
// or 0 if they fit.
func (w *window) beyond(limit uint64) uint64 {
	memory, _ := w.sums()
	if memory-w.memory <= limit {
		return 0
	}
	slots := w.slots[w.head:]
	n := sort.Search(len(slots), func(i int) bool { return memory-slots[i].memory <= limit })
	return w.first + uint64(n)
}

// tail returns the lowest index i in the window such that the entries in (i, upTo] take at most the given bytes in the
// WAL. If upTo < first, it returns upTo.
func (w *window) tail(upTo, bytes uint64) uint64 {
	if upTo < w.first {
		return upTo
	}
	slots := w.slots[w.head : w.head+int(upTo-w.first)+1]
	sum := slots[len(slots)-1].bytes
	n := sort.Search(len(slots), func(i int) bool { return sum-slots[i].bytes <= bytes })
	return w.first + uint64(n)
}

// carried returns the payload of an entry for a peer; false means that the entry was superseded or has left the window.
func (w *window) carried(e *raftpb.Entry) (OutgoingPayload, bool) {
	if e.GetIndex() < w.first || e.GetIndex() > w.last() {
		return OutgoingPayload{}, false
	}
	s := w.slot(e.GetIndex())
	if s.entry.GetTerm() != e.GetTerm() {
		return OutgoingPayload{}, false
	}
	return OutgoingPayload{Payload: s.payload, At: s.location}, true
}

// discardThrough discards the entries up to and including index. They must be applied and durable.
func (w *window) discardThrough(index uint64) {
	for w.first <= index && w.head < len(w.slots) {
		s := &w.slots[w.head]
		w.prevTerm, w.memory, w.bytes = s.entry.GetTerm(), s.memory, s.bytes
		*s = slot{}
		w.head++
		w.first++
	}
	switch {
	case w.head == len(w.slots):
		w.slots, w.head = w.slots[:0], 0
	case w.head >= 1024 && w.head*2 >= len(w.slots):
		n := copy(w.slots, w.slots[w.head:])
		clear(w.slots[n:])
		w.slots, w.head = w.slots[:n], 0
	}
}

// InitialState implements raft.Storage.
func (w *window) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	hard := w.hard
	return &raftpb.HardState{Term: &hard.Term, Vote: &hard.Vote, Commit: &hard.Commit},
		proto.CloneOf(w.conf), nil
}

// Entries implements raft.Storage.
func (w *window) Entries(lo, hi, maxSize uint64) ([]*raftpb.Entry, error) {
	switch {
	case lo < w.first || w.hidden:
		return nil, raft.ErrCompacted
	case hi > w.last()+1:
		return nil, raft.ErrUnavailable
	}
	entries := make([]*raftpb.Entry, 0, hi-lo)
	size := uint64(0)
	for i := lo; i < hi; i++ {
		e := w.slot(i).entry
		size += uint64(len(e.GetData())) + 32
		if size > maxSize && len(entries) > 0 {
			break
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// Term implements raft.Storage.
func (w *window) Term(i uint64) (uint64, error) {
	switch {
	case w.hidden:
		return 0, raft.ErrCompacted
	case i+1 == w.first:
		return w.prevTerm, nil
	case i < w.first:
		return 0, raft.ErrCompacted
	case i > w.last():
		return 0, raft.ErrUnavailable
	}
	return w.slot(i).entry.GetTerm(), nil
}

// LastIndex implements raft.Storage.
func (w *window) LastIndex() (uint64, error) { return w.last(), nil }

// FirstIndex implements raft.Storage.
func (w *window) FirstIndex() (uint64, error) { return w.first, nil }

// Snapshot implements raft.Storage. While w.snapshot is nil, Raft is told to retry later.
func (w *window) Snapshot() (*raftpb.Snapshot, error) {
	if w.snapshot == nil {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return w.snapshot()
}

// reset empties the window, calling drop for each entry, and restarts it after a snapshot's index and term.
func (w *window) reset(index, term uint64, drop func(*slot)) {
	w.truncate(w.first, drop)
	w.memory, w.bytes = w.sums()
	w.slots, w.head, w.first, w.prevTerm = w.slots[:0], 0, index+1, term
}

// end identifies the last entry.
func (w *window) end() wal.LogEnd {
	term, _ := w.Term(w.last())
	return wal.LogEnd{Term: term, Index: w.last()}
}
