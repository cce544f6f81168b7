package records

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/internal/core"
	"millrace/node/internal/zones"
	"millrace/node/shard"
)

// deposedEvery is how often a pending produce checks whether its leader was deposed. On an overloaded broker, where all
// connections wait and each wake-up costs goodput, that is as long as a request takes, up to maxDeposedEvery.
const (
	deposedEvery    = 100 * time.Millisecond
	maxDeposedEvery = time.Second
)

// awaitResult waits for the result of a batch. A deposed leader may not learn it for as long as it is cut off, and the producer should not
// wait for that. After a leadership transfer it learns it within a few round trips, which spares the producer a duplicate.
func (p *produceRun) awaitResult(part *producedPartition) shard.Result {
	c := p.req
	interval := min(max(p.service.gate.Latency(), deposedEvery), maxDeposedEvery)
	for next := p.admitted.Add(interval); ; next = c.Now().Add(interval) {
		if result, ok := core.AwaitOutcome(c, part.pending, min(next, p.deadline)); ok {
			return result
		}
		now, s := c.Now(), part.shard.Status()
		p.abandonIfQueued(now)
		switch {
		case now >= p.deadline:
			return shard.Result{Error: wire.ErrRequestTimedOut}
		case p.acks != 1 && !s.Serving && now.Sub(s.Deposed) >= c.Broker.Store.MaxLeaderOverlap()/4:
			return shard.Result{Error: wire.ErrRequestTimedOut, Message: "the leadership was lost; the batch may or may not be committed"}
		}
	}
}

// Ready reports whether all batches have been appended. An error may have to wait for a leader to name.
func (p *produceRun) Ready() bool {
	for i := range p.parts {
		if p.parts[i].pending == nil {
			return false
		}
		if result, ok := p.parts[i].pending.Try(); !ok || result.Error != wire.ErrNone {
			return false
		}
	}
	return true
}

// Finish waits for the queued batches and builds the response.
func (p *produceRun) Finish() wire.Message {
	if p.forwarded {
		p.awaitForwarded()
	}
	b := p.req.Broker
	answers := slices.Grow(p.single.answer[:0], len(p.parts))[:len(p.parts)]
	next := 0
	for i := range p.topics {
		n := len(p.request.TopicData[i].PartitionData)
		p.topics[i].PartitionResponses = answers[next : next+n : next+n]
		next += n
	}
	for i := range p.parts {
		part, a := &p.parts[i], &answers[i]
		a.SetDefaults()
		a.Index, a.BaseOffset = part.index, -1
		if part.pending != nil && p.acks != 0 {
			result := p.awaitResult(part)
			p.noteRoute(part, &result)
			p.req.Times = later(p.req.Times, result.Times)
			if part.code, part.message = result.Error, result.Message; part.code == wire.ErrNone {
				a.BaseOffset, a.LogAppendTimeMs, a.LogStartOffset = result.BaseOffset, result.LogAppendTime, result.LogStart
			} else if part.code == shard.OffsetConflict {
				a.BaseOffset = result.BaseOffset
			} else if result.AtStateLimit {
				part.message = p.req.NameLargestHolders(part.message, b.Store.StateBudget())
			}
		}
		if part.code != wire.ErrNone {
			p.noteFailed(part)
			p.describe(part, a)
			b.CountError(part.code)
			p.req.Client.Usage.Failed(part.code)
			p.req.CloseWithoutResponse = p.req.CloseWithoutResponse || p.acks == 0
		} else {
			p.service.traffic.produced.Add(int64(part.bytes))
			p.service.traffic.producedBatches.Add(1)
			part.traffic.BytesIn.Add(int64(part.bytes))
			part.traffic.RecordsIn.Add(int64(part.count))
			part.traffic.BatchesIn.Add(1)
			b.NoteWrite(p.image, part.topic.ID)
			p.req.Client.Usage.Produced(part.topic.Name, int64(part.bytes), int64(part.count))
			b.Store.Zones().Add(part.topic.ID, zones.Producers, p.req.ClientPath(""), int64(part.bytes))
		}
	}
	p.req.Meter(zones.Producers, "")
	p.finishRoute()
	p.leave()
	p.closeIfAbandoned()
	if p.acks == 0 {
		return nil
	}
	a := &p.response
	a.SetDefaults()
	a.Responses = p.topics
	for _, e := range p.leaders {
		a.NodeEndpoints = append(a.NodeEndpoints, wire.ProduceResponseNodeEndpoint{
			NodeId: e.NodeID, Host: e.Host, Port: e.Port, Rack: core.NullString(e.Rack),
		})
	}
	return a
}

// ofTheLog reports whether Kafka includes the log start with an error. It does unless the error concerns the partition's location
// or the encoding of the batch.
func (p *produceRun) ofTheLog(code wire.ErrorCode) bool {
	switch code {
	case wire.ErrUnknownTopicOrPartition, wire.ErrUnknownTopicId, wire.ErrNotLeaderOrFollower, wire.ErrMessageTooLarge,
		wire.ErrRecordListTooLarge, wire.ErrCorruptMessage, wire.ErrKafkaStorageError, wire.ErrRequestTimedOut,
		wire.ErrTransactionalIdAuthorizationFailed, wire.ErrUnsupportedForMessageFormat:
		return false
	}
	return true
}

// describe fills in the error of a partition.
func (p *produceRun) describe(part *producedPartition, a *wire.ProduceResponsePartitionProduceResponse) {
	a.ErrorCode = part.code
	if part.code == wire.ErrKafkaStorageError && part.pending != nil && part.overBudget == "" {
		part.message = p.req.WithFullDiskHolders(part.message, part.topic.Partitions[part.index].Replicas)
	}
	if part.message != "" {
		a.ErrorMessage = &part.message
	}
	if part.log != nil && p.ofTheLog(part.code) {
		a.LogStartOffset = part.log.View().LogStart
		part.traffic.FailedProduces.Add(1) // Kafka's FailedProduceRequestsPerSec counts the same errors
	}
	for i := range part.records {
		a.RecordErrors = append(a.RecordErrors, wire.ProduceResponseBatchIndexAndErrorMessage{
			BatchIndex: part.records[i].Index, BatchIndexErrorMessage: &part.records[i].Message,
		})
	}
	if part.code == wire.ErrNotLeaderOrFollower {
		p.req.Client.Redirection.Begin(p.req.Now())
	}
	if part.code == wire.ErrNotLeaderOrFollower && p.req.Version >= 10 {
		image := p.req.Broker.Store.Catalog()
		l := p.req.AwaitLeader(part.topic, int(part.index), p.req.Arrived.Add(core.LeaderWait))
		if p.leaders.Add(p.req, image, l.Leader) {
			a.CurrentLeader = wire.ProduceResponseLeaderIdAndEpoch{LeaderId: l.Leader, LeaderEpoch: l.Epoch}
		} else {
			a.ErrorMessage = core.NullString(noLeaderMessage)
		}
	}
}

// noLeaderMessage is the message for a write to a partition without a leader.
const noLeaderMessage = "the partition has no leader: this needs a majority of its replicas; what was committed can be read meanwhile"

// later returns the timings of the write that finished last.
func later(a, b shard.Times) shard.Times {
	if max(b.Applied, b.Durable) > max(a.Applied, a.Durable) {
		return b
	}
	return a
}
