package rescue

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/legacytext"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/store/internal/reassign"
)

const (
	// rescueSoon is the rescuer's pause after a pass that made progress, and rescueLater its pause while it can only
	// wait.
	rescueSoon  = 100 * time.Millisecond
	rescueLater = time.Second
	// rescueAtOnce limits the partitions that one command reassigns out of a fenced shard.
	rescueAtOnce = 1000
	// proposalTimeout limits the wait for the catalog.
	proposalTimeout = 5 * time.Second
	// MaxNamed limits the partitions that a message lists by name.
	MaxNamed = 5
)

// rescuer reassigns the partitions of shards that have lost their quorum to the remaining replicas. It runs on the
// active controller.
type rescuer struct {
	*Manager
	// leaderSince is when this node became the active controller, or 0 if it is not.
	leaderSince host.Instant
	// logged holds the fence numbers for which the warning about offline partitions was logged.
	logged map[uint64]bool
	// healthy is the image of the last pass if no shard was fenced or without a quorum, and otherwise nil.
	healthy *catalog.Image
}

// RescueShards is the task that runs the rescuer while this node is the active controller. Every node repeats lost fences.
func (s *Manager) RescueShards(w host.Waiter) {
	s.Node.WatchCatalog(w)
	s.Changes.Add(w)
	r := rescuer{Manager: s, logged: map[uint64]bool{}}
	var seen *catalog.Image
	again := time.Duration(0)
	for !s.Tasks.Stopped() {
		image := s.Node.Catalog()
		if r.repeatLostFences(image) {
			s.Host.Clock.Sleep(rescueSoon)
			continue
		}
		own, ok := s.Shards.Load().Get(0)
		switch {
		case !ok || !own.Status().Serving:
			r.leaderSince, r.healthy, seen, again = 0, nil, nil, 0
			w.Wait()
			continue
		case r.leaderSince == 0:
			r.leaderSince = s.Host.Clock.Now()
		case image == seen && again == 0:
			w.Wait()
			continue
		}
		seen = image
		again = r.pass(image)
		if again > 0 {
			s.Host.Clock.Sleep(again)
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
		if recovery.MayNeedRescue(image, *current) {
			r.healthy = nil
		}
	})
	return r.healthy != nil
}

// pass fences shards that have lost their quorum, chooses their authoritative replicas, reassigns their partitions, and
// removes them once they are empty. It returns the pause before the next pass, or 0 to wait for a catalog change.
func (r *rescuer) pass(image *catalog.Image) (again time.Duration) {
	if r.allHealthy(image) {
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
		switch recovery.NextRescueStep(image, listed) {
		case recovery.RescueRemove:
			empty.Shards = append(empty.Shards, listed.ID)
		case recovery.RescueEvacuate:
			if slices.ContainsFunc(r.undecided(image, listed), r.Node.Alive) {
				soon(rescueLater) // a replica that is only withdrawn for a moment must not be left out
			} else {
				fenced = append(fenced, listed)
			}
		case recovery.RescueRelocate:
			withoutHolder[listed.ID] = true
		case recovery.RescueFence:
			soon(rescueLater)
			gone := len(r.undecided(image, listed)) == 0
			if gone && r.leaderless(listed) && succeeded(r.fence(listed)) {
				ended++
				soon(rescueSoon)
			}
		}
	}
	if ended > 0 {
		r.Host.Log.Warn("shards lost their quorum; recovering their partitions from the remaining replicas",
			"shards", ended)
	}
	if len(empty.Shards) > 0 {
		r.Node.Change(empty, r.Peers.Deadline(proposalTimeout))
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
		if intact && b.Fenced && !r.Node.SessionExpired(m.Node) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// leaderless reports whether a shard has no reachable leader. It is false until this node has been the active
// controller for a session timeout, and so knows which brokers are down.
func (r *rescuer) leaderless(listed *catalog.Shard) bool {
	leader, known := r.Node.Leader(listed.ID)
	return (!known || leader.Offline) && r.Host.Clock.Now().Sub(r.leaderSince) >= r.SessionTimeout
}

// fence asks the catalog to fence a shard, without accepting any loss of records.
func (r *rescuer) fence(listed *catalog.Shard) catalog.Result {
	return r.Node.Change(r.Node.AcceptLoss(listed.ID, catalog.LoseNothing, ""), r.Peers.Deadline(proposalTimeout))
}

// decide records the authoritative replica of a fenced shard in the catalog, and reports whether it did.
func (r *rescuer) decide(image *catalog.Image, listed *catalog.Shard) bool {
	survivors := r.AskSurvivors(listed.ID, image.Present(listed), r.Peers.Deadline(reassign.CallTimeout))
	v := recovery.Judge(image, listed, recovery.Evidence{Survivors: survivors})
	source, number := v.Selection.Source, listed.Fence.Number
	if source.Replica == 0 {
		if v.Selection.AllPromised && v.State == recovery.Waiting && !r.logged[number] {
			r.logged[number] = true
			r.Host.Log.Warn("partitions are offline until brokers that may hold acknowledged records return: "+
				"start them, or see `millrace recover partitions`",
				"shard", listed.ID, "brokers", catalog.ListNodes(v.Undeclared))
		}
		return false
	}
	c := catalog.DecideFence{Shard: listed.ID, Number: number, Source: source.Replica, Clean: v.Selection.Clean}
	if !c.Clean {
		c.Lost = r.DescribeLoss(image, &v, listed.ID, source)
	}
	return succeeded(r.Node.Change(c, r.Peers.Deadline(proposalTimeout)))
}

// DescribeLoss describes what may be lost if best becomes authoritative.
func (s *Manager) DescribeLoss(image *catalog.Image, v *recovery.Verdict, shard uint64, best recovery.Survivor) string {
	var parts []string
	if !v.OnlyGaps || best.Replica != v.Best.Replica {
		parts = append(parts, s.describeLostTail(v.Missing, shard, best.Node))
	}
	for i, g := range best.Gaps {
		if i == MaxNamed {
			parts = append(parts, fmt.Sprintf("of %d more partitions", len(best.Gaps)-i))
			break
		}
		if t, _, ok := image.Partition(g.ID); ok {
			parts = append(parts, fmt.Sprintf("%d offsets of %s-%d", g.Offsets, t.Name, g.ID.Index))
		}
	}
	return cmp.Or(strings.Join(parts, ", and "), "corrupt or missing records")
}

// describeLostTail describes the newest records of a shard, which the broker best may not have received.
func (s *Manager) describeLostTail(missing []int32, shard uint64, best int32) string {
	leader, known := s.Node.Leader(shard)
	switch {
	case !known || !slices.Contains(missing, leader.Node):
		return fmt.Sprintf("what only %s had", recovery.DescribeBrokers(missing))
	case slices.Contains(leader.InSync, best):
		return fmt.Sprintf("records that were acknowledged in the last moments of broker %d, with which broker %d was in sync",
			leader.Node, best)
	}
	return fmt.Sprintf("records that were acknowledged since broker %d was last in sync with broker %d", best, leader.Node)
}

// evacuate reassigns the partitions of fenced shards to their remaining brokers. Balancing restores the replication
// factor when more brokers are available.
func (r *rescuer) evacuate(image *catalog.Image, fenced []*catalog.Shard) {
	for _, listed := range fenced {
		c := catalog.MovePartitions{
			Begun: r.Host.Clock.Wall().UnixMilli(), Reason: "most replicas of its shard are lost: " + listed.Fence.Reason,
			Origin: catalog.OriginRescue,
		}
		if listed.Fence.Lost != "" {
			c.Reason += legacytext.MayBeLost + listed.Fence.Lost
		}
		c.Moves = recovery.EvacuationMoves(image, listed, func(t *catalog.Topic) bool {
			return r.Settings(image, t).LossAllowed
		}, rescueAtOnce)
		r.reassign(c, "shard", listed.ID)
	}
}

// reassign proposes the moves of a command, if it has any. The next pass repeats them after a failure, which is logged
// with attrs.
func (r *rescuer) reassign(c catalog.MovePartitions, attrs ...any) {
	if len(c.Moves) == 0 || !r.Tasks.NewToken(c.Token[:]) {
		return
	}
	if result := r.Node.Change(c, r.Peers.Deadline(proposalTimeout)); !succeeded(result) {
		r.Limited.Warn("failed to reassign partitions off a shard without a quorum; retrying",
			append(attrs, "cause", c.Reason, "error", result.Error, "reason", result.Message)...)
	}
}

// relocateNewPartitions places the partitions that the given shards have not created yet in other shards on the same
// brokers, and reports whether there were any. Placement avoids such shards only once the holder's broker is fenced.
func (r *rescuer) relocateNewPartitions(image *catalog.Image, shards map[uint64]bool) bool {
	c := catalog.MovePartitions{
		Begun: r.Host.Clock.Wall().UnixMilli(), Reason: "its shard has no eligible replica",
		Origin: catalog.OriginRescue,
	}
	for t := range image.StoredTopics {
		for index, p := range t.Partitions {
			if !p.Unborn || !shards[p.Shard] {
				continue
			}
			if len(c.Moves) < rescueAtOnce && succeeded(image.CheckReplicas(p.Replicas)) {
				id := catalog.PartitionID{Topic: t.ID, Index: int32(index)}
				c.Moves = append(c.Moves, catalog.Reassignment{ID: id, Replicas: p.Replicas})
			}
		}
	}
	r.reassign(c)
	return len(c.Moves) > 0
}
