package telemetry

import (
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/partition/batch"
)

// Service serves the APIs of client telemetry.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker        *core.Broker
	connections   core.ClientState[connection]
	subscriptions *host.Snapshot[subscriptions]
	coders        *host.Spares[*batch.Coders]

	// used is not zero once a client has sent a request. Until then a scrape does not take the lock.
	used *host.Counter
	// lock has room for one value. The task that has put it there owns the table.
	lock  *host.Queue[struct{}]
	table table
}

// New returns the feature for a broker.
func New(b *core.Broker) *Service {
	s := &Service{broker: b, connections: core.NewClientState[connection](b)}
	s.Feature = core.Feature{
		Name: "telemetry", Init: s.init, Metrics: s.metrics, ClientClosed: s.clientClosed,
		Routes: []core.Route{
			core.NewRoute(core.NoRequirements, s.getTelemetrySubscriptions, 0, 0).AdvertisedTo(s.advertised),
			core.NewRoute(core.NoRequirements, s.pushTelemetry, 0, 0).AdvertisedTo(s.advertised),
		},
	}
	return s
}

func (s *Service) init() error {
	s.table.budget = int(s.broker.Budgets.Telemetry)
	tasks := s.broker.Host.Tasks
	s.subscriptions, s.coders = host.NewSnapshot(tasks, &subscriptions{}), batch.NewSpareCoders(tasks, 1)
	s.used, s.lock = host.NewCounter(tasks), host.NewQueue[struct{}](tasks, 1, nil)
	return nil
}

// advertised hides the APIs from librdkafka while there is no subscription: it prints a line on standard error when it gets an
// instance id. Other clients get one silently, and so find a later subscription without reconnecting.
func (s *Service) advertised(k *core.Client) bool {
	return !k.IsLibrdkafka() || len(s.current().list) > 0
}

// locked runs f with exclusive access to the table. f must not block.
func (s *Service) locked(f func(t *table, now host.Instant)) {
	s.used.Add(1)
	s.lock.Put(struct{}{})
	defer s.lock.Drain(nil)
	now := s.broker.Host.Clock.Now()
	s.table.sweep(now)
	f(&s.table, now)
}

func (s *Service) clientClosed(k *core.Client) {
	if conn := s.connections.Of(k); len(conn.instances) > 0 {
		s.locked(func(t *table, now host.Instant) { t.disconnect(conn, now) })
	}
}

// maxBytes returns telemetry.max.bytes.
func (s *Service) maxBytes() int {
	return int(s.broker.Layers(s.broker.Store.Catalog()).Int("telemetry.max.bytes"))
}
