package transactions

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
)

// addPartitionsToTxn adds partitions to a transaction, all or none. Clients of transaction version 2 do not send it: a partition
// joins with its first batch.
//
// Versions: 2 adds PRODUCER_FENCED; 3 tagged fields. 4 and 5 are for Kafka's brokers, with several transactions and verify_only.
func (s *Service) addPartitionsToTxn(c *core.Request, q *wire.AddPartitionsToTxnRequest) wire.Message {
	a := wire.NewAddPartitionsToTxnResponse()
	if c.Version < 4 {
		join := &txn.JoinRequest{ID: q.V3AndBelowTransactionalId, ProducerID: q.V3AndBelowProducerId, Epoch: q.V3AndBelowProducerEpoch, Client: 1,
			Connection: c.Connection.ID()}
		if code := c.Authorize(core.OnTransactionalID(access.Write, join.ID)); code != wire.ErrNone {
			a.ResultsByTopicV3AndBelow = refuseJoin(q.V3AndBelowTopics, code)
			return a
		}
		a.ResultsByTopicV3AndBelow = s.joinPartitions(c, join, q.V3AndBelowTopics)
		return a
	}
	if a.ErrorCode = c.Authorize(core.OnCluster(access.ClusterAction)); a.ErrorCode != wire.ErrNone {
		return a
	}
	for i := range q.Transactions {
		t := &q.Transactions[i]
		join := &txn.JoinRequest{ID: t.TransactionalId, ProducerID: t.ProducerId, Epoch: t.ProducerEpoch, Client: 1, Verify: t.VerifyOnly}
		a.ResultsByTransaction = append(a.ResultsByTransaction, wire.AddPartitionsToTxnResponseResult{
			TransactionalId: t.TransactionalId, TopicResults: s.joinPartitions(c, join, t.Topics),
		})
	}
	return a
}

// refuseJoin gives every partition the same error.
func refuseJoin(topics []wire.AddPartitionsToTxnRequestTopic, code wire.ErrorCode) []wire.AddPartitionsToTxnResponseTopicResult {
	var results []wire.AddPartitionsToTxnResponseTopicResult
	for _, t := range topics {
		answer := wire.AddPartitionsToTxnResponseTopicResult{Name: t.Name}
		for _, p := range t.Partitions {
			answer.ResultsByPartition = append(answer.ResultsByPartition, wire.AddPartitionsToTxnResponsePartitionResult{PartitionIndex: p, PartitionErrorCode: code})
		}
		results = append(results, answer)
	}
	return results
}

// joinPartitions adds partitions to one transaction.
func (s *Service) joinPartitions(c *core.Request, join *txn.JoinRequest, topics []wire.AddPartitionsToTxnRequestTopic) []wire.AddPartitionsToTxnResponseTopicResult {
	image := c.Broker.Store.Catalog()
	bad := false
	var results []wire.AddPartitionsToTxnResponseTopicResult
	for _, t := range topics {
		topic, ok := image.Topic(t.Name)
		answer := wire.AddPartitionsToTxnResponseTopicResult{Name: t.Name}
		for _, p := range t.Partitions {
			code := wire.ErrNone
			switch {
			case catalog.IsInternal(t.Name), c.Version < 4 && !c.Authorized(core.OnTopic(access.Write, t.Name)):
				code = wire.ErrTopicAuthorizationFailed
			case !ok || p < 0 || int(p) >= len(topic.Partitions):
				code = wire.ErrUnknownTopicOrPartition
			}
			bad = bad || code != wire.ErrNone
			join.Partitions = append(join.Partitions, txn.Partition{Topic: t.Name, Index: p})
			answer.ResultsByPartition = append(answer.ResultsByPartition, wire.AddPartitionsToTxnResponsePartitionResult{PartitionIndex: p, PartitionErrorCode: code})
		}
		results = append(results, answer)
	}
	code := wire.ErrOperationNotAttempted
	if !bad && !join.Verify {
		code = fencedError(c, s.transact(c, join.ID, join).Error, 2)
	}
	for i := range results {
		for j := range results[i].ResultsByPartition {
			p := &results[i].ResultsByPartition[j]
			if p.PartitionErrorCode != wire.ErrNone {
				continue
			}
			p.PartitionErrorCode = code
			if join.Verify { // verify each separately
				one := *join
				one.Partitions = []txn.Partition{{Topic: results[i].Name, Index: p.PartitionIndex}}
				p.PartitionErrorCode = s.transact(c, one.ID, &one).Error
			}
		}
	}
	return results
}
