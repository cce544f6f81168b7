package records

import (
	"maps"
	"time"

	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
)

const (
	// mirrorMemory is how long a fetch is remembered, and mirrorRefresh how often a fetch session renews that.
	mirrorMemory  = 10 * time.Minute
	mirrorRefresh = time.Minute
	// maxMirrorFetchers limits the remembered pairs of topic and address.
	maxMirrorFetchers = 100_000
)

// MirrorFetcher is a broker of another cluster that mirrors a topic.
type MirrorFetcher struct {
	Topic catalog.ID
	Host  string
}

// mirrorFetchers remembers the recent fetches of mirrors. A mirror joins no group at its source, so nothing else shows it.
type mirrorFetchers struct {
	lock tasks.Lock
	// until is when each fetcher is forgotten, and omittedUntil the same for those that did not fit.
	until        map[MirrorFetcher]host.Instant
	omittedUntil host.Instant
	nextSweep    host.Instant
}

// noteMirror records the topics of a mirror's fetch.
func (f *fetchRun) noteMirror() {
	now := f.req.Arrived
	var topics []catalog.ID
	for i := range f.items {
		item := &f.items[i]
		if item.code == wire.ErrNone && item.topic != nil && now >= item.want.nextNote {
			item.want.nextNote = now.Add(mirrorRefresh)
			topics = append(topics, item.topic.ID)
		}
	}
	if len(topics) > 0 {
		f.service.mirrors.add(topics, access.HostOf(f.req.Connection.RemoteAddr), now)
	}
}

func (m *mirrorFetchers) add(topics []catalog.ID, address string, now host.Instant) {
	m.lock.Do(func() {
		if now >= m.nextSweep {
			maps.DeleteFunc(m.until, func(_ MirrorFetcher, until host.Instant) bool { return until < now })
			m.nextSweep = now.Add(mirrorRefresh)
		}
		for _, topic := range topics {
			key := MirrorFetcher{topic, address}
			if _, known := m.until[key]; known || len(m.until) < maxMirrorFetchers {
				m.until[key] = now.Add(mirrorMemory)
			} else {
				m.omittedUntil = now.Add(mirrorMemory)
			}
		}
	})
}

// MirrorHosts returns the addresses from which mirrors have recently fetched each topic, in no particular order. omitted is set
// if some were not remembered.
func (s *Service) MirrorHosts(now host.Instant) (hosts map[catalog.ID][]string, omitted bool) {
	m := &s.mirrors
	hosts = map[catalog.ID][]string{}
	m.lock.Do(func() {
		for key, until := range m.until { //host:ordered the caller sorts them
			if until >= now {
				hosts[key.Topic] = append(hosts[key.Topic], key.Host)
			}
		}
		omitted = m.omittedUntil > now
	})
	return hosts, omitted
}
