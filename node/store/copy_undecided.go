package store

import (
	"slices"

	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/partition"
)

// UndecidedReplicas returns the partitions with an old replica that AsideCopies does not list yet, but may. Call it
// before AsideCopies. It looks where such a replica goes, in order, so that it misses none that advances meanwhile.
func (s *Set) UndecidedReplicas(image *catalog.Image) (ids []partition.ID, _ error) {
	held := map[catalog.Numbered]bool{}
	for _, local := range s.shards.Load().All {
		diverged := local.Status().Cause == shard.Diverged // it waits for the operator, and health reports it
		for id, place := range local.Places() {
			held[catalog.Numbered{ID: catalogID(id), Number: place.Home}] = true
			if !diverged && !recovery.IsInUse(image, local.ID(), id, place) && s.mayKeep(image, id, place.Home) {
				ids = append(ids, id)
			}
		}
	}
	dropped, err := s.Keeper.FindReplicas(func(id partition.ID, home uint64) bool {
		return !held[catalog.Numbered{ID: catalogID(id), Number: home}] && s.mayKeep(image, id, home)
	})
	if err != nil {
		return nil, err
	}
	// A checkpoint describes those that become copies. Its failure is no error here, since that would also hide the
	// finished copies from the operator.
	if len(dropped) > 0 && s.checkpointer.take(s.host.Clock.Now().Add(proposalTimeout)) != nil {
		ids = append(ids, dropped...)
	}
	unreported, err := s.unreportedCopies(image)
	return append(ids, unreported...), err
}

// mayKeep reports whether the keeper may set a replica aside once its shard drops it.
func (s *Set) mayKeep(image *catalog.Image, id partition.ID, home uint64) bool {
	old := &aside.Copy{Origin: aside.Origin{Home: home}, Log: partition.Checkpoint{ID: id}}
	return s.Keeper.Dispose(image, old) != recovery.DeleteNow
}

// unreportedCopies returns the partitions of the copies on the disk that are too new for AsideCopies.
func (s *Set) unreportedCopies(image *catalog.Image) (ids []partition.ID, _ error) {
	copies, err := aside.List(s.host.Disk)
	reported := s.Keeper.AsideCopies()
	for _, c := range copies {
		same := func(r *aside.Copy) bool { return r.ID == c.ID }
		if c.Unreadable == nil && !slices.ContainsFunc(reported, same) && s.Keeper.Dispose(image, c) != recovery.DeleteNow {
			ids = append(ids, c.Log.ID)
		}
	}
	return ids, err
}
