package store

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/partition"
)

// UnlistedReplicas returns the partitions of which the disk has another replica than the one that an image lists. Such
// a replica may yet be set aside. Its directory outlasts that step, so aside.List finds it if an earlier call has not.
func (s *Set) UnlistedReplicas(image *catalog.Image) ([]partition.ID, error) {
	return s.Keeper.FindReplicas(func(id partition.ID, home uint64) bool { return !s.isListed(image, id, home) })
}

func (s *Set) isListed(image *catalog.Image, id partition.ID, home uint64) bool {
	t, p, exists := image.Partition(catalogID(id))
	if !exists || max(home, catalog.Recovered) != max(p.Moved, catalog.Recovered) {
		return false
	}
	_, code := s.follow(t, id.Index)
	return code == wire.ErrNone
}
