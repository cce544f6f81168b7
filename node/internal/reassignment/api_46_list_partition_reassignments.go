package reassignment

import (
	"encoding/json"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/store"
	"millrace/partition"
)

// listPartitionReassignments lists the reassignments in progress (KIP-455). A tagged field requests a list of Progress as JSON.
func (s *Service) listPartitionReassignments(c *core.Request, q *wire.ListPartitionReassignmentsRequest) wire.Message {
	a := wire.NewListPartitionReassignmentsResponse()
	if a.ErrorCode, a.ErrorMessage = c.AuthorizeCluster(access.Describe); a.ErrorCode != wire.ErrNone {
		return a
	}
	image, read := c.LinearizableCatalog(c.Now().Add(s.broker.ReadIndexTimeout()))
	if read.Error != wire.ErrNone {
		image = s.broker.Store.Catalog()
	}
	l := listing{set: s.broker.Store, image: image, present: s.broker.Cluster.LiveBrokers(image), response: a, brief: !q.MillraceTell, progress: []adminapi.MoveProgress{}}
	l.self, l.noController = s.broker.Config.NodeID, read.Error != wire.ErrNone
	if q.Topics == nil {
		for _, m := range image.Moves.All {
			l.add(m)
		}
	}
	for _, t := range q.Topics {
		topic, ok := image.Topic(t.Name)
		if !ok {
			continue
		}
		for _, index := range t.PartitionIndexes {
			if m, ok := image.Moves.Get(catalog.PartitionID{Topic: topic.ID, Index: index}); ok {
				l.add(m)
			}
		}
	}
	if q.MillraceTell {
		if told, err := json.Marshal(l.progress); err == nil {
			a.MillraceTold = told
		}
	}
	return a
}

// listing builds the response.
type listing struct {
	set      *store.Set // nil in unit tests
	image    *catalog.Image
	present  []int32
	response *wire.ListPartitionReassignmentsResponse
	brief    bool // progress was not requested
	progress []adminapi.MoveProgress
	self     int32
	// noController is set if image is not confirmed.
	noController bool
}

// add appends a reassignment. Those of one topic must be consecutive.
func (l *listing) add(m *catalog.Move) {
	t, ok := l.image.TopicByID(m.ID.Topic)
	if !ok {
		return
	}
	if last := len(l.response.Topics) - 1; last < 0 || l.response.Topics[last].Name != t.Name {
		l.response.Topics = append(l.response.Topics, wire.ListPartitionReassignmentsResponseOngoingTopicReassignment{Name: t.Name})
	}
	adding, removing := without(m.Replicas, m.Was), without(m.Was, m.Replicas)
	of := &l.response.Topics[len(l.response.Topics)-1]
	of.Partitions = append(of.Partitions, wire.ListPartitionReassignmentsResponseOngoingPartitionReassignment{
		PartitionIndex: m.ID.Index, Replicas: slices.Concat(m.Replicas, removing), AddingReplicas: adding, RemovingReplicas: removing,
	})
	if l.brief {
		return
	}
	told := adminapi.MoveProgress{Topic: t.Name, Partition: m.ID.Index, From: m.Was, To: m.Replicas, Begun: m.Begun, Reason: m.Reason, Decided: m.Decided}
	told.Down = without(m.Replicas, l.present)
	told.Missed = missedSources(l.image, m, l.present)
	told.NoController = l.noController
	if l.set != nil {
		wait := l.set.MoveWait(l.image, m)
		told.Behind, told.Sealed = without(wait.Replicas, told.Down), wait.Sealed
		if wait.Space {
			told.Full = []int32{l.self}
		}
		id := partition.ID{Topic: m.ID.Topic, Index: m.ID.Index}
		if c, ok := l.set.ReplicaIn(m.From, id); ok {
			told.Old = &c
			told.ProducerLimit = l.set.Moves.ProducerLimit(m.From, id)
		}
		if c, ok := l.set.ReplicaIn(m.To, id); ok {
			told.New = &c
			if !c.Whole && !l.set.CatchesUp(m.To, id) {
				told.Throttle = l.set.Filler.Throttle(id, m.Was)
			}
		}
	}
	l.progress = append(l.progress, told)
}

// leaves reports whether a fence lets partitions leave a shard that has no leader.
func leaves(fence *catalog.Fence) bool { return fence != nil && fence.Source != 0 }

// without returns the sorted elements of list that are not in other.
func without(list, other []int32) []int32 {
	rest := slices.DeleteFunc(slices.Clone(list), func(node int32) bool { return slices.Contains(other, node) })
	slices.Sort(rest)
	return rest
}
