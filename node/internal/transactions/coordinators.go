package transactions

import (
	"cmp"
	"strconv"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
)

// JoinTimeout limits how long a batch waits for its transaction's coordinator, markerTimeout how long a marker waits for its
// partition.
const (
	JoinTimeout   = 2 * time.Second
	markerTimeout = 2 * time.Second
)

// joinCall is the peer call for a txn.JoinRequest. The id is bytes, since JSON would alter invalid UTF-8.
type joinCall struct {
	ID         []byte          `json:"id"`
	ProducerID int64           `json:"producerId"`
	Epoch      int16           `json:"epoch"`
	Partitions []txn.Partition `json:"partitions"`
	Verify     bool            `json:"verify,omitempty"`
	Client     int16           `json:"client"`
}

func (q *joinCall) request() *txn.JoinRequest {
	return &txn.JoinRequest{ID: string(q.ID), ProducerID: q.ProducerID, Epoch: q.Epoch, Partitions: q.Partitions, Verify: q.Verify, Client: q.Client}
}

// Join asks the transaction's coordinator, local or remote, to add or verify partitions.
func (s *Service) Join(r *txn.JoinRequest, deadline host.Instant) txn.Response {
	b := s.broker
	unreachable := txn.Refusal(r, wire.ErrCoordinatorNotAvailable)
	topic, ok := b.Store.Catalog().Topic(core.TransactionsTopic)
	if !ok {
		return unreachable
	}
	index := int(group.PartitionOf(r.ID, int32(len(topic.Partitions))))
	leader, _, _, ok := b.Cluster.PartitionLeader(topic, index)
	switch {
	case !ok:
		return unreachable
	case leader == b.Config.NodeID:
		return s.joinLocal(r, deadline)
	}
	q := joinCall{[]byte(r.ID), r.ProducerID, r.Epoch, r.Partitions, r.Verify, r.Client}
	if a, ok := core.CallPeer[txn.Response](b, leader, callJoinTransaction, q, deadline); ok {
		return a
	}
	return unreachable
}

func (s *Service) joinLocal(r *txn.JoinRequest, deadline host.Instant) txn.Response {
	if a, ok := s.ask(r.ID, r).GetUntil(deadline); ok {
		return a
	}
	return txn.Refusal(r, wire.ErrCoordinatorNotAvailable)
}

// ask sends a request to the local coordinator of a transactional id.
func (s *Service) ask(id string, r txn.Request) *host.Future[txn.Response] {
	all := s.coordinators.Current()
	if all.Len() == 0 {
		return host.Done(s.broker.Host.Tasks, txn.Refusal(r, wire.ErrNotCoordinator))
	}
	return all.Ask(group.PartitionOf(id, int32(all.Len())), r)
}

// transact sends a client's request to the local coordinator and waits for the response.
func (s *Service) transact(c *core.Request, id string, r txn.Request) txn.Response {
	a, ok := core.AwaitOutcome(c, s.ask(id, r), c.Now().Add(coordinatorTimeout))
	if !ok {
		return txn.Refusal(r, wire.ErrCoordinatorNotAvailable)
	}
	c.CloseWithoutResponse = a.Error == wire.ErrNetworkException // a stale request; a live client retries
	return a
}

// fencedError replaces PRODUCER_FENCED for versions before since.
func fencedError(c *core.Request, code wire.ErrorCode, since int16) wire.ErrorCode {
	if code == wire.ErrProducerFenced && c.Version < since {
		return wire.ErrInvalidProducerEpoch
	}
	return code
}

// partitions returns the number of partitions of the transaction state topic, or 0 while it does not exist.
func (s *Service) partitions() int {
	s.groups.Partitions() // unused, but a scheduling point of the simulator that stored plans replay
	return s.coordinators.Current().Len()
}

// prepareCoordinators is ensureTransactionsTopic for FindCoordinator.
func (s *Service) prepareCoordinators(c *core.Request) (wire.ErrorCode, string) {
	return s.ensureTransactionsTopic(c), ""
}

// ensureTransactionsTopic creates the transaction state topic if necessary and waits until it is usable.
func (s *Service) ensureTransactionsTopic(c *core.Request) wire.ErrorCode {
	b := s.broker
	image := b.Store.Catalog()
	layers, replication := b.Layers(image), b.ReplicationFactor(image, "transaction.state.log.replication.factor", true)
	return core.EnsureCoordinators(c, s.coordinators, catalog.CreateTopic{
		Name: core.TransactionsTopic, Partitions: int32(layers.Int("transaction.state.log.num.partitions")), Replication: replication,
		Grows: b.ReplicationGrows("transaction.state.log.replication.factor"),
		Configs: catalog.Configs{
			{Name: "cleanup.policy", Value: "compact"},
			{Name: "compression.type", Value: "uncompressed"},
			{Name: "min.insync.replicas", Value: strconv.FormatInt(min(layers.Int("transaction.state.log.min.isr"), int64(replication)), 10)},
			{Name: "segment.bytes", Value: layers.String("transaction.state.log.segment.bytes")},
		},
	})
}

// config returns the transaction settings from the broker's configs.
func (s *Service) config(image *catalog.Image) txn.Config {
	ms := s.broker.Layers(image).Duration
	c := txn.DefaultConfig()
	c.MaxTimeout, c.Expiration = ms("transaction.max.timeout.ms"), ms("transactional.id.expiration.ms")
	c.Sweep = ms("transaction.remove.expired.transaction.cleanup.interval.ms")
	c.LastEpoch = cmp.Or(s.broker.Config.LastEpoch, c.LastEpoch)
	return c
}

// coordinatorTimeout limits how long a request waits for a coordinator.
const coordinatorTimeout = 10 * time.Second
