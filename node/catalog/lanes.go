package catalog

import "millrace/internal/base/legacytext"

// SpreadReason is the recorded reason of the reassignments that SpreadPartitions starts.
const SpreadReason = legacytext.SpreadReason

// SpreadPartitions reassigns partitions to the least loaded lane of their preferred leader, on the same replicas. A lane
// is one of the shards that have the same members, preferred leader and route. Missing lanes are created, up to
// Broker.Lanes. The command thus also moves a partition to the route that its topic asks for.
//
// A partition is skipped if it has left the given shard or is being reassigned, so a late or repeated command never
// replaces another reassignment.
type SpreadPartitions struct {
	// Token and Begun are as in Move.
	Token      ID
	Begun      int64
	Partitions []LaneMove
}

// LaneMove is a partition and the shard that it should leave.
type LaneMove struct {
	ID   PartitionID
	From uint64
}

func (c SpreadPartitions) apply(i *Image) Result {
	placer := i.newPlacer(nil)
	var moved []Moved
	reason := MovePartitions{Begun: c.Begun, Reason: SpreadReason, Origin: OriginLanes}
	for _, m := range c.Partitions {
		t, p, ok := i.Partition(m.ID)
		if !ok || p.Unborn || p.Shard != m.From || !i.current(p.Shard) {
			continue
		}
		if _, moving := i.Moves.Get(m.ID); moving {
			continue
		}
		to := placer.put(t, p.Replicas)
		if to == p.Shard {
			i.addLoad(to, -1)
			continue
		}
		if Misrouted(i, t, p) {
			reason.Reason = RouteReason
			if i.LatencyLimited(t) {
				reason.Reason = LimitedReason
			}
		}
		i.Moves = i.Moves.Set(m.ID, &Move{
			ID: m.ID, Number: i.Index, From: p.Shard, To: to, Replicas: p.Replicas, Was: p.Replicas,
			Token: c.Token, Begun: c.Begun, Reason: reason.Reason, Origin: OriginLanes,
		})
		moved = append(moved, Moved{m.ID, p.Replicas, p.Replicas})
	}
	reason.remember(i, moved)
	return Result{}
}

func (SpreadPartitions) kind() byte { return kindSpreadPartitions }

func (c SpreadPartitions) put(w *writer) {
	w.id(c.Token)
	w.int(c.Begun)
	putList(w, c.Partitions, func(w *writer, m LaneMove) {
		m.ID.put(w)
		w.uint(m.From)
	})
}

func getSpreadPartitions(r *reader) SpreadPartitions {
	return SpreadPartitions{
		Token: r.ID(), Begun: r.Signed(),
		Partitions: getList(r, func(r *reader) LaneMove { return LaneMove{getPartitionID(r), r.Unsigned()} }),
	}
}
