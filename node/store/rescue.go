package store

import (
	"fmt"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/legacytext"
	"millrace/node/level"
	"millrace/node/ordered"
	"millrace/node/recovery"
)

const (
	// rescueSoon is the rescuer's pause after a pass that made progress, and rescueLater its pause while it can only
	// wait.
	rescueSoon  = 100 * time.Millisecond
	rescueLater = time.Second
	// rescueAtOnce limits the partitions that one command reassigns out of a fenced shard.
	rescueAtOnce = 1000
	// maxNamed limits the partitions that a message lists by name.
	maxNamed = 5
)

// rescuer reassigns the partitions of shards that have lost their quorum to the remaining replicas. It runs on the
// active controller.
type rescuer struct {
	set *Set
	// leaderSince is when this node became the active controller, or 0 if it is not.
	leaderSince host.Instant
	// logged holds the fence numbers for which the warning about offline partitions was logged.
	logged map[uint64]bool
	// healthy is the image of the last pass if no shard was fenced or without a quorum, and otherwise nil.
	healthy *catalog.Image
}

// rescueShards is the task that runs the rescuer while this node is the active controller. Every node repeats lost fences.
func (s *Set) rescueShards(w host.Waiter) {
	s.WatchCatalog(w)
	s.changes.Add(w)
	r := rescuer{set: s, logged: map[uint64]bool{}}
	var seen *catalog.Image
	again := time.Duration(0)
	for !s.stopped() {
		image := s.Catalog()
		if r.repeatLostFences(image) {
			s.host.Clock.Sleep(rescueSoon)
			continue
		}
		own, ok := s.shards.Load().Get(0)
		switch {
		case !ok || !own.Status().Serving:
			r.leaderSince, r.healthy, seen, again = 0, nil, nil, 0
			w.Wait()
			continue
		case r.leaderSince == 0:
			r.leaderSince = s.host.Clock.Now()
		case image == seen && again == 0:
			w.Wait()
			continue
		}
		seen = image
		again = r.pass(image)
		if again > 0 {
			s.host.Clock.Sleep(again)
		}
	}
}

// allHealthy reports whether no shard needs the rescuer. While the brokers stay the same, it checks only changed shards.
func (r *rescuer) allHealthy(image *catalog.Image) bool {
	var checked ordered.Map[ordered.Int, *catalog.Shard]
	if r.healthy != nil && r.healthy.Brokers == image.Brokers && r.healthy.Gone == image.Gone {
		checked = r.healthy.Shards
	}
	r.healthy = image
	ordered.Diff(checked, image.Shards, func(_ ordered.Int, _, current **catalog.Shard) {
		if current == nil || r.healthy == nil {
			return
		}
		s := *current
		lost, _ := recovery.QuorumLost(len(s.Members), len(image.Present(s)))
		stopped := lost && s.Partitions > 0 && !image.UsesGrant(s)
		if s.Fence != nil || stopped || recovery.MayHideOrphans(image, s) || recovery.LacksGrantHolder(image, s) {
			r.healthy = nil
		}
	})
	return r.healthy != nil
}

// pass fences shards that have lost their quorum, chooses their authoritative replicas, reassigns their partitions, and
// removes them once they are empty. It returns the pause before the next pass, or 0 to wait for a catalog change.
func (r *rescuer) pass(image *catalog.Image) (again time.Duration) {
	if image.Level() < level.Five || r.allHealthy(image) {
		return 0
	}
	soon := func(after time.Duration) {
		if again == 0 || after < again {
			again = after
		}
	}
	var empty catalog.RemoveShards
	var fenced []*catalog.Shard
	withoutHolder := map[uint64]bool{}
	ended := 0
	for _, listed := range image.Shards.All {
		switch {
		case listed.Fence != nil && listed.Partitions == 0, recovery.MayHideOrphans(image, listed):
			empty.Shards = append(empty.Shards, listed.ID)
		case listed.Fence != nil && slices.ContainsFunc(r.undecided(image, listed), r.set.Alive):
			soon(rescueLater) // a replica that is only withdrawn for a moment must not be left out
		case listed.Fence != nil:
			fenced = append(fenced, listed)
		case recovery.LacksGrantHolder(image, listed):
			withoutHolder[listed.ID] = true
		case listed.Partitions > 0 && !image.UsesGrant(listed):
			lost, provable := recovery.QuorumLost(len(listed.Members), len(image.Present(listed)))
			if !lost || recovery.MayHaveLostDecision(image, listed) || recovery.OnlyReceives(image, listed) {
				continue
			}
			soon(rescueLater)
			if r.set.unaccountedMember(image, listed) {
				// That member may have continued without the others (lost_fence.go). Also, only a leader reclaims a
				// shard's strays, and a fenced shard never has one again.
				continue
			}
			gone := len(r.undecided(image, listed)) == 0
			// Fencing needs no operator here, because every majority includes one of the remaining replicas, and so
			// they have every acknowledged entry. That holds even if the missing brokers are only cut off: once the
			// remaining replicas have promised, the others are too few to commit.
			if provable && gone && r.leaderless(listed) && succeeded(r.fence(listed)) {
				ended++
				soon(rescueSoon)
			}
		}
	}
	if ended > 0 {
		r.set.host.Log.Warn("shards lost their quorum; recovering their partitions from the remaining replicas",
			"shards", ended)
	}
	if len(empty.Shards) > 0 {
		r.set.Change(empty, r.set.host.Clock.Now().Add(proposalTimeout))
		soon(rescueSoon)
	}
	for _, listed := range fenced {
		if listed.Fence.Clean || r.decide(image, listed) {
			soon(rescueSoon)
		} else {
			soon(rescueLater)
		}
	}
	if len(fenced) > 0 {
		r.evacuate(image, fenced)
	}
	if len(withoutHolder) > 0 && r.relocateNewPartitions(image, withoutHolder) {
		soon(rescueSoon)
	}
	return again
}

// undecided returns the brokers that have a replica of the shard and are fenced, but whose session has not expired.
func (r *rescuer) undecided(image *catalog.Image, listed *catalog.Shard) (nodes []int32) {
	for _, m := range listed.Members {
		b, registered := image.Broker(m.Node)
		intact := registered && b.Directory == m.Directory && !image.DeclaredLost(m.Directory)
		if intact && b.Fenced && !r.set.sessionExpired(m.Node) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// leaderless reports whether a shard has no reachable leader. It is false until this node has been the active
// controller for a session timeout, and so knows which brokers are down.
func (r *rescuer) leaderless(listed *catalog.Shard) bool {
	leader, known := r.set.Leader(listed.ID)
	return (!known || leader.Offline) && r.set.host.Clock.Now().Sub(r.leaderSince) >= r.set.o.SessionTimeout
}

// fence asks the catalog to fence a shard, without accepting any loss of records.
func (r *rescuer) fence(listed *catalog.Shard) catalog.Result {
	return r.set.Change(r.set.AcceptLoss(listed.ID, catalog.LoseNothing, ""), r.set.host.Clock.Now().Add(proposalTimeout))
}

// decide records the authoritative replica of a fenced shard in the catalog, and reports whether it did. That needs
// either proof that nothing is lost, or an accepted loss and the promises of all remaining replicas.
func (r *rescuer) decide(image *catalog.Image, listed *catalog.Shard) bool {
	present := image.Present(listed)
	survivors, all := r.set.askSurvivors(listed.ID, present, r.set.host.Clock.Now().Add(moveCallTimeout))
	best, clean := recovery.BestOfShard(listed, listed.Fence.Number, survivors)
	promised := all && !slices.ContainsFunc(survivors, func(l recovery.Survivor) bool { return l.Fence == 0 && !l.Lost })
	selectable := listed.Fence.Source == 0 || recovery.SupersedesSource(listed.Fence, best, survivors)
	c := catalog.DecideFence{Shard: listed.ID, Number: listed.Fence.Number, Source: best.Replica, Clean: clean}
	switch {
	case clean:
		// More replicas have promised than a majority can leave out, so one of them has the last committed entry. As in
		// a Raft election, the log with the highest term and index then has all committed entries.
	case best.Replica != 0 && promised && listed.Fence.Allows != catalog.LoseNothing && selectable:
		// Records may be lost, and that has been accepted. Waiting for the promise of every remaining replica keeps the
		// loss as small as possible.
		c.Lost = r.set.describeLoss(image, recovery.MissingNodes(image, listed), listed.ID, best)
	default:
		if promised && !r.logged[listed.Fence.Number] {
			r.logged[listed.Fence.Number] = true
			r.set.host.Log.Warn("partitions are offline until brokers that may hold acknowledged records return: "+
				"start them, or see `millrace recover partitions`",
				"shard", listed.ID, "brokers", catalog.ListNodes(recovery.MissingNodes(image, listed)))
		}
		return false
	}
	return succeeded(r.set.Change(c, r.set.host.Clock.Now().Add(proposalTimeout)))
}

// describeLoss describes what may be lost if best becomes authoritative.
func (s *Set) describeLoss(image *catalog.Image, missing []int32, shard uint64, best recovery.Survivor) string {
	text := fmt.Sprintf("what only %s had", recovery.DescribeBrokers(missing))
	if leader, known := s.Leader(shard); known && slices.Contains(missing, leader.Node) {
		if slices.Contains(leader.InSync, best.Node) {
			text = fmt.Sprintf("records that were acknowledged in the last moments of broker %d, with which broker %d was in sync",
				leader.Node, best.Node)
		} else {
			text = fmt.Sprintf("records that were acknowledged since broker %d was last in sync with broker %d",
				best.Node, leader.Node)
		}
	}
	for i, g := range best.Gaps {
		if i == maxNamed {
			text += fmt.Sprintf(", and of %d more partitions", len(best.Gaps)-i)
			break
		}
		if t, _, ok := image.Partition(g.ID); ok {
			text += fmt.Sprintf(", and %d offsets of %s-%d", g.Offsets, t.Name, g.ID.Index)
		}
	}
	return text
}

// evacuate reassigns the partitions of fenced shards to their remaining brokers. Balancing restores the replication
// factor when more brokers are available.
func (r *rescuer) evacuate(image *catalog.Image, fenced []*catalog.Shard) {
	for _, listed := range fenced {
		c := catalog.MovePartitions{
			Begun: r.set.host.Clock.Wall().UnixMilli(), Reason: "most replicas of its shard are lost: " + listed.Fence.Reason,
			Origin: catalog.OriginRescue,
		}
		if listed.Fence.Lost != "" {
			c.Reason += legacytext.MayBeLost + listed.Fence.Lost
		}
		c.Moves = recovery.EvacuationMoves(image, listed, func(t *catalog.Topic) bool {
			return r.set.o.Settings(image, t).LossAllowed
		}, rescueAtOnce)
		r.reassign(c)
	}
}

// reassign proposes the moves of a command, if it has any. The next pass repeats them after a failure.
func (r *rescuer) reassign(c catalog.MovePartitions) {
	if len(c.Moves) == 0 || !r.set.newToken(c.Token[:]) {
		return
	}
	if result := r.set.Change(c, r.set.host.Clock.Now().Add(proposalTimeout)); !succeeded(result) {
		r.set.limited.Warn("failed to reassign partitions off a shard without a quorum; retrying",
			"cause", c.Reason, "error", result.Error, "reason", result.Message)
	}
}
