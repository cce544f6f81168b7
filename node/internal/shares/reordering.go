package shares

import (
	"fmt"
	"maps"
	"slices"

	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition"
)

// reordering is an addition of partitions while an ordered group had unfinished records in those that this broker led.
type reordering struct {
	group    string
	topic    catalog.ID
	backlogs []backlog
}

// backlog is a partition with unfinished records, and its end when the partitions were added.
type backlog struct {
	id  partition.ID
	end int64
}

func (s *Service) keepsOrder(image *catalog.Image, group string) bool {
	return groupConfig(s.broker, image, group).String(config.ShareOrder) == "key"
}

// noteReordering records the ordered groups with a backlog in topics that have just grown. It keeps the shownQueues
// latest ones. It also logs them, since a restart forgets them.
func (s *Service) noteReordering(image *catalog.Image, grown []*catalog.Topic) {
	if len(grown) == 0 || !s.added.BrokerStarted() {
		return
	}
	list := slices.Clone(*s.reordered.Load())
	for _, t := range grown {
		backlogs := s.backlogs(t)
		for _, group := range slices.Sorted(maps.Keys(backlogs)) {
			if s.keepsOrder(image, group) {
				list = slices.DeleteFunc(list, func(r reordering) bool { return r.group == group && r.topic == t.ID })
				list = append(list, reordering{group, t.ID, backlogs[group]})
				s.broker.Host.Log.Warn("partitions were added while an ordered share group had unfinished records",
					"group", group, "topic", t.Name)
			}
		}
	}
	list = list[max(len(list)-shownQueues, 0):]
	s.reordered.Store(&list)
}

// backlogs returns, by group, its partitions with unfinished records among those of a topic that this broker leads.
func (s *Service) backlogs(t *catalog.Topic) map[string][]backlog {
	all := map[string][]backlog{}
	for index := range int32(len(t.Partitions)) {
		at, code := s.broker.Store.Lookup(t.ID, index)
		if code != wire.ErrNone {
			continue
		}
		for group, q := range at.Shard.Queues(at.ID).All {
			if end := at.Log.View().End; q.Lag(end) > 0 {
				all[group] = append(all[group], backlog{at.ID, end})
			}
		}
	}
	return all
}

// unfinished reports whether records from before the addition can still be overtaken. A former leader knows that too,
// while it has a replica.
func (s *Service) unfinished(r reordering) bool {
	for shard := range s.broker.Store.Shards {
		for _, b := range r.backlogs {
			if q := shard.Queues(b.id).Get(r.group); q != nil && q.Lag(b.end) > 0 {
				return true
			}
		}
	}
	return false
}

func (s *Service) reorderingProblems(image *catalog.Image) (all []health.Problem) {
	for _, r := range *s.reordered.Peek() {
		t, exists := image.TopicByID(r.topic)
		if !exists || !s.keepsOrder(image, r.group) || !s.unfinished(r) {
			continue
		}
		message := fmt.Sprintf("partitions were added to topic %s while ordered share group %q had unfinished records",
			t.Name, r.group)
		all = append(all, health.QueueKeysMoved.Problem(health.Subject{Group: r.group, Topic: t.Name}, message))
	}
	return all
}
