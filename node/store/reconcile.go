package store

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
)

// retryEvery is how often the reconciler tries again what was refused.
const retryEvery = 100 * time.Millisecond

// proofLost is how long a proof may take before another one is asked for.
const proofLost = time.Second

// reconciler makes the shards of this node follow the catalog: it starts shards, gives partitions their settings, and
// has the shards that are led from here adopt and drop partitions. What is to be done follows from the newest image and
// from what the shards have, so it does not matter where it was interrupted; when a shard begins to be led from here, all
// of its partitions are compared, and from then on only what changes.
//
// The image may be behind: of a shard that begins to be led from here, earlier leaders may have adopted what it does not
// know yet, and dropped what it does not know to be deleted. To drop the one would lose what was acknowledged; to adopt the
// other again, whose files are perhaps being deleted, would need them for nothing. So the partitions of a shard are compared for the
// first time with an image that is proven to be newer than the sight of its leadership. From then on nobody else changes
// what the shard has, and an image that is behind only comes later to the same.
type reconciler struct {
	set    *Set
	waiter host.Waiter
	ready  *host.Future[error]
	// image is the one that was compared last, made the one whose shards were started; empty before the first.
	image, made *catalog.Image
	// led are the terms in which shards are led from here and whose partitions were compared, taken those whose partitions are
	// yet to be, and proof a read index that began after all of them were seen.
	led, taken map[ordered.Int]uint64
	proof      *shard.Pending
	asked      host.Instant
	proven     bool
	format     *shard.Pending
	todo       []*step
	planned    map[partition.ID]*step // the last one of a partition in todo
	// removals are the shards that end, as of the image pruned.
	removals []*removal
	pruned   *catalog.Image
	// fenced are shards that the catalog has fenced, while the replicas here have something to do for that.
	fenced     []uint64
	purgeAfter host.Instant
}

// step is an adoption or a drop that is not done.
type step struct {
	partition partition.ID
	shard     *shard.Shard
	// term is the one in which the shard is led from here; a step of an earlier one is void.
	term uint64
	drop bool
	// base is that of the leader epochs of a partition to be adopted.
	base int32
	// after is an adoption under way that must end before this drop.
	after *step
	// obsolete says that a drop follows, so that an adoption not yet proposed need not be.
	obsolete bool
	pending  *shard.Pending
}

func newReconciler(s *Set, w host.Waiter, ready *host.Future[error]) *reconciler {
	return &reconciler{
		set: s, waiter: w, ready: ready, image: catalog.Empty(), made: catalog.Empty(), pruned: catalog.Empty(),
		led: map[ordered.Int]uint64{}, taken: map[ordered.Int]uint64{}, planned: map[partition.ID]*step{},
	}
}

// run is the task.
func (r *reconciler) run() {
	r.set.changes.Add(r.waiter)
	r.set.metadata.changes.Add(r.waiter)
	for !r.set.stopped() {
		if err := r.pass(); err != nil {
			r.set.fail(fmt.Errorf("apply cluster metadata: %w", err))
			r.ready.Set(err)
			return
		}
		if purge := r.purgeExpired(); len(r.todo) > 0 || !r.proven || len(r.taken) > 0 || len(r.removals) > 0 || len(r.fenced) > 0 {
			r.waiter.WaitUntil(r.set.host.Clock.Now().Add(retryEvery))
		} else if purge != host.Never {
			r.waiter.WaitUntil(purge)
		} else {
			r.waiter.Wait()
		}
	}
}

// pass compares once and does what can be done.
func (r *reconciler) pass() error {
	current := r.proves()
	image := r.set.Catalog()
	if err := r.makeCluster(image); err != nil {
		return err
	}
	if err := r.startShards(image); err != nil {
		return err
	}
	r.followFences(image)
	if r.proven {
		if current {
			r.takeOver(image)
		}
		r.compare(image)
		r.look()
		r.removeShards(image)
		if r.set.o.Reconciled != nil {
			r.set.o.Reconciled(image)
		}
	}
	r.advance()
	r.prove()
	if r.proven && image.ClusterID != "" && (!r.set.Alone() || r.settled()) {
		r.ready.Set(nil)
	}
	return nil
}

// settled says that a node whose shards have no other replicas has nothing left to do.
func (r *reconciler) settled() bool {
	if len(r.todo) > 0 || len(r.taken) > 0 {
		return false
	}
	for _, s := range r.set.shards.Load().All {
		if !s.Status().Serving {
			return false
		}
	}
	return true
}

// proves says whether there is a new proof that the image is current: every image loaded after that is good for what was
// seen before the proof was asked for.
func (r *reconciler) proves() bool {
	if r.proof == nil {
		return false
	}
	result, answered := r.proof.Try()
	proven, patience := answered && result.Error == wire.ErrNone, proofLost
	if answered {
		patience = retryEvery // a replica that has lost its log refuses at once, again and again
	}
	if !proven && r.set.host.Clock.Now().Sub(r.asked) < patience {
		return false
	}
	r.proof = nil
	r.proven = r.proven || proven
	return proven
}

// prove asks for a proof when one is needed and none is on its way.
func (r *reconciler) prove() {
	if r.proof == nil && (!r.proven || len(r.taken) > 0) {
		r.proof, r.asked = r.set.catalog.ReadIndex(), r.set.host.Clock.Now()
		r.proof.Watch(r.waiter)
	}
}

// makeCluster proposes the catalog's first command, if this node leads the catalog, and checks that the catalog is the
// directory's.
func (r *reconciler) makeCluster(image *catalog.Image) error {
	identity := &r.set.identity
	if image.ClusterID != "" {
		if image.ClusterID != identity.ClusterID {
			return fmt.Errorf("the metadata belongs to cluster %s, but the data directory to cluster %s", image.ClusterID, identity.ClusterID)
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
	if len(r.set.o.Users) > 0 && identity.Level < level.Three {
		return errors.New("bootstrap the cluster with its initial users: " + level.Refusal(level.Three, identity.Level))
	}
	if r.proven && r.set.catalog.Status().Serving {
		raise, err := newRaise(r.set.host, identity.Level)
		if err != nil {
			return err
		}
		r.format = r.set.catalog.Propose(catalog.Encode(catalog.Format{
			ClusterID: identity.ClusterID, Controllers: identity.Controllers, Level: raise.Level, FirstProducerID: raise.FirstProducerID,
			LoginSecret: raise.LoginSecret, Users: r.set.o.Users,
		}, identity.Level))
		r.format.Watch(r.waiter)
	}
	return nil
}

// startShards starts the shards that the catalog has made for this node and that do not run.
func (r *reconciler) startShards(image *catalog.Image) (err error) {
	ordered.Diff(r.made.Shards, image.Shards, func(id ordered.Int, _, is **catalog.Shard) {
		if err != nil || is == nil {
			return
		}
		if (*is).Fence != nil && !slices.Contains(r.fenced, uint64(id)) {
			r.fenced = append(r.fenced, uint64(id))
		}
		own, member := (*is).Member(r.set.o.Node, r.set.identity.Directory)
		if _, runs := r.set.shards.Load().Get(id); member && !runs {
			err = r.set.start(*is, own)
		}
	})
	r.made = image
	return err
}

// look notices the shards that have begun to be led from here.
func (r *reconciler) look() {
	for id, s := range r.set.shards.Load().All {
		status := s.Status()
		switch {
		case !status.Serving:
			delete(r.led, id)
			delete(r.taken, id)
			r.publishTerm(id, 0)
		case r.led[id] != status.Term && r.taken[id] != status.Term:
			r.taken[id], r.proof = status.Term, nil // a proof on its way may be older than this sight
		}
	}
}

// takeOver compares all partitions of the shards that have begun to be led from here: what the image has and a shard does
// not is adopted; the other way round they are of topics that were deleted shortly before the node stopped, or
// while another one led, and dropped.
func (r *reconciler) takeOver(image *catalog.Image) {
	if len(r.taken) == 0 {
		return
	}
	for id, s := range r.set.shards.Load().All {
		if term, fresh := r.taken[id]; fresh && s.Status().Term == term {
			r.led[id] = term
			r.publishTerm(id, term)
			for id, place := range s.Places() {
				if _, _, exists := image.Partition(catalogID(id)); !exists && place.Stage == shard.Open {
					r.plan(s, id, nil)
				}
			}
		}
	}
	clear(r.taken)
	r.adoptAll(image)
	r.logLost(image)
}

// publishTerm tells the movers in which term a shard is led from here, if it is.
func (r *reconciler) publishTerm(id ordered.Int, term uint64) {
	led := *r.set.movers.led.Load()
	if was, _ := led.Get(id); was == term {
		return
	}
	if led = led.Delete(id); term > 0 {
		led = led.Set(id, term)
	}
	r.set.movers.led.Store(&led)
	r.set.changes.Wake()
}

// adoptAll has adopted what the image has and is not there.
func (r *reconciler) adoptAll(image *catalog.Image) {
	for t := range image.StoredTopics {
		r.each(t, r.plan)
	}
}

// each calls do for the partitions of a topic whose shard runs here.
func (r *reconciler) each(t *catalog.Topic, do func(*shard.Shard, partition.ID, *catalog.Partition)) {
	shards := r.set.shards.Load()
	for i := range t.Partitions {
		p := t.Partitions[i]
		if s, ok := shards.Get(ordered.Int(p.Shard)); ok {
			do(s, partition.ID{Topic: t.ID, Index: int32(i)}, p)
		}
	}
}

// plan adds a step unless the shard is led from elsewhere or is yet to be taken over, or the partition is as it should be
// already. One that the catalog does not have there is dropped: is is nil then.
func (r *reconciler) plan(s *shard.Shard, id partition.ID, is *catalog.Partition) {
	status := s.Status()
	if !status.Serving || r.led[ordered.Int(s.ID())] != status.Term {
		return
	}
	n := &step{partition: id, shard: s, drop: is == nil, term: status.Term}
	if is != nil {
		if is.Unborn {
			r.set.creator.orders.Post(newPartition{s, status.Term, catalogID(id)})
			return
		}
		if is.Moved != 0 { // it comes with its records: see movers
			return
		}
		n.base = is.Base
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

// done says whether the shard is as the step wants it.
func (r *reconciler) done(s *step) bool {
	_, has := s.shard.Held(s.partition)
	return has != s.drop
}

// advance does what can be done.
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

// advanceStep does what can be done for a step; it returns whether the step is done with. One of a shard that is led from
// elsewhere meanwhile is the new leader's.
func (r *reconciler) advanceStep(s *step) bool {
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
			r.set.host.Log.Warn("failed to create or delete a partition; retrying", "partition", s.partition, "drop", s.drop, "error", result.Error)
		}
		return s.obsolete
	}
	if s.obsolete || status.Term != s.term || !status.Serving {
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
