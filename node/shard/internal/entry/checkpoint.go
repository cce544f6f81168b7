package entry

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/base/sections"
	"millrace/partition"
	"millrace/wal"
)

// The versions of a partition's state record. Only movedVersion has migration state.
const (
	stateVersion = 0
	movedVersion = 1
)

// The prefixes of the keys of a partition's state record, and of the parts of its partition.CheckpointChain.
const (
	statePartition = "partition/"
	statePart      = "partition-edits/"
)

func partKey(id string, number int) string { return statePart + id + "/" + strconv.Itoa(number) }

// FindState returns the value of a key in records that are sorted by key, or nil.
func FindState(state []wal.State, key string) []byte {
	i, found := slices.BinarySearchFunc(state, key, func(s wal.State, key string) int {
		return strings.Compare(s.Key, key)
	})
	if !found {
		return nil
	}
	return state[i].Value
}

// PartitionRecord is a decoded "partition/..." state record.
type PartitionRecord struct {
	PartitionMeta
	partition.Checkpoint
	// Chain tells how the checkpoint is stored, so that the next one can continue it.
	Chain *partition.CheckpointChain
}

// AppendRecords appends the state records that store a checkpoint of a partition. It uses movedVersion only for a
// partition with migration state.
func (r *PartitionMeta) AppendRecords(state []wal.State, id partition.ID, u partition.ChainUpdate) []wal.State {
	version := byte(stateVersion)
	if r.HasMigration() {
		version = movedVersion
	}
	b := binary.AppendVarint([]byte{version}, int64(r.Base))
	if version == movedVersion {
		b = putMigration(b, r.Home, r.Migration)
	}
	name := id.String()
	for i, part := range u.Parts {
		state = append(state, wal.State{Key: partKey(name, u.First+i), Value: part})
	}
	return append(state, wal.State{Key: statePartition + name, Value: append(b, u.Head...)})
}

// AppendDeletions appends the deletion of a partition's state record, and of the parts of its chain.
func AppendDeletions(state []wal.State, id partition.ID, chain *partition.CheckpointChain) []wal.State {
	name := id.String()
	for n := range chain.Parts() {
		state = append(state, wal.State{Key: partKey(name, n)})
	}
	return append(state, wal.State{Key: statePartition + name})
}

// IsPartitionRecord reports whether a state record is one for DecodePartition.
func IsPartitionRecord(s wal.State) bool { return strings.HasPrefix(s.Key, statePartition) }

// PartitionOfKey returns the partition whose state record has a key, or false for another key.
func PartitionOfKey(key string) (partition.ID, bool) {
	name, ok := strings.CutPrefix(key, statePartition)
	if !ok {
		return partition.ID{}, false
	}
	id, _, ok := ParseDirectory(name)
	return id, ok
}

// DecodePartition decodes a "partition/..." state record, with its parts from all records of the shard.
func DecodePartition(s wal.State, all []wal.State) (r PartitionRecord, err error) {
	fail := func(err error) (PartitionRecord, error) {
		return r, fmt.Errorf("read the checkpoint record %q: %w", s.Key, err)
	}
	f := sections.Fields{Left: s.Value}
	version := f.Byte()
	if f.Bad || version > movedVersion {
		return fail(fmt.Errorf("corrupt, or written by a newer release"))
	}
	r.Base = f.Int32()
	if version == movedVersion {
		r.Home, r.Migration = takeMigration(&f)
	}
	if f.Bad {
		return fail(fmt.Errorf("corrupt record"))
	}
	name := strings.TrimPrefix(s.Key, statePartition)
	part := func(number int) []byte { return FindState(all, partKey(name, number)) }
	if r.Checkpoint, r.Chain, err = partition.DecodeChain(f.Left, part); err != nil {
		return fail(err)
	}
	if name != r.ID.String() {
		return fail(fmt.Errorf("it belongs to partition %s", r.ID))
	}
	return r, nil
}
