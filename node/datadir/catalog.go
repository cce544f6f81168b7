package datadir

import (
	"errors"
	"strings"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/wal"
)

// stateCatalog is the key prefix of the catalog's records in a checkpoint of shard 0.
const stateCatalog = "catalog/"

// This does not compile if a record's key could exceed the WAL's limit.
const _ = uint(wal.MaxKey - len(stateCatalog) - catalog.MaxRecordKey)

// CatalogStates returns the records of a catalog as the state of shard 0.
func CatalogStates(records []catalog.Record) []wal.State {
	var state []wal.State
	for _, record := range records {
		state = append(state, wal.State{Key: stateCatalog + record.Key, Value: record.Value})
	}
	return state
}

// RestoreCatalog builds an image from the checkpoint or snapshot records of shard 0.
func RestoreCatalog(state []wal.State, knows level.Level) (*catalog.Image, error) {
	var records []catalog.Record
	for _, s := range state {
		if name, ok := strings.CutPrefix(s.Key, stateCatalog); ok {
			records = append(records, catalog.Record{Key: name, Value: s.Value})
		}
	}
	return catalog.Restore(records, knows)
}

// SplitRecovered separates shard 0 from the other recovered shards. It fails if there are shards without shard 0, or in
// a directory that belongs to no cluster.
func SplitRecovered(
	identity *Identity, recovered []wal.RecoveredShard,
) (own wal.RecoveredShard, others []wal.RecoveredShard, err error) {
	if len(recovered) == 0 {
		return own, nil, nil
	}
	if recovered[0].ID != 0 || !identity.Formed() {
		return own, nil, errors.New("the write-ahead log is corrupt (it has shards but no cluster metadata): " +
			"restore the data directory from a backup")
	}
	return recovered[0], recovered[1:], nil
}

// CatalogReplica returns this node's replica number in the catalog shard and all known members. joins is true for a new
// replica, which gets its first state from the leader.
func CatalogReplica(i *Identity, own wal.RecoveredShard) (replica uint64, members []shard.Member, joins bool, err error) {
	if len(own.State) > 0 {
		replica, members, err = shard.Recorded(own)
		// Older single-node releases did not record a member's node and directory.
		for n := range members {
			if m := &members[n]; m.Node < 0 && m.Replica == replica {
				m.Node, m.Directory = i.Node, i.Directory
			}
		}
		return replica, members, false, err
	}
	for _, m := range i.Controllers {
		members = append(members, shard.Member{Replica: m.Replica, Node: m.Node, Directory: m.Directory})
	}
	self, _ := i.Controller(i.Node)
	return self.Replica, members, i.Replica != 0, nil
}
