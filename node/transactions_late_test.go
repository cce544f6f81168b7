package node

import (
	"testing"

	"millrace/net/wire"
	"millrace/node/internal/transactions"
)

// TestALateEndIsNotHeard: a client of the first version of the protocol has repeated EndTxn on a new connection and begun the
// next transaction. What then comes from its old connection ends nothing, and that connection is closed.
func TestALateEndIsNotHeard(t *testing.T) {
	b := newBroker(t)
	makeTopic(t, newClient(t, b), "x", 1)
	id := "id"
	old := dialRaw(t, b)
	find := wire.NewFindCoordinatorRequest()
	find.KeyType, find.CoordinatorKeys = transactions.KeyType, []string{id}
	ask[*wire.FindCoordinatorResponse](old, find, 4)
	begin := wire.NewInitProducerIdRequest()
	begin.TransactionalId, begin.TransactionTimeoutMs = &id, 60_000
	p := ask[*wire.InitProducerIdResponse](old, begin, 4)
	join := &wire.AddPartitionsToTxnRequest{V3AndBelowTransactionalId: id, V3AndBelowProducerId: p.ProducerId, V3AndBelowProducerEpoch: p.ProducerEpoch,
		V3AndBelowTopics: []wire.AddPartitionsToTxnRequestTopic{{Name: "x", Partitions: []int32{0}}}}
	end := &wire.EndTxnRequest{TransactionalId: id, ProducerId: p.ProducerId, ProducerEpoch: p.ProducerEpoch, Committed: true}
	joined := func(r *rawConn) wire.ErrorCode {
		return ask[*wire.AddPartitionsToTxnResponse](r, join, 3).ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode
	}
	if code := joined(old); code != wire.ErrNone {
		t.Fatal(code)
	}
	now := dialRaw(t, b)
	if a := ask[*wire.EndTxnResponse](now, end, 4); a.ErrorCode != wire.ErrNone {
		t.Fatal(a.ErrorCode)
	}
	if code := joined(now); code != wire.ErrNone {
		t.Fatal(code)
	}
	old.send(end, 4)
	if frame, err := old.frame(); err == nil {
		t.Errorf("the late end is answered: %x", frame)
	}
	q := wire.NewDescribeTransactionsRequest()
	q.TransactionalIds = []string{id}
	if a := ask[*wire.DescribeTransactionsResponse](now, q, 0).TransactionStates[0]; a.TransactionState != "Ongoing" {
		t.Errorf("the next transaction is %s", a.TransactionState)
	}
	if a := ask[*wire.EndTxnResponse](now, end, 4); a.ErrorCode != wire.ErrNone {
		t.Errorf("its own end: %v", a.ErrorCode)
	}
}
