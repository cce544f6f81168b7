package transactions

import (
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/coordinator"
	"millrace/node/internal/txn"
	"millrace/partition/batch"
)

// txnMachine is the transaction coordinator of one partition, as node/internal/coordinator runs it.
type txnMachine struct {
	*txn.Coordinator
	service *Service
	report  coordinator.Report
	// image is the metadata that the configuration is from.
	image *catalog.Image
	// ended is set when the leadership ends, which stops the delivery of markers.
	ended *host.Future[struct{}]
	// comparer is nil if the log had no receipts at the election.
	comparer *comparer
	// nextPrune is when the receipts of deleted topics are next discarded.
	nextPrune host.Instant
	creators  coordinator.Creators
}

type txnOutput = coordinator.Output[txn.Response]

// marked reports to the machine that a partition has its marker.
type marked struct {
	mark      txn.Mark
	partition txn.Partition
	receipts  []txn.Receipt
}

// confirmed reports to the machine whether its configuration is current. Follow has seen that metadata by then.
type confirmed bool

func (s *Service) newMachine(image *catalog.Image, report coordinator.Report) coordinator.Machine[txn.Request, txn.Response] {
	return &txnMachine{Coordinator: txn.New(s.config(image), s.producerIDs.next), service: s, report: report,
		image: image, ended: host.NewFuture[struct{}](s.broker.Host.Tasks), creators: coordinator.Creators{}}
}

func (m *txnMachine) Apply(h *batch.Header, r *batch.Record) error {
	if h.Control() {
		return nil
	}
	return m.Coordinator.Apply(r.Key, r.Value, m.creators.Of(r))
}

func (m *txnMachine) Elect(now coordinator.Now, _ *catalog.Image, epoch int32) txnOutput {
	out := m.Coordinator.Elect(txn.Now(now), epoch)
	m.nextPrune = now.Instant.Add(pruneInterval)
	if receipts, producers := m.Uncompared(); len(receipts) > 0 {
		m.comparer = newComparer(m, receipts, producers)
		m.do("node.transaction-comparison", m.comparer.run)
	}
	return m.output(out)
}

func (m *txnMachine) Resign(now coordinator.Now) txnOutput {
	m.ended.Set(struct{}{})
	return m.output(m.Coordinator.Resign(txn.Now(now)))
}

// Follow applies a change of the expiration. It ignores deleted partitions, which sendMarker detects.
func (m *txnMachine) Follow(now coordinator.Now, image *catalog.Image) txnOutput {
	if m.service.broker.Reconfigured(m.image, image) {
		m.SetExpiration(txn.Now(now), m.service.config(image).Expiration)
	}
	m.image = image
	return txnOutput{}
}

func (m *txnMachine) Step(now coordinator.Now, tag uint64, r txn.Request) txnOutput {
	return m.output(m.Coordinator.Step(txn.Now(now), tag, r))
}

func (m *txnMachine) Reported(now coordinator.Now, report any) txnOutput {
	switch r := report.(type) {
	case marked:
		return m.output(m.Marked(txn.Now(now), r.mark, r.partition, r.receipts...))
	case confirmed:
		return m.output(m.Confirmed(txn.Now(now), bool(r)))
	case []txn.Evidence:
		return m.output(m.Compared(txn.Now(now), r))
	}
	panic("transactions: unknown type of report")
}

func (m *txnMachine) Deadline() host.Instant { return m.Coordinator.Deadline() }

// pruneInterval is the minimum time between two searches for the receipts of deleted topics.
const pruneInterval = time.Hour

func (m *txnMachine) Expire(now coordinator.Now) txnOutput {
	out := m.output(m.Coordinator.Expire(txn.Now(now)))
	if now.Instant < m.nextPrune {
		return out
	}
	m.nextPrune = now.Instant.Add(pruneInterval)
	image := m.service.broker.Store.Catalog()
	return out.And(m.output(m.Prune(txn.Now(now), func(p txn.Place) bool { return storedTopic(image, p) == nil })))
}

func (m *txnMachine) Committed(now coordinator.Now, token uint64, _ int64) txnOutput {
	return m.output(m.Coordinator.Committed(txn.Now(now), token))
}

func (m *txnMachine) Failed(now coordinator.Now, token uint64, code wire.ErrorCode) txnOutput {
	return m.output(m.Coordinator.Failed(txn.Now(now), token, code))
}

func (m *txnMachine) output(from txn.Output) txnOutput {
	var out txnOutput
	for _, r := range from.Replies {
		out.Replies = append(out.Replies, coordinator.Reply[txn.Response]{Tag: r.Tag, Answer: r.Response})
	}
	for _, a := range from.Appends {
		next := coordinator.Append{Token: a.Token}
		for _, r := range a.Records {
			next.Records = append(next.Records, batch.Record{Key: r.Key, Value: r.Value})
		}
		next.NameCreator(m.image, a.Creator)
		for _, r := range a.Receipts {
			next.Records = append(next.Records, batch.Record{Key: r.Key, Value: r.Value})
			next.Allowance += len(r.Key) + len(r.Value) + recordOverhead
		}
		out.Appends = append(out.Appends, next)
	}
	for _, e := range from.Ended {
		m.service.ended[e].Add(1)
	}
	for _, mark := range from.Marks {
		for _, p := range mark.Partitions {
			m.do("node.transaction-marker", func() { m.deliverMarker(mark, p) })
		}
	}
	if from.Confirm {
		m.do("node.transaction-expiry", func() { m.report(confirmed(m.service.broker.Store.ConfirmClusterConfigs())) })
	}
	for _, t := range from.Tears {
		m.service.broker.Host.Log.Warn("transactions may be torn; run `millrace transaction check`", "reason", describeTear(t))
	}
	return out
}

// recordOverhead is more than a batch needs for a record besides its key and value.
const recordOverhead = 32

// do runs work in a task of its own.
func (m *txnMachine) do(name string, work func()) {
	t := m.service
	t.sending.Add(1)
	t.broker.Host.Tasks.Go(name, func() {
		defer t.sending.Add(-1)
		work()
	})
}

// deliverMarker retries a marker until its partition has it or is deleted, and reports that.
func (m *txnMachine) deliverMarker(mark txn.Mark, p txn.Partition) {
	m.retry(func() bool {
		d := delivery{Service: m.service, comparer: m.comparer}
		delivered := d.sendMarker(mark, p)
		if delivered {
			m.report(marked{mark, p, d.receipts})
		}
		return delivered
	})
}

// retryPause is the initial backoff of retry.
const retryPause = 20 * time.Millisecond

// retry repeats an attempt until it succeeds or the leadership ends.
func (m *txnMachine) retry(attempt func() bool) {
	b := m.service.broker
	w := b.Host.Tasks.NewWaiter()
	m.ended.Watch(w)
	defer m.ended.Unwatch(w)
	for pause := retryPause; !attempt(); pause = min(2*pause, time.Second) {
		w.WaitUntil(b.Host.Clock.Now().Add(pause))
		if _, over := m.ended.Try(); over {
			return
		}
	}
}
