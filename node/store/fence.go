package store

import (
	"cmp"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/queue"
)

// The catalog fences a shard that has lost its quorum. Its remaining replicas promise never to participate in it again. The
// catalog then names the authoritative replica, from which the partitions move as if they were sealed. See "Quorum loss" in the
// package comment.

// remnant describes one member's replica of a shard that has lost its quorum.
type remnant struct {
	node    int32
	replica uint64
	// fence is the number of the fence that the replica has promised to respect; 0 without one. lost says that it has lost its log.
	fence uint64
	lost  bool
	// term and index are those of the last entry that it has logged.
	term, index uint64
	// gaps are what partitions that live in the shard lack there.
	gaps []gap
}

// gap is how many offsets a partition lacks.
type gap struct {
	id      catalog.PartitionID
	offsets int64
}

// quorumLost reports whether a shard has lost its quorum, and whether the remaining members can prove that nothing is missing:
// every acknowledged entry is in the logs of a majority, and so in one of theirs.
func quorumLost(members, there int) (lost, provable bool) {
	majority := members/2 + 1
	return there < majority, there > members-majority
}

// bestRemnant picks the authoritative replica of a fenced shard, and reports whether it provably has all acknowledged records.
// It is a pure function and the only place that decides this. Only replicas that have promised to obey the fence count; the
// others might still acknowledge entries.
func bestRemnant(members int, fence uint64, left []remnant) (best remnant, clean bool) {
	promised := slices.DeleteFunc(slices.Clone(left), func(r remnant) bool { return r.fence != fence || r.lost })
	if len(promised) == 0 {
		return remnant{}, false
	}
	best = slices.MaxFunc(promised, func(a, b remnant) int {
		return cmp.Or(cmp.Compare(a.term, b.term), cmp.Compare(a.index, b.index), cmp.Compare(len(b.gaps), len(a.gaps)), cmp.Compare(b.node, a.node))
	})
	_, provable := quorumLost(members, len(promised))
	return best, provable && len(best.gaps) == 0 // it is being filled from the others
}

// ownReplica is the number of this node's replica of a shard; 0 when it has none.
func (s *Set) ownReplica(made *catalog.Shard) uint64 {
	m, _ := made.Member(s.o.Node, s.identity.Directory)
	return m.Replica
}

// sourceNode returns the node that serves partitions leaving a shard: its leader, or the authoritative replica if it is fenced.
func (s *Set) sourceNode(from uint64) (int32, bool) {
	if made, ok := s.Catalog().Shard(from); ok && made.Fence != nil {
		i := slices.IndexFunc(made.Members, func(m catalog.Member) bool { return m.Replica == made.Fence.Source })
		if i < 0 || !s.Alive(made.Members[i].Node) {
			return -1, false
		}
		return made.Members[i].Node, true
	}
	leader, known := s.Leader(from)
	return leader.Node, known && !leader.Offline
}

// servesFiles reports whether another shard may copy the local files of a partition. Before the move is expected, compaction
// may have removed tombstones whose records the other shard has. Nothing is compacted in a fenced shard.
func (s *Set) servesFiles(leaving *shard.Shard, place *shard.Place, number uint64) bool {
	if made, ok := s.Catalog().Shard(leaving.ID()); ok && made.Fence != nil && leaving.Status().Fence != 0 {
		return made.Fence.Serves(s.ownReplica(made))
	}
	return (place.Stage == shard.Expected || place.Stage == shard.Sealed) && place.Number == number
}

// diverged reports whether the local replica of a fenced shard may differ from the authoritative one.
func (s *Set) diverged(id uint64) bool {
	made, ok := s.Catalog().Shard(id)
	return ok && made.Fence != nil && !made.Fence.Serves(s.ownReplica(made))
}

// sealsOfFenced tells what partitions are like that leave a fenced shard whose log counts here.
func (s *Set) sealsOfFenced(made *catalog.Shard, leaving *shard.Shard, all []source, deadline host.Instant) ([]shard.Seal, error) {
	status, image := leaving.Status(), s.Catalog()
	if s.ownReplica(made) != made.Fence.Source || status.Fence == 0 || status.Applied < status.Last {
		return nil, errNotReady
	}
	seals := make([]shard.Seal, len(all))
	for i, q := range all {
		t, p, ok := image.Partition(q.ID)
		m, moves := image.Moves.Get(q.ID)
		if !ok || !moves || m.Number != q.Number || p.Shard != made.ID || !made.Fence.Lets(q.ID, s.o.Settings(image, t).LossAllowed) {
			continue
		}
		asked, ok := leaving.Sealing(partitionOf(q.ID))
		if !ok {
			return nil, errNotReady
		}
		is, ok := awaitUntil(s.tasks, asked, deadline)
		if !ok {
			return nil, errNotReady
		}
		if is.Manifest.ID != partitionOf(q.ID) { // it was about to be made, unless it lives elsewhere: see stray
			if image.Generation > 1 && p.Moved != 0 {
				continue
			}
			is.Manifest = partition.Manifest{ID: partitionOf(q.ID), Producers: partition.NewProducers().Encode(nil)}
		}
		if end := is.Manifest.End; !made.Fence.Clean {
			is.Manifest.Queues = is.Manifest.Queues.Map(func(q *queue.Queue) *queue.Queue { return queue.Rewind(q, end) })
		}
		seals[i] = shard.Seal{
			Passage: shard.Passage{Stage: shard.Sealed, Number: q.Number}, Manifest: is.Manifest, LeaderEpoch: p.LeaderEpoch(status.Term),
		}
	}
	return seals, nil
}

// remnant is what this node has of a shard.
func (s *Set) remnant(id uint64) (r remnant, here bool) {
	image := s.Catalog()
	made, known := image.Shard(id)
	left, runs := s.shards.Load().Get(ordered.Int(id))
	if !known || !runs {
		return r, false
	}
	status := left.Status()
	r = remnant{
		node: s.o.Node, replica: s.ownReplica(made), fence: status.Fence, lost: status.Retired != "" && status.Fence == 0,
		term: status.LastTerm, index: status.Last,
	}
	for id, place := range left.Places() {
		if _, p, ok := image.Partition(catalogID(id)); !ok || p.Shard != made.ID || place.Log.View().Whole {
			continue
		}
		asked, ok := left.Lacks(id)
		if !ok {
			return r, false
		}
		lack, ok := await(s.tasks, asked)
		if !ok {
			return r, false
		}
		g := gap{id: catalogID(id)}
		for _, hole := range lack.Wanted {
			g.offsets += hole.End - hole.Start
		}
		lack.Release()
		if !lack.Whole { // without a hole a checkpoint is awaited
			r.gaps = append(r.gaps, g)
		}
	}
	return r, true
}

// followFences has the replicas here promise to respect the fences of the catalog, and those whose logs count apply them to the end.
func (r *reconciler) followFences(image *catalog.Image) {
	kept := r.fenced[:0]
	for _, id := range r.fenced {
		made, ok := image.Shard(id)
		s, runs := r.set.shards.Load().Get(ordered.Int(id))
		if !ok || made.Fence == nil || !runs {
			continue
		}
		switch status := s.Status(); {
		case status.Retired == "":
			s.PromiseFence(made.Fence.Number)
		case status.Fence != 0 && made.Fence.Source == r.set.ownReplica(made) && status.Applied < status.Last:
			s.FinishFenced()
		default:
			continue
		}
		kept = append(kept, id)
	}
	r.fenced = kept
}

// changed says that a change of the catalog came to pass.
func changed(r catalog.Result) bool { return r.Error == wire.ErrNone }
