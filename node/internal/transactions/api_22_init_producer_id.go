package transactions

import (
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
)

// initProducerID gives an idempotent producer a unique id with epoch 0, and forwards transactional ids to their coordinator.
//
// Versions: 3 may carry the producer's previous id and epoch; without a transactional id it still gets a new id, as in Kafka. 4
// adds PRODUCER_FENCED.
func (s *Service) initProducerID(c *core.Request, q *wire.InitProducerIdRequest) wire.Message {
	a := wire.NewInitProducerIdResponse()
	a.ProducerId, a.ProducerEpoch = -1, -1
	switch {
	case q.TransactionalId != nil && *q.TransactionalId == "", (q.ProducerId < 0) != (q.ProducerEpoch < 0):
		a.ErrorCode = wire.ErrInvalidRequest
		return a
	case q.TransactionalId != nil && !c.Authorized(core.OnTransactionalID(access.Write, *q.TransactionalId)):
		a.ErrorCode = wire.ErrTransactionalIdAuthorizationFailed
		return a
	case q.TransactionalId == nil && !c.AllowedOnAny(access.Write, access.Topic) && !c.Authorized(core.OnCluster(access.IdempotentWrite)): // Authorized audits, so it is last
		a.ErrorCode = wire.ErrClusterAuthorizationFailed
		return a
	case q.TransactionalId != nil:
		r := &txn.InitRequest{ID: *q.TransactionalId, Timeout: time.Duration(q.TransactionTimeoutMs) * time.Millisecond,
			ProducerID: q.ProducerId, Epoch: q.ProducerEpoch, Connection: c.Connection.ID(),
			Principal: c.Principal.User()}
		answer := s.transact(c, r.ID, r)
		a.ErrorCode, a.ProducerId, a.ProducerEpoch = fencedError(c, answer.Error, 4), answer.ProducerID, answer.Epoch
		return a
	case q.TransactionalId != nil:
		a.ErrorCode = wire.ErrUnsupportedVersion
		return a
	}
	a.ProducerId, a.ProducerEpoch = s.producerIDs.next(), 0
	return a
}
