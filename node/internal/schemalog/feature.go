package schemalog

import (
	"fmt"

	"millrace/node/host"
	"millrace/node/internal/checkbudget"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
	"millrace/node/schemas"
	"millrace/node/store"
)

var errStopping = fmt.Errorf("%w: the broker is stopping", schemas.ErrUnavailable)

const (
	callRead          = store.FirstCall + 22
	callAppend        = store.FirstCall + 23
	callOtherRegistry = store.FirstCall + 24
)

// Service is a broker's access to the Schema Registry. Its methods may be called from any task.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker *core.Broker
	groups *groups.Service

	// uses counts attempts to start the feed; the first one does.
	uses *host.Counter
	// confirmed is 1 once a state has been confirmed. Until then, an empty one only means that nothing was read.
	confirmed *host.Counter
	current   *host.Snapshot[state]
	waiting   *host.Queue[*reader]
	// feedWaiter belongs to the feed's task.
	feedWaiter host.Waiter
	writer     writer
	direct     directWrites
	scheduler  *checkbudget.Scheduler

	writes, conflicts, rebuilds, rejected *host.Counter
	// refusals counts the appends that this broker has refused as the partition's leader.
	refusals *host.Counter
}

// New returns the feature for a broker. It asks g for the members of other registries.
func New(b *core.Broker, g *groups.Service) *Service {
	s := &Service{broker: b, groups: g}
	s.Feature = core.Feature{
		Name: "registry",
		PeerCalls: []core.PeerCall{
			core.JSONCall(callRead, s.serveRead),
			core.JSONCall(callAppend, s.serveAppend),
			core.JSONCall(callOtherRegistry, s.serveOtherRegistry),
		},
		Start:   s.start,
		Metrics: s.metrics,

		OwnProblems: s.problems,
	}
	return s
}

func (s *Service) start() {
	tasks := s.broker.Host.Tasks
	for _, c := range []**host.Counter{&s.uses, &s.confirmed, &s.writes, &s.conflicts, &s.rebuilds, &s.rejected, &s.refusals} {
		*c = host.NewCounter(tasks)
	}
	s.current = host.NewSnapshot(tasks, &state{image: &schemas.Image{}})
	s.feedWaiter = tasks.NewWaiter()
	s.waiting = host.NewQueue[*reader](tasks, 1, s.feedWaiter)
	s.writer.turns = newTurns(tasks)
	s.direct.mu = host.NewMutex(tasks)
	s.scheduler = checkbudget.NewScheduler(s.broker.Host, s.broker.Config.Cores, int(s.broker.Budgets.Validations))
}

func (s *Service) now() host.Instant { return s.broker.Host.Clock.Now() }

func (s *Service) stopping() bool {
	_, set := s.broker.Store.Stopping().Try()
	return set
}

func (s *Service) metrics(*store.Overview) []core.Metric {
	counter := func(name, help string, c *host.Counter) core.Metric {
		return core.Metric{Name: name, Help: help, Kind: core.MetricCounter, Samples: []core.Sample{{Value: float64(c.Peek())}}}
	}
	at, image := s.current.Peek(), s.broker.Store.PeekCatalog()
	unreadable, _ := at.image.Unreadable()
	unrepaired := 0.0
	if t, ok := image.Topic(schemas.Topic); ok && image.SchemaLoss(t.ID).Unrepaired() {
		unrepaired = 1
	}
	return []core.Metric{
		core.GaugeMetric("millrace_registry_schemas", "Schema ids that this broker has loaded; 0 until it uses the registry.", float64(at.image.Len())),
		core.GaugeMetric("millrace_registry_offset", "Offset up to which this broker has read _schemas.", float64(at.Next)),
		core.GaugeMetric("millrace_registry_unreadable_records", "Records of _schemas that this broker has skipped.", float64(unreadable)),
		core.GaugeMetric("millrace_registry_needs_repair", "1 while the registry is read-only after an accepted loss of records.", unrepaired),
		counter("millrace_registry_writes_total", "Changes that this broker has written to _schemas.", s.writes),
		counter("millrace_registry_write_conflicts_total", "Changes that were decided again because another write came first.", s.conflicts),
		counter("millrace_registry_reloads_total", "Times that this broker has read _schemas again from the start.", s.rebuilds),
		counter("millrace_schema_validation_rejected_batches_total", "Record batches rejected by schema validation.", s.rejected),
	}
}
