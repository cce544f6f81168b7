package groups

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/internal/coordinator"
)

const (
	// lagInterval is the time between two rounds.
	lagInterval = 10 * time.Second
	// lagSoon is the pause after a change of leaders, and the first pause after a round with gaps.
	lagSoon = 200 * time.Millisecond
)

// run measures until the service stops. A missing series resolves an alert, so it measures early when groups have moved,
// and when a coordinator or leader did not respond.
func (m *LagMeter) run() {
	s, b := m.service, m.service.broker
	w := b.Host.Tasks.NewWaiter()
	s.stopping.Watch(w)
	b.Store.Watch(w)
	defer b.Store.Unwatch(w)
	var measured []int32
	pause, retry := lagInterval, lagSoon
	for s.awaitRound(w, b.Host.Clock.Now().Add(pause), measured) {
		if led := s.ledCoordinators(s.coordinators.Current()); !slices.Equal(led, measured) {
			measured, retry = led, lagSoon
		}
		r := m.Round()
		s.report.Store(r)
		if r.failed || slices.ContainsFunc(r.Lags, func(l PartitionLag) bool { return l.end < 0 }) {
			pause, retry = retry, min(2*retry, lagInterval)
		} else {
			pause, retry = lagInterval, lagSoon
		}
	}
}

// awaitRound waits until a round is due, or this broker leads other coordinators than it has measured. It returns false
// if the service stops.
func (s *Service) awaitRound(w host.Waiter, due host.Instant, measured []int32) bool {
	clock := s.broker.Host.Clock
	for clock.Now() < due && w.WaitUntil(due) {
		// Leaders change in bursts, which one round should cover.
		if _, stop := s.stopping.GetUntil(min(due, clock.Now().Add(lagSoon))); stop {
			return false
		}
		if !slices.Equal(s.ledCoordinators(s.coordinators.Current()), measured) {
			break
		}
	}
	return true
}

// ledCoordinators returns the partitions of the offsets topic that this broker leads.
func (s *Service) ledCoordinators(all *coordinator.Partitions[group.Request, group.Response]) (led []int32) {
	for i := range int32(all.Len()) {
		if _, code := s.broker.Cluster.Lookup(all.Topic(), i); code == wire.ErrNone {
			led = append(led, i)
		}
	}
	return led
}
