package transactions

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
)

// addOffsetsToTxn adds a group's offsets to a transaction.
//
// Versions: 2 adds PRODUCER_FENCED; 3 tagged fields.
func (s *Service) addOffsetsToTxn(c *core.Request, q *wire.AddOffsetsToTxnRequest) wire.Message {
	a := wire.NewAddOffsetsToTxnResponse()
	if a.ErrorCode = c.Authorize(core.OnTransactionalID(access.Write, q.TransactionalId)); a.ErrorCode != wire.ErrNone {
		return a
	}
	if a.ErrorCode = c.Authorize(core.OnGroup(access.Read, q.GroupId)); a.ErrorCode != wire.ErrNone {
		return a
	}
	if s.groups.Partitions() == 0 || !s.broker.Cluster.HasQuorum() { // otherwise every transaction would look up all partitions of the topic
		if a.ErrorCode = s.groups.EnsureOffsetsTopic(c); a.ErrorCode != wire.ErrNone {
			return a
		}
	}
	at := txn.Partition{Topic: core.OffsetsTopic, Index: group.PartitionOf(q.GroupId, int32(s.groups.Partitions()))}
	join := &txn.JoinRequest{ID: q.TransactionalId, ProducerID: q.ProducerId, Epoch: q.ProducerEpoch,
		Partitions: []txn.Partition{at}, Client: 1, Connection: c.Connection.ID()}
	a.ErrorCode = fencedError(c, s.transact(c, join.ID, join).Error, 2)
	return a
}
