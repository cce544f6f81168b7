package store

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/readindex"
	"millrace/partition"
)

// retryEvery is the polling interval for unfinished work, such as a rejected proposal.
const retryEvery = 100 * time.Millisecond

// reconciler applies the catalog to the local shards. It starts shards, configures partitions, and creates and drops
// partitions in the shards that this node leads. Its work derives from the image and the shards' state, so it can be
// interrupted anywhere. When this node becomes a shard's leader it compares all partitions, and afterwards only those
// that change.
//
// The local image may be older than the one that a previous leader acted on. Dropping a partition that the image does
// not list yet would lose acknowledged records. Recreating one that it still lists would collide with the deletion of
// its files. So the first comparison waits for a proof: a read index requested after the leadership was observed. From
// then on only this node changes the shard, and a stale image merely delays its work.
type reconciler struct {
	set    *Set
	waiter host.Waiter
	ready  *host.Future[error]
	// image is the last image whose topics were compared, and started the last whose shards were started. Both are
	// empty at first.
	image, started *catalog.Image
	// led and newlyLed map the shards that this node leads to their terms: led after the first comparison of their
	// partitions, newlyLed before it. proof is a read index requested after all of newlyLed were observed.
	led, newlyLed map[ordered.Int]uint64
	proof         *readindex.Read
	proven        bool
	format        *shard.Pending
	todo          []*partitionStep
	planned       map[partition.ID]*partitionStep // each partition's last step in todo
	// removals are the local shards that are being removed. pruned is the last image that was searched for such shards.
	removals []*removal
	pruned   *catalog.Image
	// fenced are the fenced shards whose local replica may still have to promise or to apply its log (see
	// rescue.Manager.FollowFences).
	fenced       []uint64
	purgeAfter   host.Instant
	registration registration
}

// partitionStep is an unfinished creation or drop of a partition.
type partitionStep struct {
	partition partition.ID
	shard     *shard.Shard
	// term is the shard's term when the step was planned. The step is discarded if the term changes.
	term uint64
	drop bool
	// base is the epoch base of the partition to create.
	base int32
	// after is the partition's previous step. If that has been proposed, it must finish before this one is.
	after *partitionStep
	// obsolete is set if a later step reverses this one, which then need not be proposed or retried.
	obsolete bool
	pending  *shard.Pending
}

func newReconciler(s *Set, w host.Waiter, ready *host.Future[error]) *reconciler {
	return &reconciler{
		set: s, waiter: w, ready: ready, image: catalog.Empty(), started: catalog.Empty(), pruned: catalog.Empty(),
		led: map[ordered.Int]uint64{}, newlyLed: map[ordered.Int]uint64{}, planned: map[partition.ID]*partitionStep{},
	}
}

// run reconciles after every change of the catalog or a shard, and polls while work is unfinished.
func (r *reconciler) run() {
	defer func() { r.set.removals = r.removals }()
	r.set.changes.Add(r.waiter)
	r.set.metadata.changes.Add(r.waiter)
	for !r.set.tasks.Stopped() {
		if err := r.pass(); err != nil {
			r.set.tasks.Fail(fmt.Errorf("apply cluster metadata: %w", err))
			r.ready.Set(err)
			return
		}
		purge := r.purgeExpired()
		needsProof := !r.proven || len(r.newlyLed) > 0
		unfinished := len(r.todo) > 0 || len(r.removals) > 0 || len(r.fenced) > 0
		if needsProof || unfinished {
			r.waiter.WaitUntil(r.set.host.Clock.Now().Add(retryEvery))
		} else if purge != host.Never {
			r.waiter.WaitUntil(purge)
		} else {
			r.waiter.Wait()
		}
	}
}

// pass compares the shards with the current image, and advances all work without waiting for proposals.
func (r *reconciler) pass() error {
	// The order matters: a proof covers only images that are loaded after it has completed.
	current := r.pollProof()
	image := r.set.Catalog()
	if err := r.formatCatalog(image); err != nil {
		return err
	}
	if belowOldest(image) {
		// This replica started empty, and is catching up with the log of a cluster that is older than its migration.
		return nil
	}
	if image.Generation > max(r.started.Generation, 1) {
		clear(r.led) // the catalog has gone back, so all partitions must be compared again
	}
	if err := r.startShards(image); err != nil {
		return err
	}
	r.fenced = r.set.rescue.FollowFences(image, r.fenced)
	if r.proven {
		// Only this branch plans drops and removals. Before the first proof, the image may be an old one that the
		// restart has recovered, and may lack topics and shards that exist.
		if current {
			r.takeOver(image)
		}
		r.compare(image)
		r.observeLeadership()
		r.removeShards(image)
		if r.set.o.Reconciled != nil {
			r.set.o.Reconciled(image)
		}
	}
	r.advance()
	r.requestProof()
	r.registration.renew(r.set, image, r.waiter)
	if r.proven && image.ClusterID != "" && (!r.set.Alone() || r.settled()) {
		// The node registers once it is ready.
		if !r.set.knowsLostChanges(image) {
			r.ready.Set(nil)
		}
	}
	return nil
}

// settled reports whether this node leads all its shards and has no partition left to create or drop. A single node is
// ready only then.
func (r *reconciler) settled() bool {
	if len(r.todo) > 0 || len(r.newlyLed) > 0 {
		return false
	}
	for _, s := range r.set.shards.Load().All {
		if !s.Status().Serving {
			return false
		}
	}
	return true
}

// pollProof reports whether the pending read has just succeeded. An image loaded afterwards is at least as new as
// anything observed before its request.
func (r *reconciler) pollProof() bool {
	if r.proof == nil || !r.proof.Confirmed() {
		return false
	}
	r.proof, r.proven = nil, true
	return true
}

// requestProof begins a read after startup or for a new leadership, unless one is in flight.
func (r *reconciler) requestProof() {
	if r.proof == nil && (!r.proven || len(r.newlyLed) > 0) {
		r.proof = readindex.Begin(r.set.catalog, r.set.host.Clock, r.waiter)
	}
}

// formatCatalog proposes the first command of an empty catalog, if this node leads it. Afterwards it verifies that the
// catalog and the data directory have the same cluster id.
func (r *reconciler) formatCatalog(image *catalog.Image) error {
	identity := &r.set.identity
	if image.ClusterID != "" {
		if image.ClusterID != identity.ClusterID {
			return fmt.Errorf("the metadata belongs to cluster %s, but the data directory to cluster %s",
				image.ClusterID, identity.ClusterID)
		}
		return nil
	}
	if r.format != nil {
		result, ok := r.format.Try()
		if !ok {
			return nil
		}
		r.format = nil
		if result.Error != wire.ErrNone && result.Error != wire.ErrNotLeaderOrFollower {
			return errors.New("bootstrap the cluster: " + result.Message)
		}
	}
	if r.proven && r.set.catalog.Status().Serving {
		raise, err := catalog.NewRaise(r.set.host.Secure, identity.Level)
		if err != nil {
			return err
		}
		r.format = r.set.catalog.Propose(catalog.Encode(catalog.Format{
			ClusterID: identity.ClusterID, Controllers: identity.Controllers, Level: raise.Level,
			FirstProducerID: raise.FirstProducerID, LoginSecret: raise.LoginSecret, Users: r.set.o.Users,
		}, identity.Level))
		r.format.Watch(r.waiter)
	}
	return nil
}

// startShards starts the shards that the image newly assigns to this node, and records which shards are fenced.
func (r *reconciler) startShards(image *catalog.Image) (err error) {
	ordered.Diff(r.started.Shards, image.Shards, func(id ordered.Int, _, current **catalog.Shard) {
		if err != nil || current == nil {
			return
		}
		if (*current).Fence != nil && !slices.Contains(r.fenced, uint64(id)) {
			r.fenced = append(r.fenced, uint64(id))
		}
		own, member := (*current).Member(r.set.o.Node, r.set.identity.Directory)
		if _, runs := r.set.shards.Load().Get(id); member && !runs && !r.removes(uint64(id)) {
			err = r.set.start(*current, own, r.firstFence(image, uint64(id)))
		}
	})
	r.started = image
	return err
}

// observeLeadership records the shard leaderships that this node has gained or lost.
func (r *reconciler) observeLeadership() {
	for id, s := range r.set.shards.Load().All {
		status := s.Status()
		switch {
		case !status.Serving:
			delete(r.led, id)
			delete(r.newlyLed, id)
			r.set.Moves.PublishTerm(id, 0)
		case r.led[id] != status.Term && r.newlyLed[id] != status.Term:
			// Discard a read index in flight: it may predate this leadership.
			r.newlyLed[id], r.proof = status.Term, nil
		}
	}
}

// takeOver compares all partitions of the newly led shards with a proven image. It creates those that a shard lacks. It
// drops those that the image lacks, whose topics were deleted without the previous leader dropping them.
func (r *reconciler) takeOver(image *catalog.Image) {
	if len(r.newlyLed) == 0 {
		return
	}
	for id, s := range r.set.shards.Load().All {
		if term, fresh := r.newlyLed[id]; fresh && s.Status().Term == term {
			r.led[id] = term
			r.set.Moves.PublishTerm(id, term)
			for id, place := range s.Places() {
				// The image is proven to be newer than this leadership, so it has every topic for which an earlier
				// leader created a partition. One that it lacks was deleted. A partition that takes part in a move is
				// left to the movers.
				if _, _, exists := image.Partition(catalogID(id)); !exists && place.Stage == shard.Open {
					r.plan(s, id, nil)
				}
			}
		}
	}
	clear(r.newlyLed)
	r.createMissing(image)
	r.logLost(image)
}

// createMissing plans the creation of every partition in the image that its shard lacks.
func (r *reconciler) createMissing(image *catalog.Image) {
	for t := range r.set.LocalTopics(image).Stored {
		r.each(t, r.plan)
	}
}

// each calls do for each partition of a topic whose shard has a local replica.
func (r *reconciler) each(t *catalog.Topic, do func(*shard.Shard, partition.ID, *catalog.Partition)) {
	shards := r.set.shards.Load()
	for i := range t.Partitions {
		p := t.Partitions[i]
		if s, ok := shards.Get(ordered.Int(p.Shard)); ok {
			do(s, partition.ID{Topic: t.ID, Index: int32(i)}, p)
		}
	}
}

// plan queues the creation of a partition, or its drop if desired is nil. It does nothing if the shard is already in
// that state, if another node leads it, or if takeOver has not run for it.
func (r *reconciler) plan(s *shard.Shard, id partition.ID, desired *catalog.Partition) {
	status := s.Status()
	if !status.Serving || r.led[ordered.Int(s.ID())] != status.Term {
		return
	}
	n := &partitionStep{partition: id, shard: s, drop: desired == nil, term: status.Term}
	if desired != nil {
		if desired.Unborn {
			r.set.creator.requests.Post(newPartition{s, status.Term, catalogID(id)})
			return
		}
		if desired.Moved != 0 { // a mover brings it in with its records; never create it empty
			return
		}
		n.base = desired.Base
	}
	if other := r.planned[id]; other != nil && other.term == n.term {
		if other.drop == n.drop {
			return
		}
		other.obsolete, n.after = true, other
	} else if r.done(n) {
		return
	}
	r.todo = append(r.todo, n)
	r.planned[id] = n
}

// done reports whether the shard is already in the state that the step would produce.
func (r *reconciler) done(s *partitionStep) bool {
	_, has := s.shard.Held(s.partition)
	return has != s.drop
}

// advance advances all queued steps, and removes the finished ones.
func (r *reconciler) advance() {
	kept := r.todo[:0]
	for _, s := range r.todo {
		switch {
		case !r.advanceStep(s):
			kept = append(kept, s)
		case r.planned[s.partition] == s:
			delete(r.planned, s.partition)
		}
	}
	clear(r.todo[len(kept):])
	r.todo = kept
}

// advanceStep proposes a step or checks its result, and reports whether it can leave the queue. After a change of
// leadership it can: the new leader plans its own steps.
func (r *reconciler) advanceStep(s *partitionStep) bool {
	status := s.shard.Status()
	if s.pending != nil {
		result, ok := s.pending.Try()
		if !ok {
			return status.Term != s.term || !status.Serving
		}
		s.pending = nil
		if result.Error == wire.ErrNone {
			return true
		}
		if result.Error != wire.ErrNotLeaderOrFollower {
			r.set.limited.Warn("failed to create or delete a partition; retrying",
				"partition", s.partition, "drop", s.drop, "error", result.Error)
		}
		return s.obsolete
	}
	if s.obsolete || status.Term != s.term || !status.Serving {
		// A step must not outlive its term: another leader may have acted on a newer image in between.
		return true
	}
	if s.after != nil {
		if s.after.pending != nil {
			return false
		}
		s.after = nil
	}
	if r.done(s) {
		return true
	}
	if s.drop {
		s.pending = s.shard.Drop(s.partition)
	} else {
		s.pending = s.shard.CreatePartition(s.partition, s.base)
	}
	s.pending.Watch(r.waiter)
	return false
}
