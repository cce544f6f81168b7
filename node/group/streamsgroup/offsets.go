package streamsgroup

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/group/kind"
	"millrace/node/topology"
)

// CheckCommit lets a member with an older epoch commit only for the active tasks that it had at that epoch and still has (KIP-1251).
func (g *group) CheckCommit(c kind.Commit) (func(string, int32) wire.ErrorCode, wire.ErrorCode) {
	stale := wire.ErrStaleMemberEpoch
	if !c.KnowsEpochs {
		stale = wire.ErrIllegalGeneration
	}
	m, known := g.members[c.Member]
	switch {
	case c.Epoch < 0 && len(g.members) == 0:
		return nil, wire.ErrNone
	case !known:
		return nil, wire.ErrUnknownMemberId
	case !c.KnowsEpochs && !c.Transactional:
		return nil, wire.ErrUnsupportedVersion
	case c.Epoch == m.epoch:
		return nil, wire.ErrNone
	case c.Epoch > m.epoch || g.topology == nil:
		return nil, stale
	}
	return func(topic string, partition int32) wire.ErrorCode {
		for _, subtopology := range g.topology.readers[topic] {
			for _, held := range []tasks{m.assigned, m.revoking} {
				if h, ok := held.find(topology.Task{Subtopology: subtopology, Partition: partition}); ok && h.role == active && h.epoch <= c.Epoch {
					return wire.ErrNone
				}
			}
		}
		return stale
	}, wire.ErrNone
}

// CheckFetch allows a request that names no member.
func (g *group) CheckFetch(id *string, epoch int32) wire.ErrorCode {
	if id == nil && epoch < 0 {
		return wire.ErrNone
	}
	if id == nil {
		return wire.ErrUnknownMemberId
	}
	switch m, known := g.members[*id]; {
	case !known:
		return wire.ErrUnknownMemberId
	case m.epoch != epoch:
		return wire.ErrStaleMemberEpoch
	}
	return wire.ErrNone
}

func (g *group) Subscribed(topic string) bool {
	return len(g.members) > 0 && g.topology != nil && len(g.topology.readers[topic]) > 0
}

// EmptySince relies on the empty target assignment that is stored when the last member leaves.
func (g *group) EmptySince() int64 {
	if len(g.members) > 0 {
		return 0
	}
	return g.AssignmentMillis
}

// taskOffsets is what a member last reported about the changelogs of its tasks: how far it has read them, and their ends.
type taskOffsets struct{ current, ends []topology.TaskOffset }

func (o taskOffsets) updated(r *Heartbeat, l *topology.Layout) taskOffsets {
	if r.TaskOffsets != nil {
		o.current = existingTasks(r.TaskOffsets, l)
	}
	if r.TaskEndOffsets != nil {
		o.ends = existingTasks(r.TaskEndOffsets, l)
	}
	return o
}

// existingTasks keeps one offset for each task of the layout, so that a member cannot fill the coordinator's memory.
func existingTasks(reported []wire.StreamsGroupHeartbeatRequestTaskOffset, l *topology.Layout) []topology.TaskOffset {
	var list []topology.TaskOffset
	for _, o := range reported {
		if sub := l.Subtopology(o.SubtopologyId); sub != nil && o.Partition >= 0 && o.Partition < sub.Tasks {
			list = append(list, topology.TaskOffset{Task: topology.Task{Subtopology: sub.ID, Partition: o.Partition}, Offset: o.Offset})
		}
	}
	slices.SortStableFunc(list, func(a, b topology.TaskOffset) int { return a.Task.Compare(b.Task) })
	return slices.Clone(slices.CompactFunc(list, func(a, b topology.TaskOffset) bool { return a.Task == b.Task }))
}
