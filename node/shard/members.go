package shard

import (
	"encoding/binary"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/sections"
	"millrace/wal"
)

// replicas are the raft ids of members.
func replicas(members []Member) []uint64 {
	ids := make([]uint64, len(members))
	for i, m := range members {
		ids[i] = m.Replica
	}
	return ids
}

// sameMembers compares what is recorded with what is asked for. Records of version 0 know the replica numbers only.
func sameMembers(recorded, asked []Member) bool {
	return slices.EqualFunc(recorded, asked, func(a, b Member) bool {
		return a == b || a.Replica == b.Replica && (a.Node < 0 || b.Node < 0)
	})
}

// alone says that the shard has one replica.
func (r *replica) alone() bool { return len(r.others.members) == 1 }

// nodeOf is the node where a replica lives, -1 when it is none of the members.
func nodeOf(members []Member, replica uint64) int32 {
	for _, m := range members {
		if m.Replica == replica {
			return m.Node
		}
	}
	return -1
}

// shardState is the "shard" record.
type shardState struct {
	replica uint64
	members []Member
	// conf is others.conf as of index: nil when the members have never changed.
	conf *raftpb.ConfState
	// index and term are the checkpoint's: of the last entry that it holds.
	index, term uint64
	// compact and compactTerm are of the last entry that the write-ahead log was told to forget; never behind index.
	compact, compactTerm uint64
	// retired is replica.retired. Only a record that has it is of retiredVersion, which older releases refuse.
	retired string
	// fence is the number of the fence that this replica has promised to respect, 0 without one. A record that has it is of
	// fencedVersion.
	fence uint64
}

func encodeShard(s shardState) []byte {
	version := byte(shardVersion)
	switch {
	case s.fence != 0:
		version = fencedVersion
	case s.conf != nil:
		version = changedVersion
	case s.retired != "":
		version = retiredVersion
	}
	b := append(make([]byte, 0, smallStateGuess), version)
	b = binary.AppendUvarint(b, s.replica)
	b = appendMembers(b, s.members)
	if s.conf != nil {
		b = appendConf(b, s.conf)
	}
	for _, v := range []uint64{s.index, s.term, s.compact, s.compactTerm} {
		b = binary.AppendUvarint(b, v)
	}
	if s.fence != 0 {
		b = binary.AppendUvarint(b, s.fence)
	}
	return append(b, s.retired...)
}

// Recorded returns the number of this node's replica of a recovered shard, and all members.
func Recorded(recovered wal.RecoveredShard) (replica uint64, members []Member, err error) {
	i := slices.IndexFunc(recovered.State, func(state wal.State) bool { return state.Key == stateShard })
	if i < 0 {
		return 0, nil, fmt.Errorf("the write-ahead log is corrupt (no record of shard %d): restore the data directory from a backup", recovered.ID)
	}
	state, err := decodeShard(recovered.State[i].Value)
	if err != nil {
		return 0, nil, fmt.Errorf("recover shard %d: %w", recovered.ID, err)
	}
	return state.replica, state.members, nil
}

// decodeShard reads a record of any version. In version 0 the members are replica numbers only, and what is in the
// checkpoint is compacted.
func decodeShard(b []byte) (s shardState, err error) {
	if len(b) == 0 || b[0] > fencedVersion {
		return s, fmt.Errorf("record %q is corrupt, or was written by a newer release", stateShard)
	}
	version, f := b[0], sections.Fields{Left: b[1:]}
	s.replica = f.Unsigned()
	if version > 0 {
		s.members = readMembers(&f)
	} else {
		for n := f.Count(1); n > 0; n-- {
			s.members = append(s.members, Member{Replica: f.Unsigned(), Node: -1})
		}
	}
	if version == changedVersion {
		s.conf = readConf(&f)
		markLearners(s.members, s.conf)
	}
	s.index, s.term = f.Unsigned(), f.Unsigned()
	s.compact, s.compactTerm = s.index, s.term
	if version > 0 {
		s.compact, s.compactTerm = f.Unsigned(), f.Unsigned()
	}
	if version == fencedVersion {
		s.fence = f.Unsigned()
	}
	if version >= retiredVersion {
		s.retired = string(f.Bytes(len(f.Left)))
	}
	if !f.Whole() || s.compact > s.index || (version == retiredVersion || version == fencedVersion) && s.retired == "" {
		err = fmt.Errorf("record %q is corrupt", stateShard)
	}
	return s, err
}
