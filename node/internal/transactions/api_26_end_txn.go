package transactions

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/txn"
)

// endTxn commits or aborts a transaction. It answers when that is decided and durable; what it wrote becomes visible a moment
// later, when its partitions have their markers.
//
// Versions: 2 tells a fenced producer by an error of its own; 5 is the second version of the protocol (KIP-890): the producer
// goes on with the id and the epoch of the answer.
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
	answer := s.transact(c, r.ID, r)
	a.ErrorCode, a.ProducerId, a.ProducerEpoch = fencedError(c, answer.Error, 2), answer.ProducerID, answer.Epoch
	return a
}
