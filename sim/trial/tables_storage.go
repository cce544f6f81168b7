package trial

import (
	"hash/crc32"
	"strings"
	"time"

	"millrace/internal/base/ordered"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/icebergtest"
	"millrace/node/host"
	"millrace/sim/internal/checks"
)

// tableStorage is the bucket and the external catalog of the tables.
type tableStorage struct {
	w       *icebergTables
	store   *objectStore
	catalog *icebergtest.Catalog
	// deleted has the names whose deletion a broker has requested.
	deleted map[string]bool
	// These cache parsed objects by URL.
	lists     map[string][]iceberg.ManifestFile
	manifests map[string][]iceberg.ManifestEntry
	rows      map[fileVersion][]*tableRow
}

func newTableStorage(w *icebergTables) *tableStorage {
	store := newObjectStore(w.t, "tables/bucket", func(*broker) bool { return false })
	store.plan = &TieringPlan{Faults: w.plan.Faults, NoConditions: true}
	epoch := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC) // that of the world
	return &tableStorage{
		w: w, store: store, catalog: &icebergtest.Catalog{Wall: func() time.Time { return epoch.Add(w.t.world.Now()) }},
		deleted: map[string]bool{}, rows: map[fileVersion][]*tableRow{},
		lists: map[string][]iceberg.ManifestFile{}, manifests: map[string][]iceberg.ManifestEntry{},
	}
}

func (s *tableStorage) name(url string) string { return strings.TrimPrefix(url, s.w.plan.url()+"/") }

// get returns an object without yielding. One whose deletion is in flight counts as deleted.
func (s *tableStorage) get(url string) ([]byte, error) {
	name := s.name(url)
	o, exists := s.store.objects.Get(ordered.String(name))
	if !exists || s.deleted[name] {
		return nil, checks.I3.Wrap(violation("a live file is missing: %s", url))
	}
	return o.data, nil
}

// tableBucket is a broker's client of the bucket. It checks each change when it is requested (I3, I6).
type tableBucket struct {
	*bucketClient
	storage *tableStorage
}

func (b tableBucket) checkOwner(name string) {
	w := b.storage.w
	w.observe()
	for _, table := range w.tables {
		if m := table.current.Metadata; m != nil && b.broker.siteConfig != nil && strings.HasPrefix(name, b.storage.name(m.Location)+"/") {
			b.t.violate(checks.I6, "table %s: %s of another cluster changes %s", table.id.Name, b.broker.node.Name(), name)
		}
	}
}

func (b tableBucket) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	b.checkOwner(name)
	sum := crc32.ChecksumIEEE(data)
	if previous, used := b.sums[name]; used && previous != sum && strings.HasPrefix(name, "tables/") {
		b.t.violate(checks.I3, "table bucket: a file is overwritten: %s", name)
	}
	b.sums[name] = sum
	return b.bucketClient.Put(name, data, ifAbsent, deadline)
}

func (b tableBucket) Delete(name string, deadline host.Instant) error {
	b.checkOwner(name)
	_, exists := b.objects.Get(ordered.String(name))
	if _, own := b.sums[name]; exists && !own {
		b.t.violate(checks.I3, "table bucket: a user's file is deleted: %s", name)
	}
	outdated := b.t.exempt(checks.ExemptTablesAfterComparison, b.storage.w.finished)
	for _, table := range b.storage.w.tables {
		if !outdated && table.reachable[b.storage.w.plan.url()+"/"+name] {
			b.t.violate(checks.I3, "table %s: a live file is deleted: %s", table.id.Name, name)
		}
	}
	b.storage.deleted[name] = true
	if strings.HasSuffix(name, ".parquet") {
		b.t.world.Reach("(iceberg) data file deleted")
	}
	return b.request(name, deadline, true, func(bool) error { return directBucket{store: b.objectStore}.Delete(name, deadline) })
}

// catalogFault delays a request to the external catalog, and draws its fault. Outages are those of the bucket.
func (b tableBucket) catalogFault(write bool, timeout time.Duration) icebergtest.Fault {
	world, d, catalog := b.t.world, b.draws, b.storage.catalog
	if write && b.broker.siteConfig != nil {
		b.t.violate(checks.I6, "table catalog: %s of another cluster changes it", b.broker.node.Name())
	}
	if b.request("catalog", b.h.Clock.Now().Add(timeout), false, func(bool) error { return nil }) != nil {
		return icebergtest.LostRequest
	}
	b.storage.w.observe()
	// There is about one commit for ten requests to the bucket.
	if !write || !b.faulty || !d.Chance(10*b.plan.Faults) {
		return icebergtest.None
	}
	switch d.Below(3) {
	case 0:
		world.Struck("table catalog: lost response")
		return icebergtest.LostResponse
	case 1:
		world.Struck("table catalog: resent commit")
		return icebergtest.Resent
	}
	world.Struck("table catalog: late commit")
	world.After(time.Duration(d.Skewed(5, 3000))*time.Millisecond, func() {
		if n := catalog.Pending(); n > 0 {
			world.Note("table catalog: late commit: %v", catalog.Deliver(int(d.Below(int64(n)))))
		}
	})
	return icebergtest.Late
}

// directBucket accesses a store without delays or faults. It has only the methods that icebergtest.User calls.
type directBucket struct {
	host.Bucket
	store *objectStore
}

func (b directBucket) Put(name string, data []byte, _ bool, _ host.Instant) error {
	b.store.objects = b.store.objects.Set(ordered.String(name), &object{data: data})
	return nil
}

func (b directBucket) Get(name string, position int64, into []byte, _ host.Instant) (int, error) {
	o, exists := b.store.objects.Get(ordered.String(name))
	if !exists {
		return 0, host.ErrNotExist
	}
	return copy(into, o.data[min(int(position), len(o.data)):]), nil
}

func (b directBucket) Delete(name string, _ host.Instant) error {
	b.store.objects = b.store.objects.Delete(ordered.String(name))
	return nil
}
