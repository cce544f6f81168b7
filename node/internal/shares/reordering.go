package shares

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/health"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
)

// reorderingReported is how long the cluster's health mentions a reordering.
const reorderingReported = time.Hour

// reordering is an addition of partitions while an ordered group had unfinished records in those that this broker led.
type reordering struct {
	group string
	topic catalog.ID
	at    host.Instant
}

func (s *Service) keepsOrder(image *catalog.Image, group string) bool {
	return groupConfig(s.broker, image, group).String(config.ShareOrder) == "key"
}

// noteReordering records the ordered groups with a backlog in topics that have just grown. It keeps the shownQueues
// latest ones.
func (s *Service) noteReordering(image *catalog.Image, grown []*catalog.Topic) {
	if len(grown) == 0 || !s.added.BrokerStarted() {
		return
	}
	list := slices.Clone(*s.reordered.Load())
	for _, t := range grown {
		for _, group := range s.groupsWithBacklog(t) {
			if s.keepsOrder(image, group) {
				list = slices.DeleteFunc(list, func(r reordering) bool { return r.group == group && r.topic == t.ID })
				list = append(list, reordering{group, t.ID, s.broker.Host.Clock.Now()})
			}
		}
	}
	list = list[max(len(list)-shownQueues, 0):]
	s.reordered.Store(&list)
}

// groupsWithBacklog returns the groups that have unfinished records in a topic's partitions that this broker leads.
func (s *Service) groupsWithBacklog(t *catalog.Topic) (groups []string) {
	for index := range int32(len(t.Partitions)) {
		at, code := s.broker.Store.Lookup(t.ID, index)
		if code != wire.ErrNone {
			continue
		}
		for group, q := range at.Shard.Queues(at.ID).All {
			if q.Lag(at.Log.View().End) > 0 {
				groups = append(groups, group)
			}
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

func (s *Service) reorderingProblems(image *catalog.Image) (all []health.Problem) {
	for _, r := range *s.reordered.Peek() {
		t, exists := image.TopicByID(r.topic)
		recent := s.broker.Host.Clock.Now().Sub(r.at) < reorderingReported
		if !exists || !recent || !s.keepsOrder(image, r.group) {
			continue
		}
		message := fmt.Sprintf("partitions were added to topic %s while ordered share group %q had unfinished records",
			t.Name, r.group)
		all = append(all, health.QueueKeysMoved.Problem(health.Subject{Group: r.group, Topic: t.Name}, message))
	}
	return all
}
