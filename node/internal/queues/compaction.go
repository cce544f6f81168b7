package queues

import (
	"fmt"
	"slices"

	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/partition"
)

// addCompacted adds a warning for each held queue whose first unfinished record compaction has passed, unless its group
// has one for removed records of the topic. The use of the hold cannot show that, since compaction shrinks the log.
func (s *Service) addCompacted(problems []health.Problem) []health.Problem {
	broker := s.broker.Config.NodeID
	s.eachQueue(func(group string, t *catalog.Topic, id partition.ID) {
		reported := func(p health.Problem) bool {
			return health.QueueRecordsRemoved.Is(p) && p.Subject.Group == group && p.Subject.Topic == t.Name
		}
		if !s.isCompactedBeyondHold(group, t, id) || slices.ContainsFunc(problems, reported) {
			return
		}
		p := health.QueueRecordsRemoved.Because(health.Subject{Broker: &broker, Group: group, Topic: t.Name},
			fmt.Sprintf("compaction has passed unfinished records of share group %q (topic %s on broker %d)",
				group, t.Name, broker),
			"they were beyond the group's retention hold, or older than it, so only the last of each key may be left")
		p.Action = "add consumers, or raise the group's millrace.share.retention.hold.bytes; " +
			"the warning ends when the group has finished the compacted records"
		problems = append(problems, p)
	})
	return problems
}

func (s *Service) isCompactedBeyondHold(group string, t *catalog.Topic, id partition.ID) bool {
	at, code := s.broker.Store.Lookup(id.Topic, id.Index)
	if code != wire.ErrNone {
		return false
	}
	view := at.Log.View()
	for of, q := range at.Shard.Queues(id).All {
		if of == group && view.Cleaned() > max(q.Start, view.LogStart) {
			hold := s.holdOf(group, t)
			return hold != nil && hold.Effective > 0
		}
	}
	return false
}
