package source

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"millrace/net/wire"
)

// Session is the client's side of an incremental fetch session (KIP-227). The zero value has none yet.
type Session struct {
	id, epoch int32
	// known is what the broker remembers.
	known map[sessionKey]*sessionPartition
	// window limits the size of a response; see adapt.
	window    int
	throttled bool
}

type sessionKey struct {
	topic string
	index int32
}

type sessionPartition struct {
	Position
	// epoch is that of the last request that wanted the partition.
	epoch int32
	// quiet stands for the partition while responses leave it out.
	quiet *wire.FetchResponsePartitionData
}

const firstWindow, smallestWindow = 256 << 10, 4 << 10

// adapt sizes the next response. An old Kafka never serves a fetch that exceeds its quota window (KAFKA-9677), and
// mutes the connection in proportion to the excess.
func (s *Session) adapt(throttle time.Duration, bytes int) {
	switch {
	case throttle > time.Second && bytes > 0: // about a second's worth of the quota
		s.window, s.throttled = max(min(s.window/2, bytes/int(throttle/time.Second)), smallestWindow), true
	case throttle > 0:
		s.window, s.throttled = max(s.window/2, smallestWindow), true
	case bytes < s.window/2:
	case s.throttled:
		s.window += s.window / 4
	default:
		s.window *= 2
	}
	s.window = min(s.window, maxResponse)
}

// changes fills in the session's part of a request, and returns the positions that the broker does not know yet.
func (s *Session) changes(q *wire.FetchRequest, positions []Position) (changed []Position) {
	if s.epoch <= 0 {
		s.epoch, s.known = 0, map[sessionKey]*sessionPartition{}
	}
	s.window = cmp.Or(s.window, firstWindow)
	q.SessionId, q.SessionEpoch, q.MaxBytes = s.id, s.epoch, min(q.MaxBytes, int32(s.window))
	for _, p := range positions {
		key := sessionKey{p.Topic, p.Index}
		was := s.known[key]
		switch {
		case was == nil:
			was = new(sessionPartition)
			s.known[key] = was
		case was.Partition != p.Partition: // only a full response is certain to describe it anew
			s.epoch = 0
			return s.changes(q, positions)
		}
		if was.Position != p {
			changed = append(changed, p)
		}
		was.Position, was.epoch = p, s.epoch
	}
	if len(s.known) == len(positions) {
		return changed
	}
	order := func(a, b sessionKey) int { return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.index, b.index)) }
	for _, key := range slices.SortedFunc(maps.Keys(s.known), order) { //host:ordered the order compares the whole key
		if p := s.known[key]; p.epoch != s.epoch {
			q.ForgottenTopicsData = append(q.ForgottenTopicsData,
				wire.FetchRequestForgottenTopic{Topic: p.Topic, TopicId: p.TopicID, Partitions: []int32{p.Index}})
			delete(s.known, key)
		}
	}
	return changed
}

// complete adds the partitions that an incremental response leaves out because they have not changed.
func (s *Session) complete(f *Fetched, id int32, positions []Position) {
	bytes, unchanged := 0, id != 0 && f.Throttle == 0
	for i, d := range f.Partitions {
		switch p := s.known[sessionKey{positions[i].Topic, positions[i].Index}]; {
		case d != nil && d.ErrorCode == wire.ErrNone:
			bytes += int(d.Records.Size())
			p.quiet = new(wire.NewFetchResponsePartitionData())
			p.quiet.HighWatermark, p.quiet.LogStartOffset = d.HighWatermark, d.LogStartOffset
		case d != nil:
			p.quiet = nil
		case unchanged && p.quiet != nil:
			f.Partitions[i] = p.quiet
		case unchanged:
			s.epoch = -1
		}
	}
	s.adapt(f.Throttle, bytes)
	s.id, s.epoch = id, s.epoch+1
	if id == 0 {
		s.epoch = 0
	}
}

// Fetch reads partitions that have one leader, up to their high watermarks. The session may be nil.
func (c *Client) Fetch(s *Session, l Limits, positions ...Position) (*Fetched, error) {
	q, version, listed := wire.NewFetchRequest(), int16(math.MaxInt16), positions
	q.ReplicaId, q.SessionEpoch, q.MinBytes, q.MaxBytes, q.MaxWaitMs = -1, -1, 1, int32(l.Bytes), int32(l.Wait.Milliseconds())
	if s != nil {
		listed = s.changes(q, positions)
	}
	if slices.ContainsFunc(positions, func(p Position) bool { return p.TopicID == [16]byte{} }) {
		version = 12
	}
	for i, p := range listed {
		if i == 0 || listed[i-1].Topic != p.Topic {
			q.Topics = append(q.Topics, wire.FetchRequestTopic{Topic: p.Topic, TopicId: p.TopicID})
		}
		t, one := &q.Topics[len(q.Topics)-1], wire.NewFetchRequestPartition()
		one.Partition, one.CurrentLeaderEpoch, one.FetchOffset, one.LastFetchedEpoch = p.Index, p.Epoch, p.Offset, p.LastEpoch
		one.PartitionMaxBytes = int32(l.PartitionBytes)
		t.Partitions = append(t.Partitions, one)
	}
	response, frame, err := c.send(positions[0].Leader, q, version)
	if err != nil {
		if s != nil {
			s.epoch = 0
		}
		return nil, err
	}
	a := response.(*wire.FetchResponse)
	if err := Check(a.ErrorCode, "READ on the topic"); err != nil {
		frame.Release()
		if q.SessionEpoch <= 0 {
			return nil, err
		}
		s.epoch = 0 // the broker has evicted the session
		return c.Fetch(s, l, positions...)
	}
	f := &Fetched{inOrder(a, positions), time.Duration(max(a.ThrottleTimeMs, 0)) * time.Millisecond, frame}
	c.connected(positions[0].Leader).mutedUntil = c.host.Clock.Now().Add(f.Throttle)
	if s != nil {
		s.complete(f, a.SessionId, positions)
	}
	return f, nil
}

// inOrder returns the partitions of a response in the order of the positions.
func inOrder(a *wire.FetchResponse, positions []Position) []*wire.FetchResponsePartitionData {
	found := map[partitionKey]*wire.FetchResponsePartitionData{}
	for _, t := range a.Responses {
		for i := range t.Partitions {
			found[partitionKey{t.Topic, t.TopicId, t.Partitions[i].PartitionIndex}] = &t.Partitions[i]
		}
	}
	all := make([]*wire.FetchResponsePartitionData, len(positions))
	for i, p := range positions {
		all[i] = cmp.Or(found[partitionKey{id: p.TopicID, index: p.Index}], found[partitionKey{topic: p.Topic, index: p.Index}])
	}
	return all
}
