package shard

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/sections"
	"millrace/wal"
)

// Survivor is a catalog replica that is to become the only voter after the quorum was lost. It is read and modified while its
// node is stopped.
type Survivor struct {
	Replica uint64
	Members []Member
	// Term and Index are those of its last entry.
	Term, Index uint64
	// Retired says that the replica had lost entries before; empty when it had not.
	Retired string
	// Commands are those behind its checkpoint, also those of which nobody knows whether they were committed.
	Commands []Logged
}

// Logged is a command in the log.
type Logged struct {
	Index uint64
	Wall  int64
	Data  []byte
}

// Ahead is by how much a survivor goes on behind its last entry, and in a later term. Nothing that lost replicas may have logged comes so
// far: numbers are never given twice, and a lost replica that comes back gets the state of the survivor.
const Ahead = 1 << 20

// ReadSurvivor reads the replica from what the write-ahead log recovered.
func ReadSurvivor(recovered wal.RecoveredShard) (*Survivor, error) {
	replica, members, err := Recorded(recovered)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(recovered.State, func(state wal.State) bool { return state.Key == stateShard })
	state, err := decodeShard(recovered.State[i].Value)
	if err != nil {
		return nil, err
	}
	s := &Survivor{Replica: replica, Members: members, Term: max(state.term, recovered.HardState.Term), Index: state.index, Retired: state.retired}
	for _, e := range recovered.Entries {
		if e.Index <= state.index {
			continue
		}
		s.Index = e.Index
		if err := s.read(&e); err != nil {
			return nil, fmt.Errorf("read entry %d: %w", e.Index, err)
		}
	}
	return s, nil
}

func (s *Survivor) read(e *wal.Entry) error {
	if raftpb.EntryType(e.Type) != raftpb.EntryNormal {
		c, err := readChange(e.Data)
		if err == nil && len(c.GetContext()) > 0 {
			s.Members = append(s.Members, readMembers(&sections.Fields{Left: c.GetContext()})...)
		}
		return err
	}
	if len(e.Data) == 0 {
		return nil
	}
	entry, err := readEntry(e.Data)
	if err != nil {
		return err
	}
	for rec := (record{}); ; {
		more, err := entry.next(&rec)
		if err != nil || !more {
			return err
		}
		if rec.kind == kindCommand {
			s.Commands = append(s.Commands, Logged{e.Index, entry.wall, rec.command})
		}
	}
}

// GoOn is the append to the write-ahead log that makes the replica the only one with a vote. The others learn from it. The records are
// those of the Machine that have changed.
func (s *Survivor) GoOn(records []wal.State) wal.Append {
	conf := &raftpb.ConfState{Voters: []uint64{s.Replica}}
	var members []Member
	for _, m := range s.Members {
		if slices.ContainsFunc(members, func(o Member) bool { return o.Replica == m.Replica }) {
			continue
		}
		if m.Learner = m.Replica != s.Replica; m.Learner {
			conf.Learners = append(conf.Learners, m.Replica)
		}
		members = append(members, m)
	}
	state := shardState{replica: s.Replica, members: members, conf: conf}
	index, term := s.Index+Ahead, s.Term+Ahead
	return wal.Append{
		HardState: &wal.HardState{Term: term, Commit: index}, State: append(records, state.next(index, term, index, term)), Compact: index,
	}
}
