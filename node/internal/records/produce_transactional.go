package records

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/transactions"
	"millrace/node/internal/txn"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/batch"
)

// joinedBatch is the result of joining a transaction, for one partition.
type joinedBatch struct {
	transaction shard.Transaction
	code        wire.ErrorCode
	// issuer is the shard that issued the ticket, or nil if the partition had none on this broker.
	issuer *shard.Shard
}

// codeAt returns the result of the join for an append to a shard. A reassignment or an election may have brought the partition there
// since the join. The producer must then retry, because a ticket is valid only in the shard that issued it.
func (j joinedBatch) codeAt(s *shard.Shard) wire.ErrorCode {
	if j.code == wire.ErrNone && j.issuer != s {
		return wire.ErrNotLeaderOrFollower
	}
	return j.code
}

// joinBatches adds the partitions of a produce request to its transaction, with one coordinator request for all that are not in
// it yet. It runs in the read task, so later requests of the connection wait.
func (s *Service) joinBatches(p *produceRun) map[partition.ID]joinedBatch {
	joins := map[partition.ID]joinedBatch{}
	var asked []partition.ID
	deadline := p.req.Now().Add(transactions.JoinTimeout)
	client := int16(1)
	if p.req.Version >= 12 {
		client = 2
	}
	join := &txn.JoinRequest{ID: *p.request.TransactionalId, Verify: client < 2, Client: client}
	for i := range p.request.TopicData {
		t := &p.request.TopicData[i]
		topic, ok := p.topic(t)
		if !ok || catalog.IsInternal(topic.Name) || !p.req.Authorized(core.OnTopic(access.Write, topic.Name)) {
			continue
		}
		for j := range t.PartitionData {
			d := &t.PartitionData[j]
			h, err := batch.Parse(d.Records)
			at, code := s.broker.Cluster.Lookup(topic.ID, d.Index)
			if err != nil || !h.Transactional() {
				continue // the error is reported later
			}
			if code != wire.ErrNone {
				joins[partition.ID{Topic: topic.ID, Index: d.Index}] = joinedBatch{}
				continue
			}
			began := p.req.BeginWait()
			ticket, ok := at.Shard.Ticket(at.ID, h.ProducerID, h.ProducerEpoch).GetUntil(deadline)
			p.req.EndWait(began)
			one := joinedBatch{transaction: shard.Transaction{Ticket: ticket, Begins: client >= 2}, issuer: at.Shard}
			if !ok {
				one.code = wire.ErrNotLeaderOrFollower
			}
			joins[at.ID] = one
			if ok && !ticket.Open {
				join.ProducerID, join.Epoch = h.ProducerID, h.ProducerEpoch
				join.Partitions, asked = append(join.Partitions, txn.Partition{Topic: topic.Name, Index: d.Index}), append(asked, at.ID)
			}
		}
	}
	if len(asked) == 0 {
		return joins
	}
	defer p.req.EndWait(p.req.BeginWait())
	answer := s.transactions.Join(join, deadline)
	for _, id := range asked {
		one := joins[id]
		one.transaction.Number, one.code = answer.Number, p.joinError(answer.Error)
		joins[id] = one
	}
	return joins
}

// joinError maps the coordinator's error to one for the producer.
func (p *produceRun) joinError(code wire.ErrorCode) wire.ErrorCode {
	switch code {
	case wire.ErrNotCoordinator, wire.ErrCoordinatorNotAvailable, wire.ErrCoordinatorLoadInProgress:
		return wire.ErrNotEnoughReplicas // retriable
	case wire.ErrProducerFenced:
		return wire.ErrInvalidProducerEpoch
	case wire.ErrTransactionAbortable:
		if p.req.Version < 11 {
			return wire.ErrInvalidTxnState
		}
	}
	return code
}
