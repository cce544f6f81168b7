package activity

import (
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
)

const (
	// rateWindow is the time over which rates are averaged while queries keep coming.
	rateWindow = 10 * time.Second
	// meterLifetime is how long a reading is used for rates.
	meterLifetime = 2 * time.Minute
)

// reading has the counters of all local partitions at one time.
type reading struct {
	at     host.Instant
	topics map[catalog.ID][]counters
}

type counters struct {
	led, unstable           bool
	bytes, in, out, records int64
}

// meter is immutable. Rates are the difference between base and last; next becomes the base when it is old enough.
type meter struct{ base, next, last *reading }

// measure returns a meter whose last reading is current.
func (s *Service) measure() *meter {
	old, now := s.meter.Load(), s.broker.Host.Clock.Now()
	if old.last != nil && now.Sub(old.last.at) < finestInterval {
		return old
	}
	m := &meter{base: old.base, next: old.next, last: s.read(now)}
	switch {
	case old.last == nil || now.Sub(old.last.at) > meterLifetime:
		m.base, m.next = nil, m.last
	case m.base == nil || now.Sub(m.next.at) >= rateWindow:
		m.base, m.next = m.next, m.last
	}
	s.write(func() { s.meter.Store(m) })
	return m
}

// releaseMeter frees the readings when nobody looks any more.
func (s *Service) releaseMeter() {
	if last := s.meter.Load().last; last != nil && s.broker.Host.Clock.Now().Sub(last.at) > meterLifetime {
		s.write(func() { s.meter.Store(&meter{}) })
	}
}

// read includes deleted topics that are still stored. They keep their counters, so after an undelete all their past
// traffic would otherwise count as new.
func (s *Service) read(now host.Instant) *reading {
	b := s.broker
	r := &reading{at: now, topics: map[catalog.ID][]counters{}}
	for t := range b.Store.Catalog().StoredTopics {
		list := make([]counters, len(t.Partitions))
		for i, p := range t.Partitions {
			at, code := b.Store.FollowStored(t.ID, int32(i))
			if code != wire.ErrNone {
				continue
			}
			leader, known := b.Store.Leader(p.Shard)
			view := at.Log.View()
			list[i] = counters{
				led: known && leader.Node == b.Config.NodeID, unstable: view.LastStable < view.End, bytes: view.Bytes,
				in: at.Traffic.BytesIn.Load(), out: at.Traffic.BytesOut.Load(), records: at.Traffic.RecordsIn.Load(),
			}
		}
		r.topics[t.ID] = list
	}
	return r
}

const busyRate = 1000

// load sums a topic's partitions.
func (m *meter) load(topic catalog.ID) (sum Load) {
	for i, now := range m.last.topics[topic] {
		l := Load{Bytes: now.bytes}
		if m.base != nil {
			var was counters
			if list := m.base.topics[topic]; i < len(list) {
				was = list[i]
			}
			seconds := m.last.at.Sub(m.base.at).Seconds()
			rate := func(is, was int64) float64 { return float64(max(is-was, 0)) / seconds }
			l.Produced, l.Fetched, l.Records = rate(now.in, was.in), rate(now.out, was.out), rate(now.records, was.records)
		}
		if now.led {
			l.Leads, l.LedBytes = 1, now.bytes
			if l.Produced >= busyRate {
				l.Busy = 1
			}
			if now.unstable {
				l.Unstable = 1
			}
		}
		sum.Add(l)
	}
	return sum
}
