package transactions

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
)

// endTxn commits or aborts a transaction, and responds once the decision is durable. Its records become visible shortly after,
// when the partitions have their markers.
//
// Versions: 2 adds PRODUCER_FENCED; 5 is transaction version 2 (KIP-890), where the producer continues with the id and epoch of
// the response.
func (s *Service) endTxn(c *core.Request, q *wire.EndTxnRequest) wire.Message {
	a := wire.NewEndTxnResponse()
	if a.ErrorCode = c.Authorize(core.OnTransactionalID(access.Write, q.TransactionalId)); a.ErrorCode != wire.ErrNone {
		return a
	}
	r := &txn.EndRequest{ID: q.TransactionalId, ProducerID: q.ProducerId, Epoch: q.ProducerEpoch, Commit: q.Committed, Client: 1,
		Connection: c.Connection.ID()}
	if c.Version >= 5 {
		r.Client = 2
	}
	if r.Commit {
		s.admitCommit(c)
		defer s.committing.Add(-1)
	}
	answer := s.transact(c, r.ID, r)
	a.ErrorCode, a.ProducerId, a.ProducerEpoch = fencedError(c, answer.Error, 2), answer.ProducerID, answer.Epoch
	return a
}
