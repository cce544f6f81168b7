package store

import (
	"strings"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
)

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
