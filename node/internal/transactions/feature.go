package transactions

import (
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/internal/coordinator"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
	"millrace/node/internal/statememory"
	"millrace/node/internal/txn"
	"millrace/node/store"
)

// Service runs the transaction coordinators of a broker and serves the transaction APIs.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker       *core.Broker
	groups       *groups.Service
	coordinators *coordinator.Service[txn.Request, txn.Response]
	budget       *statememory.Account
	producerIDs  producerIDs
	// sending counts the tasks that deliver markers to partitions.
	sending *host.Counter
	// ended counts the transactions that were decided here, by outcome.
	ended [len(endings)]*host.Counter
	// hold is not nil while a backup delays commits. committing counts the requests that have passed it and are undecided.
	hold       *host.Snapshot[commitHold]
	committing *host.Counter
}

// KeyType is the FindCoordinator key type of transactional ids.
const KeyType int8 = 1

// Peer call numbers.
const (
	callJoinTransaction = store.FirstCall     // joinCall to the coordinator; returns a txn.Response
	callAbort           = store.FirstCall + 2 // abortCall to the coordinators of a broker; returns a txn.Response

	callEndWithReceipt = store.FirstCall + 110 // markCall to a partition's leader; returns a markResponse
	callEvidence       = store.FirstCall + 111 // evidenceCall to the leader of partitions; returns txn.Evidence for each
	callTears          = store.FirstCall + 112 // tearsCall to a coordinator; returns a txn.Response
)

// New returns the feature for a broker. Transactional offset commits and their markers go through g.
func New(b *core.Broker, g *groups.Service) *Service {
	s := &Service{broker: b, groups: g}
	write, describe := core.Needs(access.TransactionalID, access.Write), core.Needs(access.TransactionalID, access.Describe)
	s.Feature = core.Feature{
		Name: "transactions",
		Routes: []core.Route{
			core.NewRoute(write.Or(access.Cluster, access.IdempotentWrite).Or(access.Topic, access.Write), s.initProducerID, 0, 5),
			core.NewRoute(write.And(access.Topic, access.Write), s.addPartitionsToTxn, 0, 5),
			core.NewRoute(write.And(access.Group, access.Read), s.addOffsetsToTxn, 0, 4),
			core.NewRoute(write, s.endTxn, 0, 5),
			core.NewRoute(core.Needs(access.Cluster, access.Alter).Or(access.Cluster, access.ClusterAction), s.writeTxnMarkers, 1, 2),
			core.NewRoute(write.And(access.Group, access.Read), s.txnOffsetCommit, 0, 6),
			core.NewRoute(describe.And(access.Topic, access.Describe), s.describeTransactions, 0, 0),
			core.NewRoute(describe, s.listTransactions, 0, 2),
		},
		PeerCalls: []core.PeerCall{
			core.JSONCall(callJoinTransaction, func(now host.Instant, q *joinCall) txn.Response {
				return s.joinLocal(q.request(), now.Add(JoinTimeout))
			}),
			core.JSONCall(callAbort, func(now host.Instant, q *abortCall) txn.Response { return s.abortLocal(q, now.Add(abortTimeout)) }),
			core.JSONCall(callEndWithReceipt, func(now host.Instant, q *markCall) markResponse {
				return s.writeMarkerWithReceipt(q, now.Add(markerTimeout))
			}),
			s.evidenceCall().PeerCall(), s.tearsCall().PeerCall(),
		},
		AdminCalls: []core.AdminCall{
			core.Admin(adminapi.CallTransactionCheck, core.OnCluster(access.Describe), s.serveTears(false)),
			core.Admin(adminapi.CallTransactionAccept, core.OnCluster(access.Alter), s.serveTears(true)),
		},
		Coordinators: []core.CoordinatorType{{
			KeyType: KeyType, Resource: access.TransactionalID, Topic: core.TransactionsTopic,
			Prepare: s.prepareCoordinators, Partitions: s.partitions, PartitionOf: group.PartitionOf,
		}},
		Start:       s.start,
		Stop:        s.stop,
		Metrics:     s.metrics,
		OwnProblems: s.ownProblems,
	}
	return s
}

func (s *Service) start() {
	b := s.broker
	s.producerIDs = newProducerIDs(b.Host)
	s.sending = host.NewCounter(b.Host.Tasks)
	s.hold, s.committing = host.NewSnapshot[commitHold](b.Host.Tasks, nil), host.NewCounter(b.Host.Tasks)
	for i := range s.ended {
		s.ended[i] = host.NewCounter(b.Host.Tasks)
	}
	s.budget = b.Store.StateMemory().Account(statememory.TransactionalIDs)
	s.coordinators = coordinator.Start(b.Host, b.Store, coordinator.Kind[txn.Request, txn.Response]{
		Name: "transaction", Topic: core.TransactionsTopic, New: s.newMachine, Refusal: txn.Refusal, Prove: txn.Response.Final,
		MaxMessageBytes: b.MaxMessageBytes,
		Budget:          s.budget, ClockLead: b.Store.ClockLead,
	})
}

func (s *Service) stop() {
	s.coordinators.Stop()
	for s.sending.Load() > 0 {
		s.broker.Host.Clock.Sleep(time.Millisecond)
	}
}
