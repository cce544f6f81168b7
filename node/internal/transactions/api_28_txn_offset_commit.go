package transactions

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
	"millrace/node/internal/txn"
	"millrace/node/shard"
	"millrace/partition"
)

// txnOffsetCommit stores offsets that take effect when the transaction commits.
//
// Versions: 3 adds the member; 4 TRANSACTION_ABORTABLE; 5 adds the offsets to the transaction implicitly; 6 adds topic ids,
// GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH.
func (s *Service) txnOffsetCommit(c *core.Request, q *wire.TxnOffsetCommitRequest) wire.Message {
	a := wire.NewTxnOffsetCommitResponse()
	r := &group.OffsetCommitRequest{GroupID: q.GroupId, Generation: q.GenerationIdOrMemberEpoch, MemberID: q.MemberId, InstanceID: core.StringValue(q.GroupInstanceId),
		Retention: -1, GroupIDNotFound: c.Version >= 6, Transaction: &group.Transaction{ProducerID: q.ProducerId, Epoch: q.ProducerEpoch}}
	if c.Version < 3 {
		r.Generation = -1
	}
	for _, code := range []wire.ErrorCode{c.Authorize(core.OnTransactionalID(access.Write, q.TransactionalId)), c.Authorize(core.OnGroup(access.Read, q.GroupId))} {
		if code != wire.ErrNone {
			return refuseOffsets(q, code)
		}
	}
	places := placeOffsets(c, q, a, r)
	if len(r.Topics) == 0 {
		return a
	}
	joined, code := s.joinOffsets(c, q)
	r.Transaction.Handle = joined
	var stored []group.TopicErrors
	if code == wire.ErrNone {
		stored = groups.WriteGroup[*group.OffsetCommitResponse](s.groups, c, q.GroupId, r).Topics
	}
	for i, t := range r.Topics {
		for j := range t.Partitions {
			p := places[i][j]
			p.ErrorCode = code
			if code == wire.ErrNone {
				p.ErrorCode = stored[i].Partitions[j].Error
			}
		}
	}
	return a
}

// refuseOffsets gives every partition the same error.
func refuseOffsets(q *wire.TxnOffsetCommitRequest, code wire.ErrorCode) wire.Message {
	a := wire.NewTxnOffsetCommitResponse()
	for _, t := range q.Topics {
		answer := wire.TxnOffsetCommitResponseTopic{Name: t.Name, TopicId: t.TopicId}
		for _, p := range t.Partitions {
			answer.Partitions = append(answer.Partitions, wire.TxnOffsetCommitResponsePartition{PartitionIndex: p.PartitionIndex, ErrorCode: code})
		}
		a.Topics = append(a.Topics, answer)
	}
	return a
}

// placeOffsets adds the offsets of existing partitions to r, and returns pointers to their entries in a.
func placeOffsets(c *core.Request, q *wire.TxnOffsetCommitRequest, a *wire.TxnOffsetCommitResponse, r *group.OffsetCommitRequest) (places [][]*wire.TxnOffsetCommitResponsePartition) {
	image := c.Broker.Store.Catalog()
	find := func(t *wire.TxnOffsetCommitRequestTopic) (*catalog.Topic, bool) {
		if c.Version >= 6 {
			return image.TopicByID(t.TopicId)
		}
		return image.Topic(t.Name)
	}
	if slices.ContainsFunc(q.Topics, func(t wire.TxnOffsetCommitRequestTopic) bool {
		_, ok := find(&t)
		return !ok
	}) {
		image = c.LatestCatalog() // the topic may just have been created
	}
	a.Topics = make([]wire.TxnOffsetCommitResponseTopic, len(q.Topics))
	for i := range q.Topics {
		t, answer := &q.Topics[i], &a.Topics[i]
		answer.Name, answer.TopicId = t.Name, t.TopicId
		answer.Partitions = make([]wire.TxnOffsetCommitResponsePartition, len(t.Partitions))
		topic, ok := find(t)
		denied := c.Authorize(core.OnTopic(access.Read, core.TopicName(topic, t.Name)))
		var asked group.CommitTopic
		var at []*wire.TxnOffsetCommitResponsePartition
		for j, p := range t.Partitions {
			one := &answer.Partitions[j]
			one.PartitionIndex = p.PartitionIndex
			switch {
			case !ok && c.Version >= 6:
				one.ErrorCode = wire.ErrUnknownTopicId
			case denied != wire.ErrNone:
				one.ErrorCode = denied
			case !ok || p.PartitionIndex < 0 || int(p.PartitionIndex) >= len(topic.Partitions):
				one.ErrorCode = wire.ErrUnknownTopicOrPartition
			default:
				at = append(at, one)
				asked.Partitions = append(asked.Partitions, group.CommitPartition{Partition: p.PartitionIndex, Offset: p.CommittedOffset,
					LeaderEpoch: p.CommittedLeaderEpoch, Metadata: core.StringValue(p.CommittedMetadata)})
			}
		}
		if len(at) > 0 {
			asked.Topic, asked.TopicID = topic.Name, topic.ID
			r.Topics, places = append(r.Topics, asked), append(places, at)
		}
	}
	return places
}

// joinOffsets ensures that the group's partition is part of the transaction.
func (s *Service) joinOffsets(c *core.Request, q *wire.TxnOffsetCommitRequest) (shard.Transaction, wire.ErrorCode) {
	defer c.EndWait(c.BeginWait())
	b := c.Broker
	offsets := s.groups.Current()
	if offsets.Len() == 0 {
		return shard.Transaction{}, wire.ErrNotCoordinator
	}
	index := group.PartitionOf(q.GroupId, int32(offsets.Len()))
	at, code := b.Cluster.Lookup(offsets.Topic(), index)
	if code != wire.ErrNone {
		return shard.Transaction{}, wire.ErrNotCoordinator
	}
	client := int16(1)
	if c.Version >= 5 {
		client = 2
	}
	joined, code := s.openInPartition(at.Shard, at.ID, &txn.JoinRequest{ID: q.TransactionalId, ProducerID: q.ProducerId, Epoch: q.ProducerEpoch,
		Partitions: []txn.Partition{{Topic: core.OffsetsTopic, Index: index}}, Verify: client < 2, Client: client}, true, groups.Deadline(c))
	switch {
	case code == wire.ErrTransactionAbortable && c.Version < 4:
		code = wire.ErrInvalidTxnState
	case code == wire.ErrProducerFenced:
		code = wire.ErrInvalidProducerEpoch
	}
	return joined, code
}

// openInPartition gets the partition's ticket and the coordinator's number that a batch needs to open its transaction. With anew
// it asks the coordinator even if the transaction is already open there, since it may have been decided: a late record batch is
// detected by its sequence, but late offsets are not.
func (s *Service) openInPartition(in *shard.Shard, p partition.ID, r *txn.JoinRequest, anew bool, deadline host.Instant) (shard.Transaction, wire.ErrorCode) {
	ticket, ok := in.Ticket(p, r.ProducerID, r.Epoch).GetUntil(deadline)
	if !ok {
		return shard.Transaction{}, wire.ErrNotCoordinator
	}
	if ticket.Open && !anew {
		return shard.Transaction{Ticket: ticket}, wire.ErrNone
	}
	a := s.Join(r, deadline)
	return shard.Transaction{Ticket: ticket, Number: a.Number}, a.Error
}
