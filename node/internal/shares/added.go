package shares

import (
	"slices"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
)

// A group's lag and its retention hold cover only the partitions in which it has a queue. The leader of a topic's
// first partition therefore has queues opened in partitions that are added later, without waiting for a worker.

// addedInterval is how often it looks for such partitions.
const addedInterval = time.Second

// reconciled starts that task once a topic has grown or a group has a hold.
func (s *Service) reconciled(image *catalog.Image) {
	grown := grownTopics(s.reconciledImage, image)
	s.reconciledImage = image
	s.noteReordering(image, grown)
	if s.added.Used() {
		return
	}
	if len(grown) > 0 || core.HasHold(image) {
		s.added.Start("shares.added-partitions", s.followAddedPartitions)
	}
}

// grownTopics returns the topics that have more partitions than before. before may be nil.
func grownTopics(before, after *catalog.Image) (grown []*catalog.Topic) {
	if before == nil || before == after {
		return nil
	}
	ordered.Diff(before.Topics, after.Topics, func(_ ordered.String, was, is **catalog.Topic) {
		if was == nil || is == nil {
			return
		}
		if (*was).ID == (*is).ID && len((*is).Partitions) > len((*was).Partitions) {
			grown = append(grown, *is)
		}
	})
	return grown
}

func (s *Service) followAddedPartitions() {
	group := s.added.Tasks()
	var done map[share.Key]bool
	for group.Sleep(addedInterval) {
		before := done
		done = map[share.Key]bool{}
		for _, last := range s.queuedTopics() {
			done[last] = before[last] || (!group.Stopped() && s.openUpTo(last))
		}
	}
}

// queuedTopics returns the last partition of each topic whose first one this broker leads, for each queue there.
func (s *Service) queuedTopics() (lasts []share.Key) {
	b := s.broker
	image := b.Store.Catalog()
	for shard := range b.Store.Shards {
		for id, set := range shard.AllQueues() {
			if id.Index != 0 {
				continue
			}
			t, known := image.TopicByID(id.Topic)
			if _, code := b.Store.Lookup(id.Topic, 0); !known || code != wire.ErrNone {
				continue
			}
			for group := range set.All {
				last := int32(len(t.Partitions) - 1)
				lasts = append(lasts, share.Key{Group: group, Topic: t.ID, Partition: last})
			}
		}
	}
	return lasts
}

// openUpTo calls the leaders of the partitions after the first, and reports whether all have succeeded.
func (s *Service) openUpTo(last share.Key) bool {
	b := s.broker
	var keys []wireKey
	for key := last; key.Partition > 0; key.Partition-- {
		keys = append(keys, toWire(key))
	}
	call := func(node int32, some []wireKey, by host.Instant) []wire.ErrorCode {
		if node == b.Config.NodeID {
			return s.serveOpenAdded(by.Add(-callTimeout), &some)
		}
		codes, _ := core.CallPeer[[]wire.ErrorCode](b, node, callOpenAdded, some, by)
		return codes
	}
	same := func(code wire.ErrorCode) wire.ErrorCode { return code }
	codes := atLeaders(s, keys, b.Host.Clock.Now().Add(callTimeout), same, same, call)
	return !slices.ContainsFunc(codes, func(code wire.ErrorCode) bool { return code != wire.ErrNone })
}

func (s *Service) serveOpenAdded(received host.Instant, keys *[]wireKey) (codes []wire.ErrorCode) {
	for _, k := range *keys {
		codes = append(codes, s.openAdded(k.key(), received.Add(callTimeout)))
	}
	return codes
}

// openAdded opens a missing queue whose start the coordinator has recorded. One that starts by its config is left to
// the first fetch, since the time of opening decides which records it gets.
func (s *Service) openAdded(key share.Key, deadline host.Instant) wire.ErrorCode {
	at, code := s.broker.Cluster.Lookup(key.Topic, key.Partition)
	if code != wire.ErrNone || at.Shard.Queues(at.ID).Get(key.Group) != nil {
		return code
	}
	sub, code := s.coordinators.Subscription(key, deadline)
	switch {
	case code == wire.ErrGroupIdNotFound || code == wire.ErrUnknownTopicId: // the group does not subscribe to it
		return wire.ErrNone
	case code != wire.ErrNone || sub.Start == share.StartByConfig:
		return code
	}
	opened, _ := s.Open(key, deadline)
	return opened.Error
}
