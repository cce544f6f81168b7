package shard

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/limits"
	"millrace/internal/base/sections"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/wal"
)

const (
	// stateLeaderships is the key of the state record with the lineage as of the checkpoint.
	stateLeaderships   = "leaderships"
	minLeadershipBytes = 11
)

// leadership is one leader's part of a Raft log. A majority that returns to a snapshot repeats terms, but not the random id.
type leadership struct {
	id, term uint64
	// first is the index of the entry with the id. The leadership ends where the next one begins.
	first uint64
	// wrote is set once an entry of the leadership with batches is applied.
	wrote bool
}

// lineage lists the newest leaderships of a Raft log, in log order. Entries before the first are of unknown origin.
type lineage []leadership

// at returns the id of the leadership that wrote an index of the log, or 0 if that is unknown.
func (l lineage) at(index uint64) uint64 {
	if known := l.through(index); len(known) > 0 {
		return known[len(known)-1].id
	}
	return 0
}

// through returns the lineage of the entries up to an index.
func (l lineage) through(index uint64) lineage {
	n := len(l)
	for n > 0 && l[n-1].first > index {
		n--
	}
	return l[:n]
}

// endsIn reports whether the last leadership has the given term.
func (l lineage) endsIn(term uint64) bool { return len(l) > 0 && l[len(l)-1].term == term }

// note adds the leadership that an appended entry begins, if it begins one.
func (l *lineage) note(h host.Host, e *raftpb.Entry) {
	if !beginsLeadership(e) {
		return
	}
	id, _ := entry.Leadership(e.GetData())
	*l = append(*l, leadership{id: id, term: e.GetTerm(), first: e.GetIndex()})
	if excess := len(*l) - limits.Leaderships.On(h); excess > 0 {
		limits.Leaderships.Reach(h)
		*l = (*l)[excess:]
	}
}

// noteWrite records that the entry at an index has batches, and is applied.
func (l lineage) noteWrite(index uint64) {
	if known := l.through(index); len(known) > 0 {
		known[len(known)-1].wrote = true
	}
}

// wroteFrom reports whether a leadership that began at or after an index has committed batches.
func (l lineage) wroteFrom(index uint64) bool {
	return slices.ContainsFunc(l, func(x leadership) bool { return x.wrote && x.first >= index })
}

// forkFrom returns where the leaderships begin that are newer than all that l shares with other.
func (l lineage) forkFrom(other lineage) uint64 {
	for _, x := range slices.Backward(l) {
		if slices.ContainsFunc(other, func(o leadership) bool { return o.id == x.id }) {
			return x.first + 1
		}
	}
	return 0
}

// repeatsTermOf reports whether both have a leadership of one term, with different ids. Raft elects one leader for a term,
// so only a return to a snapshot causes that.
func (l lineage) repeatsTermOf(other lineage) bool {
	for len(l) > 0 && len(other) > 0 {
		switch {
		case l[0].term < other[0].term:
			l = l[1:]
		case l[0].term > other[0].term:
			other = other[1:]
		case l[0].id != other[0].id:
			return true
		default:
			l, other = l[1:], other[1:]
		}
	}
	return false
}

// appendTo appends the encoding of l, which is empty for an empty lineage.
func (l lineage) appendTo(b []byte) []byte {
	for _, x := range l {
		b = binary.LittleEndian.AppendUint64(b, x.id)
		b = binary.AppendUvarint(b, x.term)
		b = binary.AppendUvarint(b, x.first)
		wrote := byte(0)
		if x.wrote {
			wrote = 1
		}
		b = append(b, wrote)
	}
	return b
}

// readLineage reads all that is left of f. It fails f unless terms and indexes ascend.
func readLineage(f *sections.Fields) (l lineage) {
	var previous leadership
	for len(f.Left) >= minLeadershipBytes {
		x := leadership{id: binary.LittleEndian.Uint64(f.Bytes(8)), term: f.Unsigned(), first: f.Unsigned(), wrote: f.Byte() == 1}
		if x.term <= previous.term || x.first <= previous.first || len(l) == limits.Leaderships.Production {
			f.Fail()
			return nil
		}
		l, previous = append(l, x), x
	}
	return l
}

// beginsLeadership reports whether an entry consists of a leadership record.
func beginsLeadership(e *raftpb.Entry) bool {
	_, identifies := entry.Leadership(e.GetData())
	return identifies && e.GetType() == raftpb.EntryNormal
}

// identifiesLeaderships reports whether this replica's leaderships get ids. A shard of partitions with one
// replica never gets a second.
func (r *replica) identifiesLeaderships() bool { return !r.alone() || r.id == 0 }

// extendLineage brings the lineage up to date with entries that are about to replace the log from their first index on.
//
// It also puts a new id into the empty entry with which Raft begins this replica's term. An entry of its own for the id would
// leave the term's first entry unidentified. Raft's log and its outgoing appends point to the same entry, and nothing has
// been sent or stored yet.
func (r *replica) extendLineage(entries []*raftpb.Entry) {
	if len(entries) == 0 {
		return
	}
	r.lineage = r.lineage.through(entries[0].GetIndex() - 1)
	for _, e := range entries {
		unidentified := len(e.GetData()) == 0 && e.GetType() == raftpb.EntryNormal && !r.lineage.endsIn(e.GetTerm())
		if unidentified && !r.stash.has(e.GetIndex(), e.GetTerm()) && r.identifiesLeaderships() {
			e.Data = entry.NewLeadership(max(r.host.Random.Uint64("shard.leadership"), 1))
		}
		r.lineage.note(r.host, e)
	}
}

// identifyLate proposes an entry for the id of a leadership that has none, and reports whether it did.
func (r *replica) identifyLate() bool {
	if r.lineage.endsIn(r.term) || !r.identifiesLeaderships() {
		return false
	}
	return r.node.Step(&raftpb.Message{Type: raftpb.MsgProp.Enum(), From: &r.o.Replica, Entries: []*raftpb.Entry{{}}}) == nil
}

// saveLineage appends the state record of the lineage up to an index, unless the WAL has the same.
func (r *replica) saveLineage(state []wal.State, index uint64) []wal.State {
	encoded := r.lineage.through(index).appendTo(nil)
	if bytes.Equal(encoded, r.savedLineage) {
		return state
	}
	r.savedLineage = encoded
	return append(state, wal.State{Key: stateLeaderships, Value: encoded})
}

// recoverLineage restores the lineage from the checkpoint and the entries after it.
func (r *replica) recoverLineage(state []wal.State) error {
	if i := slices.IndexFunc(state, func(s wal.State) bool { return s.Key == stateLeaderships }); i >= 0 {
		f := sections.Fields{Left: state[i].Value}
		r.lineage, r.savedLineage = readLineage(&f), state[i].Value
		if !f.Whole() {
			return fmt.Errorf("record %q is corrupt", stateLeaderships)
		}
	}
	for index := r.applied + 1; index <= r.window.last(); index++ {
		r.lineage.note(r.host, r.window.slot(index).entry)
	}
	r.uncompared = len(r.lineage) > 0 && !r.alone()
	return nil
}
