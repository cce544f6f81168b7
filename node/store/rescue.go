package store

import (
	"fmt"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
)

const (
	// rescueSoon is when the catalog's leader goes on with shards that have lost their majority, rescueLater when it looks again at
	// those for which it can do nothing.
	rescueSoon  = 100 * time.Millisecond
	rescueLater = time.Second
	// rescueAtOnce bounds the partitions that leave fenced shards at a time.
	rescueAtOnce = 1000
	// maxNamed bounds the partitions that a reason names.
	maxNamed = 5
)

// rescuer reassigns the partitions of shards that have lost their quorum to the remaining replicas. It runs on the active
// controller.
type rescuer struct {
	set *Set
	// leads is since when it does.
	leads host.Instant
	// told are the fences about which the log has a line; read by key only.
	told map[uint64]bool
}

// rescueShards is the task.
func (s *Set) rescueShards(w host.Waiter) {
	s.WatchCatalog(w)
	s.changes.Add(w)
	r := rescuer{set: s, told: map[uint64]bool{}}
	var seen *catalog.Image
	again := time.Duration(0)
	for !s.stopped() {
		image := s.Catalog()
		own, ok := s.shards.Load().Get(0)
		switch {
		case !ok || !own.Status().Serving:
			r.leads, seen, again = 0, nil, 0
			w.Wait()
			continue
		case r.leads == 0:
			r.leads = s.host.Clock.Now()
		case image == seen && again == 0:
			w.Wait()
			continue
		}
		seen = image
		if again = r.pass(image); again > 0 {
			s.host.Clock.Sleep(again)
		}
	}
}

// pass does what can be done now, and returns when to look again; 0 is when the catalog changes.
func (r *rescuer) pass(image *catalog.Image) (again time.Duration) {
	if image.Level() < level.Five {
		return 0
	}
	soon := func(after time.Duration) {
		if again == 0 || after < again {
			again = after
		}
	}
	var empty catalog.RemoveShards
	var fenced []*catalog.Shard
	ended := 0
	for _, made := range image.Shards.All {
		switch {
		case made.Fence != nil && made.Partitions == 0:
			empty.Shards = append(empty.Shards, made.ID)
		case made.Fence != nil:
			fenced = append(fenced, made)
		case made.Partitions > 0:
			lost, provable := quorumLost(len(made.Members), len(image.Present(made)))
			if !lost || mayHave(image, made) {
				continue
			}
			soon(rescueLater)
			if provable && r.over(made) && changed(r.fence(made)) {
				ended++
				soon(rescueSoon)
			}
		}
	}
	if ended > 0 {
		r.set.host.Log.Warn("shards lost their quorum; recovering their partitions from the remaining replicas", "shards", ended)
	}
	if len(empty.Shards) > 0 {
		r.set.Change(empty, r.set.host.Clock.Now().Add(servedFor))
		soon(rescueSoon)
	}
	for _, made := range fenced {
		if made.Fence.Clean || r.decide(image, made) {
			soon(rescueSoon)
		} else {
			soon(rescueLater)
		}
	}
	if len(fenced) > 0 {
		r.leave(image, fenced)
	}
	return again
}

// over says that nobody leads a shard, and that this node has led the catalog for long enough to know who is silent.
func (r *rescuer) over(made *catalog.Shard) bool {
	leader, known := r.set.Leader(made.ID)
	return (!known || leader.Offline) && r.set.host.Clock.Now().Sub(r.leads) >= r.set.o.SessionTimeout
}

// fence ends a shard.
func (r *rescuer) fence(made *catalog.Shard) catalog.Result {
	return r.set.Change(r.set.AcceptLoss(made.ID, catalog.LoseNothing, ""), r.set.host.Clock.Now().Add(servedFor))
}

// lossReason says why a shard ends.
func lossReason(image *catalog.Image, made *catalog.Shard, who string) string {
	reason := fmt.Sprintf("of brokers %s it has lost %s", listNodes(nodesOf(made.Members)), listNodes(missing(image, made)))
	if who != "" {
		reason += "; " + who
	}
	return reason
}

// decide names the replica of a fenced shard whose log counts, and returns whether it did.
func (r *rescuer) decide(image *catalog.Image, made *catalog.Shard) bool {
	there := image.Present(made)
	left, all := r.set.remnants(made.ID, there, r.set.host.Clock.Now().Add(moveCall))
	best, clean := bestRemnant(len(made.Members), made.Fence.Number, left)
	promised := all && !slices.ContainsFunc(left, func(l remnant) bool { return l.fence == 0 && !l.lost })
	c := catalog.DecideFence{Shard: made.ID, Number: made.Fence.Number, Source: best.replica, Clean: clean}
	switch {
	case clean:
	case best.replica != 0 && promised && made.Fence.Allows != catalog.LoseNothing && made.Fence.Source == 0:
		c.Lost = r.set.describeLoss(image, missing(image, made), made.ID, best)
	default:
		if promised && !r.told[made.Fence.Number] {
			r.told[made.Fence.Number] = true
			r.set.host.Log.Warn("partitions are offline until brokers that may hold acknowledged records return: start them, or see `millrace recover partitions`",
				"shard", made.ID, "brokers", listNodes(missing(image, made)))
		}
		return false
	}
	return changed(r.set.Change(c, r.set.host.Clock.Now().Add(servedFor)))
}

// describeLoss describes what may be lost if best becomes authoritative.
func (s *Set) describeLoss(image *catalog.Image, missing []int32, shard uint64, best remnant) string {
	text := fmt.Sprintf("what only %s had", brokers(missing))
	if leader, known := s.Leader(shard); known && slices.Contains(missing, leader.Node) {
		if slices.Contains(leader.InSync, best.node) {
			text = fmt.Sprintf("records that were acknowledged in the last moments of broker %d, with which broker %d was in sync", leader.Node, best.node)
		} else {
			text = fmt.Sprintf("records that were acknowledged since broker %d was last in sync with broker %d", best.node, leader.Node)
		}
	}
	for i, g := range best.gaps {
		if i == maxNamed {
			text += fmt.Sprintf(", and of %d more partitions", len(best.gaps)-i)
			break
		}
		if t, _, ok := image.Partition(g.id); ok {
			text += fmt.Sprintf(", and %d offsets of %s-%d", g.offsets, t.Name, g.id.Index)
		}
	}
	return text
}

// leave has the partitions of fenced shards moved to the replicas that are left. When there are more brokers again, balancing gives them
// others.
func (r *rescuer) leave(image *catalog.Image, fenced []*catalog.Shard) {
	for _, made := range fenced {
		c := catalog.MovePartitions{Begun: r.set.host.Clock.Wall().UnixMilli(), Reason: "most replicas of its shard are lost: " + made.Fence.Reason}
		if made.Fence.Lost != "" {
			c.Reason += "; lost may be " + made.Fence.Lost
		}
		if c.Moves = leaving(image, made, func(t *catalog.Topic) bool { return r.set.o.Settings(image, t).LossAllowed }, rescueAtOnce); len(c.Moves) == 0 {
			continue
		}
		if !r.set.newToken(c.Token[:]) {
			return
		}
		if result := r.set.Change(c, r.set.host.Clock.Now().Add(servedFor)); !changed(result) {
			r.set.host.Log.Warn("failed to reassign partitions off a fenced shard; retrying", "shard", made.ID, "error", result.Error, "reason", result.Message)
		}
	}
}

// leaving are the partitions that can leave a fenced shard and do not, with the replicas that are left. One on its way to a shard that
// has lost its majority, too, goes elsewhere.
func leaving(image *catalog.Image, made *catalog.Shard, allowed func(*catalog.Topic) bool, most int) []catalog.Reassignment {
	there := nodesOf(image.Present(made))
	var all []catalog.Reassignment
	for t := range image.StoredTopics {
		for p := range t.Partitions {
			is := t.Partitions[p]
			id := catalog.PartitionID{Topic: t.ID, Index: int32(p)}
			if is.Shard != made.ID || !is.Unborn && !made.Fence.Lets(id, allowed(t)) {
				continue
			}
			if m, moves := image.Moves.Get(id); moves && !m.Decided {
				if to, ok := image.Shard(m.To); ok && len(image.Present(to)) > len(to.Members)/2 {
					continue
				}
			}
			stay := slices.DeleteFunc(slices.Clone(is.Replicas), func(n int32) bool { return !slices.Contains(there, n) })
			if len(stay) > 0 {
				all = append(all, catalog.Reassignment{ID: id, Replicas: stay})
			}
			if len(all) == most {
				return all
			}
		}
	}
	return all
}

func nodesOf(members []catalog.Member) []int32 {
	nodes := make([]int32, len(members))
	for i, m := range members {
		nodes[i] = m.Node
	}
	return nodes
}

// missing are the nodes of a shard's members that are not there.
func missing(image *catalog.Image, made *catalog.Shard) []int32 {
	there := nodesOf(image.Present(made))
	return slices.DeleteFunc(nodesOf(made.Members), func(n int32) bool { return slices.Contains(there, n) })
}

// brokers names one or more.
func brokers(nodes []int32) string {
	if len(nodes) == 1 {
		return fmt.Sprintf("broker %d", nodes[0])
	}
	return "brokers " + listNodes(nodes)
}
