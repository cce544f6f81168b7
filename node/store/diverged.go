package store

import (
	"errors"
	"fmt"
	"slices"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/wal"
)

// mayHaveOtherHistory reports whether a replica must not serve repairs, because its records may not be its shard's. One that
// has retired for another reason never meets a leader again, and may have the only copy.
func mayHaveOtherHistory(status *shard.Status) bool {
	return status.Cause == shard.Diverged || (status.Uncompared && !status.Retired())
}

// saveCommitIndexes lets a volume snapshot show which entries of its idle shards were committed.
func (s *Set) saveCommitIndexes() {
	for _, local := range s.shards.Load().All {
		local.SaveCommit()
	}
}

// createdByOtherHistory reports whether a local shard of partitions was created by cluster metadata that the image does not
// continue. The image must be newer than the start of this node.
func createdByOtherHistory(image *catalog.Image, local *shard.Shard) bool {
	if listed, ok := image.Shard(local.ID()); ok {
		return !sameShard(listed, local)
	}
	return local.ID() >= image.NextShard
}

// sameShard reports whether a local shard is the one that the catalog lists under its id. Members never change, but each
// history assigns the ids anew.
func sameShard(listed *catalog.Shard, local *shard.Shard) bool {
	for _, m := range local.Members() {
		same := func(l catalog.Member) bool { return l.Replica == m.Replica && l.Node == m.Node }
		if m.Node >= 0 && !slices.ContainsFunc(listed.Members, same) {
			return false
		}
	}
	return len(listed.Members) == len(local.Members())
}

// DivergedReplica is a replica from another history than its shard's leader.
type DivergedReplica struct {
	shard.DivergedPeer
	// Metadata is set for a replica of the catalog.
	Metadata bool
}

// DivergedReplicas lists those of this node, and those of the shards that it leads. Only a leader knows Overtaken.
func (s *Set) DivergedReplicas() (all []DivergedReplica) {
	for id, local := range s.shards.Load().All {
		status := local.Status()
		if status.Cause == shard.Diverged {
			all = append(all, DivergedReplica{shard.DivergedPeer{Node: s.o.Node}, id == 0})
		}
		for _, p := range status.DivergedPeers {
			all = append(all, DivergedReplica{p, id == 0})
		}
	}
	return all
}

// OfflineDiverged describes the replicas from another history in a data directory.
type OfflineDiverged struct {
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
func DiscardDiverged(h host.Host, o wal.Options, discard bool) (found OfflineDiverged, err error) {
	d, err := openOffline(h, o)
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	logged, err := shard.ReadSurvivor(d.catalog)
	if err != nil {
		return found, err
	}
	m, err := d.metadataWith(h, logged.Commands)
	if err != nil {
		return found, err
	}
	shards := slices.DeleteFunc(slices.Clone(d.shards), func(s wal.RecoveredShard) bool { return !shard.HasDiverged(s) })
	found = OfflineDiverged{Node: d.identity.Node, Metadata: shard.HasDiverged(d.catalog), Shards: len(shards), Partitions: []string{}}
	for _, s := range shard.SurveyOf(shards) {
		name := catalog.ID(s.Partition.Topic).String()
		if t, ok := m.image.StoredTopic(s.Partition.Topic); ok {
			name = t.Name
		}
		found.Partitions = append(found.Partitions, fmt.Sprintf("%s-%d", name, s.Partition.Index))
	}
	slices.Sort(found.Partitions)
	if !discard {
		return found, nil
	}
	// The next start deletes the partitions' directories as orphans, and creates the shards that the catalog lists.
	for _, s := range shards {
		if err := d.write(h, wal.Append{Shard: s.ID, Forget: true}); err != nil {
			return found, err
		}
	}
	if found.Metadata {
		return found, d.emptyCatalog(h)
	}
	return found, nil
}

// emptyCatalog replaces the catalog's replica with that of a member that has not received anything yet.
func (d *offlineDirectory) emptyCatalog(h host.Host) error {
	replica, members, joins, err := catalogReplica(&d.identity, wal.RecoveredShard{})
	if err != nil {
		return err
	}
	if err := d.write(h, wal.Append{Forget: true}); err != nil {
		return err
	}
	return d.write(h, shard.FirstAppend(&shard.Options{Replica: replica, Members: members, Joins: joins}))
}
