package trial

import (
	"bytes"
	"hash/crc32"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/host"
	"millrace/node/relay"
	"millrace/sim/internal/checks"
)

const (
	// foreignObject is in the routes' bucket from the start, under a name that no broker uses.
	foreignObject = relay.Prefix + "0000000000000001-notes"
	// routeCanary is in the records of checkRoute, and must not be readable in the bucket.
	routeCanary = "plaintext of a record"
	// probeSection is more than the size of a probe's section, and less than that of any other.
	probeSection = 64
)

// routeStore is the bucket of a RoutesPlan. Besides the faults of any objectStore, it may return the bytes of another object.
type routeStore struct {
	*objectStore
	// written has the checksums of all PUTs, by name. previous is the body of the last one.
	written  map[string]uint32
	previous []byte
	// downloads counts the successful GETs of records.
	downloads int
	// lying makes every GET of records return stale bytes, while probes succeed.
	lying bool
	// putDelay is added to each PUT.
	putDelay time.Duration
}

func newRouteStore(t *trial) *routeStore {
	s := newObjectStore(t, "route bucket", func(*broker) bool { return false })
	s.plan, s.faulty = &TieringPlan{Faults: t.plan.Routes.Faults}, true
	s.objects = s.objects.Set(foreignObject, &object{})
	return &routeStore{objectStore: s, written: map[string]uint32{}}
}

// routeBucket is the host.Bucket of a routeStore for one start of a broker. It checks Z4.
type routeBucket struct {
	*bucketClient
	store *routeStore
}

func (c routeBucket) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	sum := crc32.ChecksumIEEE(data)
	switch before, used := c.store.written[name]; {
	case used && before != sum:
		c.t.violate(checks.Z4, "route bucket: the name %s is used for two objects", name)
	case bytes.Contains(data, []byte(routeCanary)):
		c.t.violate(checks.Z4, "route bucket: %s has records that are not encrypted", name)
	}
	c.store.written[name] = sum
	if c.store.putDelay > 0 {
		c.h.Clock.Sleep(c.store.putDelay)
	}
	return c.bucketClient.Put(name, data, ifAbsent, deadline)
}

func (c routeBucket) Get(name string, position int64, into []byte, deadline host.Instant) (int, error) {
	n, err := c.bucketClient.Get(name, position, into, deadline)
	if err != nil || n < probeSection {
		return n, err
	}
	s, body := c.store, bytes.Clone(into[:n])
	s.downloads++
	stale := s.lying || (s.faulty && s.draws.Chance(s.plan.Faults/2))
	if stale {
		c.t.world.Struck("bucket: stale object")
		clear(into[:n])
		copy(into[:n], s.previous)
	}
	s.previous = body
	return n, nil
}

func (c routeBucket) Delete(name string, deadline host.Instant) error {
	if _, used := c.store.written[name]; !used {
		c.t.violate(checks.Z4, "route bucket: %s is deleted, although no broker has written it", name)
	}
	return c.request(name, deadline, true, func(bool) error {
		c.objects = c.objects.Delete(ordered.String(name))
		return nil
	})
}
