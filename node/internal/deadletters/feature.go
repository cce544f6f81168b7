package deadletters

import (
	"time"

	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/records"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
)

const callAppend = store.FirstCall + 25

// Service writes the dead letters of the partitions that this broker leads.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker  *core.Broker
	records *records.Service

	inbox  *host.Queue[event]
	waiter host.Waiter
	// The dispatcher starts when gate reaches 2: Start adds one, and so does the first report of a shard. reports counts
	// those, and Stop.
	gate, reports *host.Counter
	ended         *host.Future[struct{}]

	waiting *host.Snapshot[waitingLetters]
	written *host.Counter
}

// New returns the feature for a broker. r validates the letters like any batch.
func New(b *core.Broker, r *records.Service) *Service {
	s := &Service{broker: b, records: r}
	s.Feature = core.Feature{
		Name:      "deadletters",
		PeerCalls: []core.PeerCall{{Number: callAppend, Serve: s.serveAppend}},
		Init:      s.init, Start: s.openGate, Stop: s.stop, Metrics: s.metrics, Archiving: s.report,
	}
	return s
}

func (s *Service) init() error {
	tasks := s.broker.Host.Tasks
	s.waiter = tasks.NewWaiter()
	s.inbox = host.NewQueue[event](tasks, 1, s.waiter)
	s.gate, s.reports, s.written = host.NewCounter(tasks), host.NewCounter(tasks), host.NewCounter(tasks)
	s.ended, s.waiting = host.NewFuture[struct{}](tasks), host.NewSnapshot(tasks, &waitingLetters{})
	return nil
}

// report runs in the task of a shard that has Archiving offsets.
func (s *Service) report(sh *shard.Shard) {
	if s.inbox.Post(event{shard: sh}) && s.reports.Add(1) == 1 {
		s.openGate()
	}
}

func (s *Service) openGate() {
	if s.gate.Add(1) == 2 {
		s.broker.Host.Tasks.Go("dead-letters", (&dispatcher{Service: s, warned: map[string]bool{}}).run)
	}
}

func (s *Service) stop() {
	s.inbox.Close()
	if s.reports.Add(1) > 1 {
		s.ended.Get()
	}
}

func (s *Service) now() host.Instant { return s.broker.Host.Clock.Now() }

// Wait describes the dead letters of one queue that are not written yet.
type Wait struct {
	Letters int64
	// Reason is why the last attempt failed, and Since when the attempts began to fail on this leader. Both are zero
	// while none has failed.
	Reason string
	Since  time.Time
}

// queueKey names a queue.
type queueKey struct {
	id    partition.ID
	group string
}

// waitingLetters is what the dispatcher publishes.
type waitingLetters struct {
	byQueue map[queueKey]Wait
	total   int64
}

// Waiting describes the letters of a queue whose partition this broker leads. It returns false if there are none. Any
// task may call it.
func (s *Service) Waiting(id partition.ID, group string) (Wait, bool) {
	w, ok := s.waiting.Load().byQueue[queueKey{id, group}]
	return w, ok
}

func (s *Service) metrics(*store.Overview) []core.Metric {
	return []core.Metric{
		core.GaugeMetric("millrace_queue_letters_waiting",
			"Records of share groups whose dead letter is not written yet, in the partitions that this broker leads.", float64(s.waiting.Load().total)),
		core.CounterMetric("millrace_queue_letters_written_total",
			"Dead letters written for the partitions that this broker leads.", core.MetricCounter, s.written),
	}
}
