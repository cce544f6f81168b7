package shard

import (
	"encoding/binary"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/sections"
	"millrace/wal"
)

// replicas returns the replica numbers (Raft IDs) of members.
func replicas(members []Member) []uint64 {
	ids := make([]uint64, len(members))
	for i, m := range members {
		ids[i] = m.Replica
	}
	return ids
}

// sameMembers reports whether the members in the shard's state record equal the configured ones. Version 0 records have
// no nodes, so only replica numbers are compared for them.
func sameMembers(recorded, asked []Member) bool {
	return slices.EqualFunc(recorded, asked, func(a, b Member) bool {
		return a == b || (a.Replica == b.Replica && (a.Node < 0 || b.Node < 0))
	})
}

// alone reports whether the shard has one replica.
func (r *raftState) alone() bool { return len(r.tracker.members) == 1 }

// nodeOf returns the ID of the node that hosts a replica, or -1 if the replica is not in members.
func nodeOf(members []Member, replica uint64) int32 {
	for _, m := range members {
		if m.Replica == replica {
			return m.Node
		}
	}
	return -1
}

// shardState is the decoded "shard" state record in the WAL.
type shardState struct {
	replica uint64
	members []Member
	// conf is the Raft configuration as of index, or nil if the membership has never changed.
	conf *raftpb.ConfState
	// index and term identify the last entry that the checkpoint includes.
	index, term uint64
	// compact and compactTerm identify the last entry that the WAL may discard. Invariant: compact <= index.
	compact, compactTerm uint64
	// retired is why the replica stopped participating, or "". It needs a record version >= retiredVersion, so a
	// release that would ignore it refuses to start.
	retired string
	// fence is the number passed to Shard.PromiseFence, or 0. A record with a fence has fencedVersion.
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

// decodeShard decodes a "shard" state record of any version. In version 0, members have only replica numbers, and
// compact == index.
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
	needsReason := version == retiredVersion || version == fencedVersion
	if !f.Whole() || s.compact > s.index || (needsReason && s.retired == "") {
		err = fmt.Errorf("record %q is corrupt", stateShard)
	}
	return s, err
}
