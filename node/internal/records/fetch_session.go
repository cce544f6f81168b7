package records

import (
	"math"
	"slices"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/store"
)

// fetchPartition is the requested position and limits of one partition, and the offsets last sent for it.
type fetchPartition struct {
	topic       string    // versions below 13
	id          wire.UUID // versions 13 and above
	index       int32
	offset      int64
	maxBytes    int32
	leaderEpoch int32 // what the client knows; -1 for none
	lastEpoch   int32 // of the record before offset; -1 for none

	// reads is whether the client may read the topic.
	reads  cachedDecision
	lookup store.LookupCache

	// The offsets last sent; -1 before the first response and after an error.
	highWatermark, lastStable, logStart int64

	// turn orders the partitions of a session. idle is nil until the partition first becomes idle.
	turn uint64
	idle *idleState

	// nextNote is when a mirror's fetch of the partition is recorded again.
	nextNote host.Instant
}

// fetchKey finds a partition of a session; one of topic and id is empty.
type fetchKey struct {
	topic string
	id    wire.UUID
	index int32
}

func (p *fetchPartition) key() fetchKey { return fetchKey{p.topic, p.id, p.index} }

// sizeOf returns the memory of partitions in units of partitionBytes. Only an invalid topic name adds to it.
func sizeOf(partitions ...*fetchPartition) (size int) {
	for _, p := range partitions {
		size += 1 + (len(p.topic)+partitionBytes/2)/partitionBytes
	}
	return size
}

// fetchSession is an incremental fetch session (KIP-227). Its slot owns it, except during a fetch.
type fetchSession struct {
	slot *sessionSlot
	// epoch is that of the next request.
	epoch int32
	// byID is set if topics are identified by id (version 13 and later).
	byID bool
	// Each partition of byKey is either active or idle; see fetch_idle.go. During a fetch, active matches its items.
	byKey        map[fetchKey]*fetchPartition
	active, idle []*fetchPartition
	// conditions are those at the start of the last fetch. changed has the partitions whose logs have changed.
	conditions fetchConditions
	changed    host.Triggers
	lastTurn   uint64
	// size is the memory in units of partitionBytes. At least firstSize is charged, because the partitions of the
	// first request share one allocation.
	size, firstSize int
}

// The epochs of requests that continue no session.
const (
	finalEpoch   int32 = -1 // no session is wanted, an old one is closed
	initialEpoch int32 = 0  // a new session is wanted, an old one is closed
)

func nextEpoch(epoch int32) int32 {
	if epoch == math.MaxInt32 {
		return 1
	}
	return epoch + 1
}

// requested returns the partitions of a request in order. In a session, the last of duplicate entries wins.
func requested(q *wire.FetchRequest) []*fetchPartition {
	n := 0
	for i := range q.Topics {
		n += len(q.Topics[i].Partitions)
	}
	list := make([]*fetchPartition, 0, n)
	memory := make([]fetchPartition, n) // one allocation for all
	for i := range q.Topics {
		t := &q.Topics[i]
		for j := range t.Partitions {
			f := &t.Partitions[j]
			p := &memory[len(list)]
			*p = fetchPartition{topic: t.Topic, id: t.TopicId, index: f.Partition, highWatermark: -1, logStart: -1}
			p.want(f)
			list = append(list, p)
		}
	}
	return list
}

// want copies the requested position and limits.
func (p *fetchPartition) want(f *wire.FetchRequestPartition) {
	p.offset, p.maxBytes, p.leaderEpoch, p.lastEpoch = f.FetchOffset, f.PartitionMaxBytes, f.CurrentLeaderEpoch, f.LastFetchedEpoch
}

// newFetchSession returns a session of those partitions.
func newFetchSession(slot *sessionSlot, byID bool, partitions []*fetchPartition) *fetchSession {
	s := &fetchSession{slot: slot, epoch: nextEpoch(initialEpoch), byID: byID, byKey: make(map[fetchKey]*fetchPartition, len(partitions))}
	s.firstSize = sizeOf(partitions...)
	for _, p := range partitions {
		if first := s.byKey[p.key()]; first != nil {
			p.turn = first.turn
			*first = *p
		} else {
			s.add(p)
		}
	}
	return s
}

// add appends a new partition.
func (s *fetchSession) add(p *fetchPartition) {
	p.turn = s.nextTurn()
	s.byKey[p.key()] = p
	s.size += sizeOf(p)
	s.active = append(s.active, p)
}

func (s *fetchSession) nextTurn() uint64 {
	s.lastTurn++
	return s.lastTurn
}

// update applies the added, changed and forgotten partitions of an incremental request.
func (s *fetchSession) update(q *wire.FetchRequest) {
	for i := range q.Topics {
		t := &q.Topics[i]
		for j := range t.Partitions {
			f := &t.Partitions[j]
			key := fetchKey{t.Topic, t.TopicId, f.Partition}
			p := s.byKey[key]
			if p == nil {
				p = &fetchPartition{topic: t.Topic, id: t.TopicId, index: f.Partition, highWatermark: -1, logStart: -1}
				s.add(p)
			}
			p.want(f)
			s.activate(p)
		}
	}
	for i := range q.ForgottenTopicsData {
		t := &q.ForgottenTopicsData[i]
		for _, index := range t.Partitions {
			key := fetchKey{t.Topic, t.TopicId, index}
			if p := s.byKey[key]; p != nil {
				s.activate(p)
				p.unwatch()
				delete(s.byKey, key)
				s.size -= sizeOf(p)
			}
		}
	}
	if len(q.ForgottenTopicsData) > 0 {
		s.active = slices.DeleteFunc(s.active, func(p *fetchPartition) bool { return s.byKey[p.key()] != p })
	}
}

// news records the offsets of a response, and reports whether an incremental response must include the partition: it has records,
// an error, a preferred replica, a diverging epoch, or a new high watermark, last stable offset or log start.
func (p *fetchPartition) news(a *wire.FetchResponsePartitionData) bool {
	must := len(a.Records.Parts) > 0 || a.PreferredReadReplica >= 0 || a.DivergingEpoch.EndOffset >= 0
	if a.HighWatermark != p.highWatermark || a.LastStableOffset != p.lastStable || a.LogStartOffset != p.logStart {
		must = true
	}
	p.highWatermark, p.lastStable, p.logStart = a.HighWatermark, a.LastStableOffset, a.LogStartOffset
	if a.ErrorCode != wire.ErrNone {
		p.highWatermark, must = -1, true
	}
	return must
}
