package node

import (
	"cmp"
	"encoding/json"
	"strconv"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/coordinator"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/store"
	"millrace/node/txn"
)

// transactions runs and finds the coordinators of transactions.
type transactions struct {
	broker  *Broker
	service *coordinator.Service[txn.Request, txn.Response]
	// sending counts the tasks that bring markers to partitions, or producer ids to coordinators.
	sending *host.Counter
	// ended counts the transactions that were decided here.
	ended [len(endings)]*host.Counter
}

func startTransactions(b *Broker) *transactions {
	t := &transactions{broker: b, sending: host.NewCounter(b.host.Tasks)}
	for i := range t.ended {
		t.ended[i] = host.NewCounter(b.host.Tasks)
	}
	t.service = coordinator.Start(b.host, b.set, coordinator.Kind[txn.Request, txn.Response]{
		Name: "transaction", Topic: transactionsTopic, New: t.newMachine, Refusal: txn.Refusal, Prove: txn.Response.Final,
		MaxMessageBytes: b.maxMessageBytes,
	})
	return t
}

// stop ends the coordinators for good.
func (t *transactions) stop() {
	t.service.Stop()
	for t.sending.Load() > 0 {
		t.broker.host.Clock.Sleep(time.Millisecond)
	}
}

// transactional says that the cluster has transactions: all of its nodes understand them.
func (b *Broker) transactional() bool { return b.set.Level() >= level.Two }

// noTransactions is what clients are told below the level that has transactions.
func noTransactions(at level.Level) string {
	return "transactions are not supported by this broker: " + level.Refusal(level.Two, at)
}

// joinTime bounds how long a batch waits for its transaction's coordinator, markTime how long a marker for its partition.
const (
	joinTime = 2 * time.Second
	markTime = 2 * time.Second
)

// Calls between nodes about transactions. Numbers are never given twice; access_settle.go and balancer.go have the next ones.
const (
	callJoinTransaction = store.FirstCall     // a joinCall for its coordinator; the answer is a txn.Response
	callEndTransaction  = store.FirstCall + 1 // a markCall for the leader of a partition; the answer is an error code
	callAbort           = store.FirstCall + 2 // an abortCall for the coordinators of a node; the answer is a txn.Response
)

// joinCall is a txn.JoinRequest between nodes. Ids are bytes, since JSON would alter what is no text.
type joinCall struct {
	ID         []byte          `json:"id"`
	ProducerID int64           `json:"producerId"`
	Epoch      int16           `json:"epoch"`
	Partitions []txn.Partition `json:"partitions"`
	Verify     bool            `json:"verify,omitempty"`
	Client     int16           `json:"client"`
}

// serveCall answers calls of other nodes.
func (b *Broker) serveCall(kind uint8, request []byte) ([]byte, error) {
	if _, ok := b.started.Try(); !ok {
		return nil, store.ErrUnknownCall
	}
	now := b.host.Clock.Now()
	switch kind {
	case callJoinTransaction:
		return answerNode(request, func(q *joinCall) txn.Response {
			r := &txn.JoinRequest{ID: string(q.ID), ProducerID: q.ProducerID, Epoch: q.Epoch, Partitions: q.Partitions, Verify: q.Verify, Client: q.Client}
			return b.joinHere(r, now.Add(joinTime))
		})
	case callEndTransaction:
		return answerNode(request, func(q *markCall) wire.ErrorCode { return b.endHere(q, now.Add(markTime)) })
	case callApplied:
		return answerNode(request, func(index *uint64) bool { return applied(b, *index) })
	case callLoad:
		l := b.balancer.load()
		return l.Encode(), nil
	case callBalanced:
		return answerNode(request, func(q *balanceQuestion) ToldBalance { return b.balancer.told(q) })
	case callAbort:
		return answerNode(request, func(q *abortCall) txn.Response { return b.transactions.abortHere(q, now.Add(abortTime)) })
	}
	return nil, store.ErrUnknownCall
}

// answerNode serves one call of another node.
func answerNode[Q, A any](request []byte, serve func(*Q) A) ([]byte, error) {
	var q Q
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, err
	}
	return json.Marshal(serve(&q))
}

// askNode makes such a call; false without an answer.
func askNode[A any](b *Broker, node int32, kind uint8, q any, deadline host.Instant) (a A, ok bool) {
	question, err := json.Marshal(q)
	if err != nil {
		return a, false
	}
	answer, err := b.set.Links().Call(node, kind, question, deadline)
	if err != nil {
		return a, false
	}
	defer answer.Release()
	return a, json.Unmarshal(answer.Bytes(), &a) == nil
}

// joinTransaction asks the coordinator of a transaction, wherever it is.
func (b *Broker) joinTransaction(r *txn.JoinRequest, deadline host.Instant) txn.Response {
	unreachable := txn.Refusal(r, wire.ErrCoordinatorNotAvailable)
	topic, ok := b.set.Catalog().Topic(transactionsTopic)
	if !ok || !b.transactional() {
		return unreachable
	}
	index := int(group.PartitionOf(r.ID, int32(len(topic.Partitions))))
	leader, _, _, ok := b.cluster.PartitionLeader(topic, index)
	switch {
	case !ok:
		return unreachable
	case leader == b.config.NodeID:
		return b.joinHere(r, deadline)
	}
	q := joinCall{[]byte(r.ID), r.ProducerID, r.Epoch, r.Partitions, r.Verify, r.Client}
	if a, ok := askNode[txn.Response](b, leader, callJoinTransaction, q, deadline); ok {
		return a
	}
	return unreachable
}

func (b *Broker) joinHere(r *txn.JoinRequest, deadline host.Instant) txn.Response {
	if a, ok := b.transactions.ask(r.ID, r).GetUntil(deadline); ok {
		return a
	}
	return txn.Refusal(r, wire.ErrCoordinatorNotAvailable)
}

// ask puts a request to the coordinator of a transactional id, if it is here.
func (t *transactions) ask(id string, r txn.Request) *host.Future[txn.Response] {
	all := t.service.Current()
	if all.Len() == 0 {
		return host.Done(t.broker.host.Tasks, txn.Refusal(r, wire.ErrNotCoordinator))
	}
	return all.Ask(group.PartitionOf(id, int32(all.Len())), r)
}

// transact asks the coordinator for a client.
func (c *call) transact(id string, r txn.Request) txn.Response {
	if !c.broker.transactional() {
		return txn.Refusal(r, wire.ErrCoordinatorNotAvailable)
	}
	a, ok := outlast(c, c.broker.transactions.ask(id, r), c.now().Add(transactTime))
	if !ok {
		return txn.Refusal(r, wire.ErrCoordinatorNotAvailable)
	}
	c.hangUp = a.Error == wire.ErrNetworkException // it is late; a client that still listens comes again
	return a
}

// fenced is the error of a producer that is fenced, as clients know it before the version since.
func (c *call) fenced(code wire.ErrorCode, since int16) wire.ErrorCode {
	if code == wire.ErrProducerFenced && c.Version < since {
		return wire.ErrInvalidProducerEpoch
	}
	return code
}

// ensureTransactionsTopic makes the topic of transactions if there is none, and waits until it can be used.
func (b *Broker) ensureTransactionsTopic(c *call) wire.ErrorCode {
	if !b.transactional() {
		return wire.ErrCoordinatorNotAvailable
	}
	image := b.set.Catalog()
	layers, replication := b.layers(image), b.replication(image, "transaction.state.log.replication.factor", true)
	return ensureCoordinators(c, b.transactions.service, catalog.CreateTopic{
		Name: transactionsTopic, Partitions: int32(layers.Int("transaction.state.log.num.partitions")), Replication: replication,
		Grows: b.grows("transaction.state.log.replication.factor"),
		Configs: catalog.Configs{
			{Name: "cleanup.policy", Value: "compact"},
			{Name: "compression.type", Value: "uncompressed"},
			{Name: "min.insync.replicas", Value: strconv.FormatInt(min(layers.Int("transaction.state.log.min.isr"), int64(replication)), 10)},
			{Name: "segment.bytes", Value: layers.String("transaction.state.log.segment.bytes")},
		},
	})
}

// config is what the broker's configs say about transactions.
func (t *transactions) config(image *catalog.Image) txn.Config {
	ms := t.broker.layers(image).Duration
	c := txn.DefaultConfig()
	c.MaxTimeout, c.Expiration = ms("transaction.max.timeout.ms"), ms("transactional.id.expiration.ms")
	c.Sweep = ms("transaction.remove.expired.transaction.cleanup.interval.ms")
	c.LastEpoch = cmp.Or(t.broker.config.LastEpoch, c.LastEpoch)
	return c
}
