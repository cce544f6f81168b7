package transactions

import (
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
)

// describeTransactions describes transactional ids. All partitions of a transaction are listed until every one has its marker.
func (s *Service) describeTransactions(c *core.Request, q *wire.DescribeTransactionsRequest) wire.Message {
	a := wire.NewDescribeTransactionsResponse()
	deadline := c.Now().Add(coordinatorTimeout)
	answers := make([]*host.Future[txn.Response], len(q.TransactionalIds))
	for i, id := range q.TransactionalIds {
		if id != "" && c.Allowed(core.OnTransactionalID(access.Describe, id)) {
			answers[i] = s.ask(id, &txn.DescribeRequest{ID: id})
		}
	}
	for i, id := range q.TransactionalIds {
		one := wire.NewDescribeTransactionsResponseTransactionState()
		one.TransactionalId = id
		if id == "" {
			one.ErrorCode = wire.ErrInvalidRequest
		} else if answers[i] == nil {
			one.ErrorCode = core.AuthorizationError(access.TransactionalID)
		} else if known, ok := core.Await(c, answers[i], deadline); !ok {
			one.ErrorCode = wire.ErrCoordinatorNotAvailable
		} else if known.Error != wire.ErrNone {
			one.ErrorCode = known.Error
		} else {
			describeTransaction(c, &one, &known.Found[0])
		}
		a.TransactionStates = append(a.TransactionStates, one)
	}
	return a
}

func describeTransaction(c *core.Request, one *wire.DescribeTransactionsResponseTransactionState, t *txn.Transaction) {
	one.TransactionState, one.ProducerId, one.ProducerEpoch = t.State.String(), t.ProducerID, t.Epoch
	one.TransactionTimeoutMs, one.TransactionStartTimeMs = int32(t.Timeout/time.Millisecond), t.StartedMillis
	for _, p := range t.Partitions {
		if !c.Allowed(core.OnTopic(access.Describe, p.Topic)) {
			continue
		}
		if n := len(one.Topics); n == 0 || one.Topics[n-1].Topic != p.Topic {
			one.Topics = append(one.Topics, wire.DescribeTransactionsResponseTopicData{Topic: p.Topic})
		}
		last := &one.Topics[len(one.Topics)-1]
		last.Partitions = append(last.Partitions, p.Index)
	}
}
