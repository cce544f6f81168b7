package offline

import (
	"errors"
	"fmt"
	"slices"

	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/wal"
)

// Diverged describes the replicas from another history in a data directory.
type Diverged struct {
	Node int32 `json:"broker"`
	// Metadata is set if the cluster metadata is among them. Shards counts the others.
	Metadata bool `json:"metadata"`
	Shards   int  `json:"shards"`
	// Partitions names the partitions of those shards. A topic that the directory's metadata lacks is named by its id.
	Partitions []string `json:"partitions"`
}

// DiscardDiverged describes the replicas in the data directory of a stopped node that have retired because they are from
// another history. With discard it also empties them, so that they catch up with their leaders after the next start.
//
// That loses nothing of the leaders' history: a majority has confirmed it without these replicas, which have acknowledged
// nothing in it since the two diverged.
func DiscardDiverged(h host.Host, o wal.Options, discard bool) (found Diverged, err error) {
	d, err := datadir.OpenStopped(h, o)
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	logged, err := shard.ReadSurvivor(d.Catalog)
	if err != nil {
		return found, err
	}
	_, image, err := d.Metadata(logged.Commands)
	if err != nil {
		return found, err
	}
	shards := slices.DeleteFunc(slices.Clone(d.Shards), func(s wal.RecoveredShard) bool { return !shard.HasDiverged(s) })
	found = Diverged{Node: d.Identity.Node, Metadata: shard.HasDiverged(d.Catalog), Shards: len(shards), Partitions: []string{}}
	for _, s := range shard.SurveyOf(shards) {
		name := catalog.ID(s.Partition.Topic).String()
		if t, ok := image.StoredTopic(s.Partition.Topic); ok {
			name = t.Name
		}
		found.Partitions = append(found.Partitions, fmt.Sprintf("%s-%d", name, s.Partition.Index))
	}
	slices.Sort(found.Partitions)
	if !discard {
		return found, nil
	}
	// The next start deletes the partitions' directories, which it knows by these records, and creates the shards that
	// the catalog lists.
	for _, s := range shards {
		if err := d.Write(h, wal.Append{Shard: s.ID, Forget: true}); err != nil {
			return found, err
		}
	}
	if found.Metadata {
		return found, emptyCatalog(h, d)
	}
	return found, nil
}

// emptyCatalog replaces the catalog's replica with that of a member that has not received anything yet.
func emptyCatalog(h host.Host, d *datadir.Stopped) error {
	replica, members, joins, err := datadir.CatalogReplica(&d.Identity, wal.RecoveredShard{})
	if err != nil {
		return err
	}
	if err := d.Write(h, wal.Append{Forget: true}); err != nil {
		return err
	}
	return d.Write(h, shard.FirstAppend(&shard.Options{Replica: replica, Members: members, Joins: joins}))
}
