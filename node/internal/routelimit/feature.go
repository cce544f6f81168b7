package routelimit

import (
	"time"

	"millrace/internal/base/ordered"
	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/store"
)

const (
	// callReport passes the IDs of limited topics to the controller.
	callReport = store.FirstCall + 93
	// reportEvery is also how often the controller looks at the reports.
	reportEvery = time.Second
	// A topic is reported for reportFor after a request of a limited producer.
	reportFor = 5 * time.Second
)

// topicTimes has when each topic last had a limited producer.
type topicTimes = ordered.Map[catalog.ID, host.Instant]

// Service reports a broker's limited topics, and records those of the cluster while the broker is the controller.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker *core.Broker
	// tasks is nil unless Enabled.
	tasks *tasks.Group
	wake  *host.Watchers
	// own has the topics of this broker's producers, and reported those that it was told as the controller. lock serializes
	// their writers.
	lock          tasks.Lock
	own, reported *host.Snapshot[topicTimes]
}

// New returns the feature for a broker. It must be listed after that of routing.
func New(b *core.Broker) *Service {
	s := &Service{broker: b}
	s.Feature = core.Feature{
		Name: "routelimit", PeerCalls: []core.PeerCall{s.reportCall().PeerCall()},
		Init: s.init, Start: s.start, Stop: s.stop, Metrics: s.metrics,
	}
	return s
}

// Enabled reports whether producers are watched.
func (s *Service) Enabled() bool { return s.tasks != nil }

func (s *Service) init() error {
	if s.broker.Relay == nil || s.broker.Config.FixedRoutes {
		return nil
	}
	h := s.broker.Host
	s.tasks, s.wake, s.lock = tasks.NewGroup(h), host.NewWatchers(h.Tasks), tasks.NewLock(h.Tasks)
	s.own, s.reported = host.NewSnapshot(h.Tasks, &topicTimes{}), host.NewSnapshot(h.Tasks, &topicTimes{})
	return nil
}

func (s *Service) start() {
	if s.Enabled() {
		s.tasks.Go("routelimit", s.run)
	}
}

func (s *Service) stop() {
	if s.Enabled() {
		s.tasks.Stop()
		s.tasks.Wait()
	}
}

// Note records that a limited producer has written to a topic.
func (s *Service) Note(topic catalog.ID, now host.Instant) { s.note(s.own, topic, now) }

func (s *Service) note(times *host.Snapshot[topicTimes], topic catalog.ID, now host.Instant) {
	if last, ok := times.Load().Get(topic); ok && now.Sub(last) < reportEvery {
		return
	}
	s.lock.Do(func() { times.Store(new(times.Load().Set(topic, now))) })
	s.wake.Wake()
}

// recent returns the topics that were noted within reportFor, and forgets the others.
func (s *Service) recent(times *host.Snapshot[topicTimes]) (topics []catalog.ID) {
	s.lock.Do(func() {
		kept, now := *times.Load(), s.broker.Host.Clock.Now()
		for id, at := range times.Load().All {
			if now.Sub(at) > reportFor {
				kept = kept.Delete(id)
			} else {
				topics = append(topics, id)
			}
		}
		times.Store(&kept)
	})
	return topics
}

// Limits reports whether a topic is kept off the bucket, in the cluster or on this broker.
func (s *Service) Limits(image *catalog.Image, t *catalog.Topic) bool {
	if !s.Enabled() || image.RouteOf(t) != catalog.RouteBucket {
		return false
	}
	_, noted := s.own.Load().Get(t.ID)
	return noted || image.LatencyLimited(t)
}

func (s *Service) reportCall() core.LeaderCall[[]catalog.ID, struct{}] {
	return core.NewLeaderCall(s.broker, callReport, func(topics *[]catalog.ID) (none struct{}) {
		if !s.Enabled() {
			return none
		}
		for _, id := range *topics {
			s.note(s.reported, id, s.broker.Host.Clock.Now())
		}
		return none
	})
}

// run is the service's task. It has no timer while no topic is limited.
func (s *Service) run() {
	b := s.broker
	w := b.Host.Tasks.NewWaiter()
	s.tasks.Stopping().Watch(w)
	s.wake.Add(w)
	defer s.wake.Remove(w)
	b.Store.WatchCatalog(w)
	defer b.Store.UnwatchCatalog(w)
	c := controller{broker: b}
	for !s.tasks.Stopped() {
		own := s.recent(s.own)
		if len(own) > 0 {
			_, _ = s.reportCall().To(b.Store.Controller(), &own, reportEvery) // the next round repeats it
		}
		c.step(s.recent(s.reported))
		if len(own) == 0 && len(recorded(b.Store.Catalog())) == 0 {
			w.Wait()
		} else {
			s.tasks.Sleep(reportEvery)
		}
	}
}

func (s *Service) metrics(*store.Overview) []core.Metric {
	return []core.Metric{core.GaugeMetric("millrace_route_limited_topics",
		"Topics of the cluster that use the route mixed because the bucket's latency limits their producers.",
		float64(len(recorded(s.broker.Store.Catalog()))))}
}
