package records

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/partition"
	"millrace/partition/remote"
)

// Special timestamps.
const (
	latestOffset          int64 = -1
	earliestOffset        int64 = -2
	maxTimestampOffset    int64 = -3 // version 7
	earliestLocalOffset   int64 = -4 // version 8
	latestTieredOffset    int64 = -5 // version 9
	earliestPendingUpload int64 = -6 // version 11
)

// listOffsets looks up offsets by timestamp. Only the leader responds, from its applied state, after a ReadIndex; if that takes
// too long the error is OFFSET_NOT_AVAILABLE.
//
// Versions: 2 adds isolation levels; 4 leader epochs; 7, 8, 9 and 11 the special timestamps above. Without tiered storage the
// whole log is local, and the tiered and pending-upload timestamps have no offset.
func (s *Service) listOffsets(c *core.Request, q *wire.ListOffsetsRequest) wire.Message {
	c.ReleaseFrame()
	a := wire.NewListOffsetsResponse()
	image := s.broker.Store.Catalog()
	repeated := repeatedPartitions(q)
	var asked core.ReadBarrier
	denied := make([]wire.ErrorCode, len(q.Topics))
	for i := range q.Topics {
		if denied[i] = c.Authorize(core.OnTopic(access.Describe, q.Topics[i].Name)); denied[i] == wire.ErrNone {
			s.addShards(&asked, image, &q.Topics[i])
		}
	}
	c.AwaitBarrier(asked, c.Now().Add(readTimeout(q.TimeoutMs, c.Version >= 10)))
	for i := range q.Topics {
		t := &q.Topics[i]
		answers := make([]wire.ListOffsetsResponsePartitionResponse, 0, len(t.Partitions))
		for j := range t.Partitions {
			answer := wire.NewListOffsetsResponsePartitionResponse()
			answer.PartitionIndex = t.Partitions[j].PartitionIndex
			key := fetchKey{topic: t.Name, index: answer.PartitionIndex}
			switch rejected, isRepeated := repeated[key]; {
			case rejected:
				continue
			case denied[i] != wire.ErrNone:
				answer.ErrorCode = denied[i]
			case isRepeated:
				answer.ErrorCode, repeated[key] = wire.ErrInvalidRequest, true
			default:
				s.listOffset(c, asked, image, q, t.Name, &t.Partitions[j], &answer)
			}
			answers = append(answers, answer)
		}
		a.Topics = append(a.Topics, wire.ListOffsetsResponseTopicResponse{Name: t.Name, Partitions: answers})
	}
	return a
}

// addShards starts a ReadIndex in each shard that leads a requested partition here. One lookup suffices for a shard.
func (s *Service) addShards(asked *core.ReadBarrier, image *catalog.Image, q *wire.ListOffsetsRequestTopic) {
	t, exists := image.Topic(q.Name)
	if !exists {
		return
	}
	for _, p := range q.Partitions {
		if p.Timestamp == earliestOffset || p.Timestamp == earliestLocalOffset {
			continue // needs no ReadIndex: the log start only grows
		}
		if i := int(p.PartitionIndex); i >= 0 && i < len(t.Partitions) && asked.Has(t.Partitions[i].Shard) {
			continue
		}
		at, code := s.broker.Cluster.LeaderPartition(image, q.Name, p.PartitionIndex, p.CurrentLeaderEpoch)
		if code == wire.ErrNone {
			asked.Add(at.Shard)
		}
	}
}

// repeatedPartitions maps the partitions that a request names more than once to false.
func repeatedPartitions(q *wire.ListOffsetsRequest) map[fetchKey]bool {
	repeated := map[fetchKey]bool{}
	byTopic := make(map[string][]int32, len(q.Topics))
	for _, t := range q.Topics {
		indexes := slices.Grow(byTopic[t.Name], len(t.Partitions))
		for i := range t.Partitions {
			indexes = append(indexes, t.Partitions[i].PartitionIndex)
		}
		byTopic[t.Name] = indexes
	}
	for topic, indexes := range byTopic { //host:ordered it only fills a map
		slices.Sort(indexes)
		for i := 1; i < len(indexes); i++ {
			if indexes[i] == indexes[i-1] {
				repeated[fetchKey{topic: topic, index: indexes[i]}] = false
			}
		}
	}
	return repeated
}

// readTimeout returns how long to wait for a ReadIndex, given the client's timeout if its version has one.
func readTimeout(timeoutMs int32, told bool) time.Duration {
	if !told || timeoutMs <= 0 {
		return 5 * time.Second
	}
	return min(time.Duration(timeoutMs)*time.Millisecond, 30*time.Second)
}

// listOffset looks up one partition.
func (s *Service) listOffset(c *core.Request, asked core.ReadBarrier, image *catalog.Image, q *wire.ListOffsetsRequest, topic string,
	p *wire.ListOffsetsRequestPartition, a *wire.ListOffsetsResponsePartitionResponse,
) {
	b := s.broker
	if !timestampKnown(p.Timestamp, c.Version) {
		a.ErrorCode = wire.ErrUnsupportedVersion
		return
	}
	at, code := b.Cluster.LeaderPartition(image, topic, p.PartitionIndex, p.CurrentLeaderEpoch)
	if code == wire.ErrNotLeaderOrFollower && p.Timestamp == earliestOffset {
		t, _ := image.Topic(topic)
		if replica, leaderless := b.Cluster.LeaderlessReplica(t.ID, p.PartitionIndex); leaderless {
			at, code = replica, wire.ErrNone
		}
	}
	a.ErrorCode = code
	if code != wire.ErrNone {
		return
	}
	if p.Timestamp != earliestOffset && p.Timestamp != earliestLocalOffset && !asked.Passed(at.Shard) {
		a.ErrorCode = wire.ErrOffsetNotAvailable
		if c.Version < 5 {
			a.ErrorCode = wire.ErrLeaderNotAvailable
		}
		return
	}
	found, ok, err := offsetFor(at.Log, p.Timestamp, q.IsolationLevel == 1, 0)
	loading, cold := errors.AsType[*remote.Loading](err)
	if cold {
		timeout := cmp.Or(time.Duration(max(q.TimeoutMs, 0))*time.Millisecond, b.Layers(image).Duration("remote.list.offsets.request.timeout.ms"))
		c.Blocked(func() {
			found, ok, err = offsetFor(at.Log, p.Timestamp, q.IsolationLevel == 1, c.Arrived.Add(min(timeout, maxFetchWait)))
			loading, cold = errors.AsType[*remote.Loading](err)
		})
	}
	if p.Timestamp == earliestPendingUpload {
		t, _ := image.Topic(topic)
		ok = b.TopicConfig(image, t).Tiering.Enabled
	}
	switch {
	case cold && loading.Permanent():
		a.ErrorCode = wire.ErrKafkaStorageError
	case cold:
		a.ErrorCode = wire.ErrRequestTimedOut
	case errors.Is(err, partition.ErrDropped):
		a.ErrorCode = wire.ErrUnknownTopicOrPartition
	case errors.Is(err, partition.ErrMissing) && !b.Standalone(): // repair is in progress
		a.ErrorCode = wire.ErrLeaderNotAvailable
	case err != nil:
		b.Host.Log.Error("failed to look up an offset by timestamp", "partition", at.ID, "error", err)
		a.ErrorCode = wire.ErrKafkaStorageError
	case ok:
		a.Offset, a.Timestamp, a.LeaderEpoch = found.Offset, found.Timestamp, found.Epoch
		if p.Timestamp == latestOffset {
			a.LeaderEpoch = at.LeaderEpoch // the next record's, also when the last one is of an older epoch
		}
	}
}

// timestampKnown reports whether a version supports a timestamp.
func timestampKnown(timestamp int64, version int16) bool {
	switch {
	case timestamp >= earliestOffset:
		return true
	case timestamp == maxTimestampOffset:
		return version >= 7
	case timestamp == earliestLocalOffset:
		return version >= 8
	case timestamp == latestTieredOffset:
		return version >= 9
	case timestamp == earliestPendingUpload:
		return version >= 11
	}
	return false
}

// offsetFor returns the offset for a timestamp, or false if there is none. With committed, it stays below the last stable offset.
func offsetFor(log *partition.Log, timestamp int64, committed bool, deadline host.Instant) (found partition.Position, ok bool, err error) {
	v := log.View()
	stable := v.LastStable
	at := func(offset int64) partition.Position {
		return partition.Position{Offset: offset, Timestamp: -1, Epoch: v.EpochOf(offset)}
	}
	switch timestamp {
	case latestOffset:
		found = partition.Position{Offset: v.End, Timestamp: -1} // the caller knows the current leader epoch
		if committed {
			found.Offset = stable
		}
		return found, true, nil
	case earliestOffset:
		return log.Earliest(), true, nil
	case earliestLocalOffset:
		return at(v.LocalStart), true, nil
	case latestTieredOffset:
		return at(v.Remote.End() - 1), v.Remote != nil, nil
	case earliestPendingUpload:
		return at(v.PendingFrom()), true, nil
	case maxTimestampOffset:
		found, ok, err = log.MaxTimestampUntil(deadline)
	default:
		found, ok, err = log.OffsetForTimeUntil(timestamp, deadline)
	}
	if committed && found.Offset >= stable {
		ok = false
	}
	return found, ok, err
}
