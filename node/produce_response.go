package node

import (
	"time"

	"millrace/net/wire"
	"millrace/node/shard"
)

// deposedEvery is how often a produce that has no result yet looks whether its leader was deposed.
const deposedEvery = 100 * time.Millisecond

// outcome waits for the result of a batch. A deposed leader may not learn it for as long as it is cut off, and the producer should not
// wait for that. After a leadership transfer it learns it within a few round trips, which spares the producer a duplicate.
func (p *producing) outcome(part *produced) shard.Result {
	c := p.call
	for next := c.Arrived.Add(deposedEvery); ; next = c.now().Add(deposedEvery) {
		if result, ok := outlast(c, part.pending, min(next, p.deadline)); ok {
			return result
		}
		now, s := c.now(), part.shard.Status()
		switch {
		case now >= p.deadline:
			return shard.Result{Error: wire.ErrRequestTimedOut}
		case p.acks != 1 && !s.Serving && now.Sub(s.Deposed) >= c.broker.set.Overlap()/4:
			return shard.Result{Error: wire.ErrRequestTimedOut, Message: "the leadership was lost; the batch may or may not be committed"}
		}
	}
}

// finish waits for what was put in line and answers.
func (p *producing) finish() wire.Message {
	b := p.call.broker
	answers := make([]wire.ProduceResponsePartitionProduceResponse, len(p.parts))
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
			result := p.outcome(part)
			p.call.times = later(p.call.times, result.Times)
			if part.code, part.message = result.Error, result.Message; part.code == wire.ErrNone {
				a.BaseOffset, a.LogAppendTimeMs, a.LogStartOffset = result.BaseOffset, result.LogAppendTime, result.LogStart
			}
		}
		if part.code != wire.ErrNone {
			p.describe(part, a)
			b.metrics.failed(part.code)
			p.call.hangUp = p.call.hangUp || p.acks == 0
		} else {
			b.metrics.produced.Add(int64(part.bytes))
			b.metrics.producedBatches.Add(1)
			part.traffic.BytesIn.Add(int64(part.bytes))
			part.traffic.RecordsIn.Add(int64(part.count))
		}
	}
	if p.acks == 0 {
		return nil
	}
	a := wire.NewProduceResponse()
	a.Responses = p.topics
	for _, e := range p.leaders {
		a.NodeEndpoints = append(a.NodeEndpoints, wire.ProduceResponseNodeEndpoint{
			NodeId: e.node, Host: e.host, Port: e.port, Rack: text(e.rack),
		})
	}
	return a
}

// ofTheLog says of an error that Kafka answers the log's start with it: what is neither a matter of the partition's place
// nor of the batch as bytes.
func (p *producing) ofTheLog(code wire.ErrorCode) bool {
	switch code {
	case wire.ErrUnknownTopicOrPartition, wire.ErrUnknownTopicId, wire.ErrNotLeaderOrFollower, wire.ErrMessageTooLarge,
		wire.ErrRecordListTooLarge, wire.ErrCorruptMessage, wire.ErrKafkaStorageError, wire.ErrRequestTimedOut,
		wire.ErrTransactionalIdAuthorizationFailed, wire.ErrUnsupportedForMessageFormat:
		return false
	}
	return true
}

// describe fills in what was wrong.
func (p *producing) describe(part *produced, a *wire.ProduceResponsePartitionProduceResponse) {
	a.ErrorCode = part.code
	if part.message != "" {
		a.ErrorMessage = &part.message
	}
	if part.log != nil && p.ofTheLog(part.code) {
		a.LogStartOffset = part.log.View().LogStart
	}
	for i := range part.records {
		a.RecordErrors = append(a.RecordErrors, wire.ProduceResponseBatchIndexAndErrorMessage{
			BatchIndex: part.records[i].Index, BatchIndexErrorMessage: &part.records[i].Message,
		})
	}
	if part.code == wire.ErrNotLeaderOrFollower {
		p.call.client.stranded.redirect(p.call.now())
	}
	if part.code == wire.ErrNotLeaderOrFollower && p.call.Version >= 10 {
		image := p.call.broker.set.Catalog()
		l := p.call.awaitLeader(part.topic, int(part.index), p.call.Arrived.Add(findLeader))
		if p.leaders.add(p.call, image, l.leader) {
			a.CurrentLeader = wire.ProduceResponseLeaderIdAndEpoch{LeaderId: l.leader, LeaderEpoch: l.epoch}
		} else {
			a.ErrorMessage = text(needsMajority)
		}
	}
}
