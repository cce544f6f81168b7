package store

import (
	"errors"
	"strings"

	"millrace/net/wire"
	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
)

// AfterRecovery reports whether a cluster has had a recovery or an accepted loss, so that brokers may have orphaned
// copies of partitions.
func AfterRecovery(image *catalog.Image) bool {
	return mayHaveOrphans(image) || image.HasDocument(catalog.RemoteLoss)
}

// mayHaveOrphans reports whether the catalog was recovered, or a partition has lost records or all its replicas.
func mayHaveOrphans(image *catalog.Image) bool {
	return image.Generation > 1 || image.HasLosses() || hasLostShard(image)
}

// CopyHolders returns the brokers that can have such copies: all whose data directories are not declared lost.
func CopyHolders(image *catalog.Image) (ids []int32) {
	for _, b := range image.Brokers.All {
		if !declaredLost(image, b.Directory) {
			ids = append(ids, b.Node)
		}
	}
	return ids
}

// UnlistedReplicas returns the partitions of which the disk has another replica than the one that an image lists. Such
// a replica may yet be set aside. Its directory outlasts that step, so aside.List finds it if an earlier call has not.
func (s *Set) UnlistedReplicas(image *catalog.Image) ([]partition.ID, error) {
	return s.findReplicas(func(id partition.ID, home uint64) bool { return !s.isListed(image, id, home) })
}

// findReplicas returns the partitions of the replica directories that match.
func (s *Set) findReplicas(match func(id partition.ID, home uint64) bool) (ids []partition.ID, _ error) {
	names, err := s.host.Disk.List(shard.PartitionsDir)
	for _, name := range names {
		dir := strings.TrimSuffix(name, "/")
		if shard.PartitionsDir+"/"+dir == shard.SparesDir {
			continue // it is named like a replica
		}
		if id, home, isReplica := shard.ParseDirectory(dir); isReplica && match(id, home) {
			ids = append(ids, id)
		}
	}
	return ids, err
}

func (s *Set) isListed(image *catalog.Image, id partition.ID, home uint64) bool {
	t, p, exists := image.Partition(catalogID(id))
	if !exists || max(home, catalog.Recovered) != max(p.Moved, catalog.Recovered) {
		return false
	}
	_, code := s.follow(t, id.Index)
	return code == wire.ErrNone
}

// WithOfflineCopies locks the data directory of a stopped node, and calls use with the node's id and its copies.
// All their offsets count as missing, because the partitions may have lost more since the node compared them.
func WithOfflineCopies(h host.Host, use func(node int32, copies []*aside.Copy) error) (err error) {
	_, lock, err := lockOffline(h)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	identity, err := readMeta(h.Disk)
	if err != nil {
		return err
	}
	copies, err := aside.List(h.Disk)
	if err != nil {
		return err
	}
	for i, c := range copies {
		if c.Compared {
			copies[i] = withoutComparison(c)
		}
	}
	return use(identity.Node, copies)
}
