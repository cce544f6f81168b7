package shard

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/sections"
	"millrace/node/shard/internal/entry"
	"millrace/wal"
)

// Survivor is a catalog replica that is to become the only voter after the quorum was lost. It is read and modified
// while its node is stopped.
type Survivor struct {
	Replica uint64
	Members []Member
	// Term is the replica's current term, and Index its last log index.
	Term, Index uint64
	// Retired is the reason if the replica had retired after losing entries, or "".
	Retired string
	// Commands lists the commands logged after the checkpoint, including those that may not have been committed.
	Commands []LoggedCommand

	hasLineage bool
}

// LoggedCommand is a command in the log.
type LoggedCommand struct {
	Index uint64
	Wall  int64
	Data  []byte
}

// SurvivorGap is added to a survivor's index and term. It is assumed to exceed anything that the lost replicas logged, so
// that no index or term is reused, and a lost replica that returns gets the survivor's snapshot.
const SurvivorGap = 1 << 20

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
	s := &Survivor{
		Replica: replica, Members: members, Term: max(state.term, recovered.HardState.Term), Index: state.index,
		Retired:    state.retired,
		hasLineage: slices.ContainsFunc(recovered.State, func(state wal.State) bool { return state.Key == stateLeaderships }),
	}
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
	reader, err := entry.Read(e.Data)
	if err != nil {
		return err
	}
	for rec := (entry.Record{}); ; {
		more, err := reader.Next(&rec)
		if err != nil || !more {
			return err
		}
		if rec.Kind == entry.KindCommand {
			s.Commands = append(s.Commands, LoggedCommand{e.Index, reader.Wall, rec.Body})
		}
	}
}

// ForceSoleVoter returns the WAL append that makes this replica the only voter, and all other members learners. records
// are the Machine's changed state records.
func (s *Survivor) ForceSoleVoter(records []wal.State) wal.Append {
	conf := &raftpb.ConfState{Voters: []uint64{s.Replica}}
	var members []Member
	for _, m := range s.Members {
		if slices.ContainsFunc(members, func(o Member) bool { return o.Replica == m.Replica }) {
			continue
		}
		m.Learner = m.Replica != s.Replica
		if m.Learner {
			conf.Learners = append(conf.Learners, m.Replica)
		}
		members = append(members, m)
	}
	if s.hasLineage {
		// The operator has chosen this log. With its earlier history unknown, it replaces that of other survivors.
		records = append(records, wal.State{Key: stateLeaderships})
	}
	state := shardState{replica: s.Replica, members: members, conf: conf}
	index, term := s.Index+SurvivorGap, s.Term+SurvivorGap
	return wal.Append{
		HardState: &wal.HardState{Term: term, Commit: index},
		State:     append(records, state.next(index, term, index, term)), Compact: index,
	}
}
