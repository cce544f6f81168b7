package transactions

import (
	"math"
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
)

// writeTxnMarkers ends transactions for administrators; brokers use peer calls instead. `kafka-transactions.sh abort` names one
// partition. A transaction that a coordinator knows is aborted as a whole, with a new producer epoch, since a single marker would
// break its atomicity. Only unknown transactions get markers in the named partitions.
//
// Versions: 2 adds the transaction version, which the broker already knows.
func (s *Service) writeTxnMarkers(c *core.Request, q *wire.WriteTxnMarkersRequest) wire.Message {
	a := wire.NewWriteTxnMarkersResponse()
	deadline := c.Now().Add(abortTimeout)
	denied := c.Authorize(core.OnCluster(access.Alter), core.OnCluster(access.ClusterAction))
	for i := range q.Markers {
		m := &q.Markers[i]
		if len(m.Topics) == 0 {
			continue // Kafka does not mention it
		}
		answer := wire.WriteTxnMarkersResponseWritableTxnMarkerResult{ProducerId: m.ProducerId}
		by := manualMarker{s, c, m, deadline, nil}
		for _, t := range m.Topics {
			told := wire.WriteTxnMarkersResponseWritableTxnMarkerTopicResult{Name: t.Name}
			for _, index := range t.PartitionIndexes {
				if denied != wire.ErrNone {
					told.Partitions = append(told.Partitions, wire.WriteTxnMarkersResponseWritableTxnMarkerPartitionResult{PartitionIndex: index, ErrorCode: denied})
					continue
				}
				told.Partitions = append(told.Partitions,
					wire.WriteTxnMarkersResponseWritableTxnMarkerPartitionResult{PartitionIndex: index, ErrorCode: by.end(t.Name, index)})
			}
			answer.Topics = append(answer.Topics, told)
		}
		a.Markers = append(a.Markers, answer)
	}
	return a
}

// manualMarker is an administrator's marker for several partitions.
type manualMarker struct {
	service  *Service
	req      *core.Request
	asked    *wire.WriteTxnMarkersRequestWritableTxnMarker
	deadline host.Instant
	// aborted caches the coordinators' response.
	aborted *txn.Response
}

// end ends the transaction in one partition.
func (m *manualMarker) end(name string, index int32) wire.ErrorCode {
	b, q := m.req.Broker, m.asked
	topic, ok := b.Store.Catalog().Topic(name)
	if !ok || index < 0 || int(index) >= len(topic.Partitions) {
		return wire.ErrUnknownTopicOrPartition
	}
	if _, code := b.Cluster.Lookup(topic.ID, index); code != wire.ErrNone {
		return code
	}
	if q.ProducerId < 0 { // no producer has such an id, so the marker would end no transaction
		return wire.ErrInvalidRequest
	}
	defer m.req.EndWait(m.req.BeginWait())
	if m.aborted == nil {
		a := m.service.abort(&abortCall{ProducerID: q.ProducerId, Epoch: q.ProducerEpoch, Look: q.TransactionResult}, m.deadline)
		m.aborted = &a
	}
	if m.aborted.Error != wire.ErrTransactionalIdNotFound {
		return m.aborted.Error
	}
	return m.service.writeMarkerLocal(&markCall{
		Topic: topic.ID, Name: name, Index: index, ProducerID: q.ProducerId, Epoch: q.ProducerEpoch, CoordinatorEpoch: q.CoordinatorEpoch,
		Commit: q.TransactionResult, Number: m.aborted.Number,
	}, m.deadline)
}

// abortTimeout limits a manual abort.
const abortTimeout = 10 * time.Second

// abortCall is the peer call for a txn.AbortRequest to the coordinators of these partitions.
type abortCall struct {
	ProducerID int64   `json:"producerId"`
	Epoch      int16   `json:"epoch"`
	Look       bool    `json:"look,omitempty"`
	Partitions []int32 `json:"partitions"`
}

// abort aborts a producer's transaction at whichever coordinator has it. It returns TRANSACTIONAL_ID_NOT_FOUND only after all
// have been asked.
func (s *Service) abort(q *abortCall, deadline host.Instant) txn.Response {
	b := s.broker
	none := txn.Unknown(math.MaxInt64)
	topic, ok := b.Store.Catalog().Topic(core.TransactionsTopic)
	if !ok {
		return none
	}
	led := map[int32][]int32{}
	var nodes []int32
	for i := range topic.Partitions {
		leader, _, _, ok := b.Cluster.PartitionLeader(topic, i)
		if !ok {
			return txn.Refusal(nil, wire.ErrReplicaNotAvailable)
		}
		if led[leader] == nil {
			nodes = append(nodes, leader)
		}
		led[leader] = append(led[leader], int32(i))
	}
	for _, node := range nodes {
		one := *q
		one.Partitions = led[node]
		a := s.abortAt(node, &one, deadline)
		if a.Error != wire.ErrTransactionalIdNotFound {
			return a
		}
		none.Number = min(none.Number, a.Number)
	}
	return none
}

func (s *Service) abortAt(node int32, q *abortCall, deadline host.Instant) txn.Response {
	if node == s.broker.Config.NodeID {
		return s.abortLocal(q, deadline)
	}
	if a, ok := core.CallPeer[txn.Response](s.broker, node, callAbort, q, deadline); ok {
		return a
	}
	return txn.Refusal(nil, wire.ErrReplicaNotAvailable) // tools retry
}

// abortLocal asks this broker's coordinators. The one that has the transaction responds when it has ended.
func (s *Service) abortLocal(q *abortCall, deadline host.Instant) txn.Response {
	none := txn.Unknown(math.MaxInt64)
	all := s.coordinators.Current()
	for _, i := range q.Partitions {
		if int(i) >= all.Len() || i < 0 {
			return txn.Refusal(nil, wire.ErrReplicaNotAvailable)
		}
		r := &txn.AbortRequest{ProducerID: q.ProducerID, Epoch: q.Epoch, Look: q.Look}
		a, ok := all.Ask(i, r).GetUntil(deadline)
		for ok && a.Error == wire.ErrConcurrentTransactions {
			a, ok = all.Ask(i, r).GetUntil(deadline) // the coordinator has already waited
		}
		switch {
		case !ok, a.Error == wire.ErrNotCoordinator, a.Error == wire.ErrCoordinatorNotAvailable:
			return txn.Refusal(nil, wire.ErrReplicaNotAvailable)
		case a.Error != wire.ErrTransactionalIdNotFound:
			return a
		}
		none.Number = min(none.Number, a.Number)
	}
	return none
}
