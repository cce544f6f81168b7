package shard

import (
	"slices"
	"strconv"
	"strings"

	"millrace/partition"
	"millrace/wal"
)

// statePart begins the keys of the parts of a partition.CheckpointChain, since feature level 11.
const statePart = "partition-edits/"

func partKey(id string, number int) string { return statePart + id + "/" + strconv.Itoa(number) }

// findState returns the value of a key in records that are sorted by key, or nil.
func findState(state []wal.State, key string) []byte {
	i, found := slices.BinarySearchFunc(state, key, func(s wal.State, key string) int {
		return strings.Compare(s.Key, key)
	})
	if !found {
		return nil
	}
	return state[i].Value
}

// chainOf returns the chain of a partition's state records. It belongs to their keys and not to a hostedPartition,
// because a partition that is dropped and added again overwrites the records of its earlier copy.
func (s *partitions) chainOf(id partition.ID) *partition.CheckpointChain {
	if s.chains[id] == nil {
		s.chains[id] = &partition.CheckpointChain{}
	}
	return s.chains[id]
}

// appendDeletions appends the deletion of all state records of a partition's log.
func (s *partitions) appendDeletions(state []wal.State, id partition.ID) []wal.State {
	name := id.String()
	for n := range s.chainOf(id).Parts() {
		state = append(state, wal.State{Key: partKey(name, n)})
	}
	delete(s.chains, id)
	return append(state, wal.State{Key: statePartition + name})
}
