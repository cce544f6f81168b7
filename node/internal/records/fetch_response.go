package records

import (
	"millrace/net/wire"
	"millrace/node/internal/core"
	"millrace/node/internal/zones"
)

// buildResponse fills in the response. An incremental one has only the partitions that changed.
func (f *fetchRun) buildResponse(a *wire.FetchResponse, incremental bool) {
	m, session := &f.service.traffic, f.session
	if session != nil {
		a.SessionId = session.slot.id
	}
	expected := len(f.items)
	if incremental {
		expected = min(expected, 2)
	}
	data := make([]wire.FetchResponsePartitionData, 0, expected)
	path := f.req.ClientPath(f.rack)
	for item := range f.ordered {
		d := wire.NewFetchResponsePartitionData()
		item.describe(f, &d)
		if session != nil && !item.want.news(&d) && incremental {
			continue
		}
		data = append(data, d)
		topic := lastTopic(a, item.want)
		first := len(data) - 1 - len(topic.Partitions)
		topic.Partitions = data[first:len(data):len(data)]
		f.broker.CountError(d.ErrorCode)
		if d.ErrorCode == wire.ErrKafkaStorageError && item.at.Traffic != nil {
			item.at.Traffic.FailedFetches.Add(1)
		}
		if item.bytes > 0 {
			m.fetchedParts.Add(1)
			item.at.Traffic.RangesOut.Add(1)
			item.at.Traffic.BytesOut.Add(item.bytes)
			item.at.Traffic.RecordsOut.Add(item.records)
			f.broker.Store.Zones().Add(item.at.ID.Topic, zones.Consumers, path, item.bytes)
			f.countUsage(item)
		}
	}
	for _, e := range f.leaders {
		a.NodeEndpoints = append(a.NodeEndpoints, wire.FetchResponseNodeEndpoint{
			NodeId: e.NodeID, Host: e.Host, Port: e.Port, Rack: core.NullString(e.Rack),
		})
	}
	if f.bytes > 0 {
		m.fetched.Add(f.bytes)
	}
	if session != nil {
		f.endTurn()
	}
}

// ordered yields the items in Kafka's order: found partitions, then unknown topic ids, then unknown or unauthorized topics.
func (f *fetchRun) ordered(yield func(*fetchItem) bool) {
	for turn, left := 0, len(f.items); left > 0; turn++ {
		for i := range f.items {
			if item := &f.items[i]; item.turn() == turn {
				left--
				if !yield(item) {
					return
				}
			}
		}
	}
}

func (item *fetchItem) turn() int {
	switch item.code {
	case wire.ErrUnknownTopicId:
		return 1
	case wire.ErrUnknownTopicOrPartition, wire.ErrTopicAuthorizationFailed:
		return 2
	}
	return 0
}

// drop releases the records of a throttled fetch, whose response is empty.
func (f *fetchRun) drop() {
	for i := range f.items {
		f.items[i].release(f)
	}
}

// lastTopic returns the last topic of the response, after appending a new one if it is not the partition's.
func lastTopic(a *wire.FetchResponse, want *fetchPartition) *wire.FetchResponseFetchableTopicResponse {
	if n := len(a.Responses); n > 0 {
		if last := &a.Responses[n-1]; last.Topic == want.topic && last.TopicId == want.id {
			return last
		}
	}
	a.Responses = append(a.Responses, wire.FetchResponseFetchableTopicResponse{Topic: want.topic, TopicId: want.id})
	return &a.Responses[len(a.Responses)-1]
}

// describe fills in a partition of the response, and pins its records until they are sent.
func (item *fetchItem) describe(f *fetchRun, d *wire.FetchResponsePartitionData) {
	d.PartitionIndex = item.want.index
	d.ErrorCode = item.code
	d.HighWatermark, d.LastStableOffset, d.LogStartOffset = -1, -1, -1
	if item.code != wire.ErrNone {
		if item.code == wire.ErrUnknownTopicOrPartition || item.code == wire.ErrUnknownTopicId || item.code == wire.ErrTopicAuthorizationFailed {
			d.AbortedTransactions = []wire.FetchResponseAbortedTransaction{} // null for errors of the log itself
		}
		if item.code == wire.ErrFencedLeaderEpoch || item.code == wire.ErrNotLeaderOrFollower {
			f.setCurrentLeader(item, d)
		}
		f.returnToLeader(item, d)
		return
	}
	d.PreferredReadReplica = item.preferred
	d.HighWatermark, d.LastStableOffset, d.LogStartOffset = item.view.End, item.view.LastStable, item.view.LogStart
	if item.diverges {
		d.DivergingEpoch = wire.FetchResponseEpochEndOffset{Epoch: item.divergesEpoch, EndOffset: item.divergesEnd}
		return
	}
	if f.committed {
		d.AbortedTransactions = item.aborted()
	}
	switch len(item.ranges) {
	case 0:
	case 1:
		d.Records.Parts = item.ranges[0].Parts
	default:
		for _, r := range item.ranges {
			d.Records.Parts = append(d.Records.Parts, r.Parts...)
		}
	}
	for _, r := range item.ranges {
		f.req.Pin(r)
	}
}

// aborted returns the aborted transactions in the fetched range, which a read_committed consumer must skip.
func (item *fetchItem) aborted() []wire.FetchResponseAbortedTransaction {
	list := []wire.FetchResponseAbortedTransaction{}
	offset := item.want.offset
	for i, r := range item.ranges {
		for _, a := range r.Aborted(offset) {
			if i == 0 || a.First >= offset { // an earlier range has the others
				list = append(list, wire.FetchResponseAbortedTransaction{ProducerId: a.ProducerID, FirstOffset: a.First})
			}
		}
		offset = r.Next
	}
	return list
}
