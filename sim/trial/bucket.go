package trial

import (
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/ordered"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
	"millrace/partition/remote"
	"millrace/sim"
	"millrace/sim/internal/checks"
)

// objectStore is the simulated bucket. A request takes effect on a timer of the world, even if the broker that sent it
// has crashed by then.
type objectStore struct {
	t       *trial
	plan    *TieringPlan
	draws   *sim.Draws
	objects ordered.Map[ordered.String, *object]
	// sums holds the checksum of every part that a broker has tried to upload, by object name.
	sums map[string]uint32
	// faulty enables the plan's faults. While it is set, requests block until the time downUntil.
	faulty    bool
	downUntil time.Duration
	readOnly  bool
	// full refuses every PUT. freeing is set while an operator's `remote free` runs.
	full, freeing bool
	// repeats is the number of further requests for the object lastName that get lastFault.
	lastName  string
	lastFault bucketFault
	repeats   int
	// pending counts the writes that have yet to take effect.
	pending int
	// stranger reports whether a broker belongs to a cluster that must not write.
	stranger func(*broker) bool
	// decisions are all decisions to delete that were ever sent; see bucket_deletions.go.
	decisions []sentDecision
	// corruptReads counts the corrupt responses by object name.
	corruptReads map[string]int
}

func newObjectStore(t *trial, name string, stranger func(*broker) bool) *objectStore {
	s := &objectStore{
		t: t, plan: t.plan.Tiering, draws: t.world.Draws(name), sums: map[string]uint32{}, stranger: stranger,
		corruptReads: map[string]int{},
	}
	t.diagnostics.buckets = append(t.diagnostics.buckets, namedBucket{name, s})
	return s
}

// clientFor returns the bucket for the current start of a broker.
func (s *objectStore) clientFor(b *broker) *bucketClient {
	return &bucketClient{objectStore: s, broker: b, h: b.booting, closed: host.NewFuture[struct{}](b.booting.Tasks)}
}

type object struct {
	data []byte
	// listed is the time from which listings show it.
	listed time.Duration
	// batches caches the parsed data; nil until objectStore.holds needs it.
	batches *segmentBatches
}

// bucketFault is the fault that is injected into one request; "" for none.
type bucketFault string

const (
	bucketRefuses  bucketFault = "bucket: error without effect"
	bucketLoses    bucketFault = "bucket: lost response"
	bucketDelays   bucketFault = "bucket: late effect"
	bucketCorrupts bucketFault = "bucket: corrupt body"
	bucketIsSlow   bucketFault = "bucket: slow response"
)

var errBucket = errors.New("503 Slow Down")

// bucketClient is the host.Bucket of one start of a broker.
type bucketClient struct {
	*objectStore
	broker *broker
	h      host.Host
	closed *host.Future[struct{}]
}

func (c *bucketClient) Close() { c.closed.Set(struct{}{}) }

// wait sleeps for d. It returns false early if the deadline passes or the client is closed.
func (c *bucketClient) wait(d time.Duration, deadline host.Instant) bool {
	end := c.h.Clock.Now().Add(d)
	_, closed := c.closed.GetUntil(min(end, deadline))
	return !closed && end <= deadline
}

// drawFault returns the fault for a request for the named object, or "". A third of the faults repeat for up to five
// more requests for that name, to outlast the broker's retries.
func (s *objectStore) drawFault(name string) bucketFault {
	switch {
	case !s.faulty:
		return ""
	case name == s.lastName && s.repeats > 0:
		s.repeats--
	case s.draws.Chance(s.plan.Faults):
		s.lastName, s.repeats = name, sim.Pick(s.draws, 0, 0, 5)
		s.lastFault = sim.Pick(s.draws, bucketRefuses, bucketLoses, bucketDelays, bucketDelays, bucketCorrupts, bucketIsSlow)
	default:
		return ""
	}
	s.t.world.Struck(string(s.lastFault))
	return s.lastFault
}

// request simulates one request with its latency and faults, and returns the result of effect. After an error, effect
// may have run, may run later or may never run, so the caller must not read what it sets. writes marks a request that
// changes the bucket, which fails the run if the broker's cluster must not write.
func (c *bucketClient) request(name string, deadline host.Instant, writes bool, effect func(corrupt bool) error) error {
	w, d := c.t.world, c.draws
	c.t.spending.onBucket(c.broker.node, w.Task(), name)
	if writes && c.stranger(c.broker) && !c.t.exempt(checks.ExemptCopyOnFullBucket, c.full) {
		c.t.violate(checks.B2, "bucket: %s changes the bucket of another cluster", c.broker.node.Name())
	}
	for c.faulty && w.Now() < c.downUntil {
		if !c.wait(200*time.Millisecond, deadline) {
			return errBucket
		}
	}
	if writes && c.readOnly {
		return host.ErrBucketRefused
	}
	fault := c.drawFault(name)
	there := time.Duration(d.Skewed(100, 5000)) * time.Microsecond
	back, result := 2*there, errBucket
	switch fault {
	case bucketDelays:
		there = time.Duration(d.Skewed(20, 5000)) * time.Millisecond
	case bucketIsSlow:
		there = time.Duration(d.Skewed(20, 2000)) * time.Millisecond
		back = 2 * there
	}
	if fault != bucketRefuses {
		if writes {
			c.pending++
		}
		w.After(there, func() {
			result = effect(fault == bucketCorrupts)
			if writes {
				c.pending--
			}
		})
	}
	if !c.wait(back, deadline) || fault == bucketLoses {
		return errBucket
	}
	return result
}

// damaged returns data truncated, or a copy with one bit flipped. Empty data is returned unchanged.
func (s *objectStore) damaged(data []byte) []byte {
	if len(data) == 0 {
		return data
	}
	at := s.draws.Below(int64(len(data)))
	if s.draws.Chance(0.3) {
		return data[:at]
	}
	data = slices.Clone(data)
	data[at] ^= 1 << s.draws.Below(8)
	return data
}

func (c *bucketClient) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	if c.full {
		return c.request(name, deadline, false, func(bool) error { return bucketio.ErrFull })
	}
	data = slices.Clone(data)
	_, _, _, part := remote.ParseObject(name)
	if part {
		sum := crc32.ChecksumIEEE(data)
		if previous, used := c.sums[name]; used && previous != sum {
			c.t.violate(checks.B2, "bucket: the name %s is used for other bytes", name)
		}
		c.sums[name] = sum
	}
	c.noteDecision(name, data)
	return c.request(name, deadline, true, func(corrupt bool) error {
		o := &object{data: data, listed: c.t.world.Now() + c.plan.ListLag}
		if previous, exists := c.objects.Get(ordered.String(name)); exists {
			o.listed = previous.listed
			if ifAbsent && !c.plan.NoConditions {
				return host.ErrExist
			}
		}
		if corrupt && part {
			o.data = c.damaged(data)
		}
		c.t.world.Note("bucket: %s puts %s", c.broker.node.Name(), name)
		c.objects = c.objects.Set(ordered.String(name), o)
		return nil
	})
}

func (c *bucketClient) Get(name string, position int64, into []byte, deadline host.Instant) (int, error) {
	var body []byte
	if err := c.request(name, deadline, false, func(corrupt bool) error {
		o, exists := c.objects.Get(ordered.String(name))
		if !exists {
			return host.ErrNotExist
		}
		body = o.data[min(int(position), len(o.data)):]
		body = body[:min(len(body), len(into))]
		if corrupt {
			body = c.damaged(body)
			c.corruptReads[name]++
		}
		return nil
	}); err != nil {
		return 0, err
	}
	return copy(into, body), nil
}

func (c *bucketClient) List(prefix, after string, deadline host.Instant) ([]host.Object, error) {
	var page []host.Object
	c.depose(prefix, deadline)
	if err := c.request(prefix, deadline, false, func(bool) error {
		for name, o := range c.under(prefix) {
			if name > after && o.listed <= c.t.world.Now() && len(page) < 20 {
				page = append(page, host.Object{Name: name, Size: int64(len(o.data))})
			}
		}
		return nil
	}); err != nil {
		return nil, err
	}
	return page, nil
}

// ListPage implements bucketio.Pager. Its token is the sort key of the page's last object.
func (c *bucketClient) ListPage(q bucketio.Query, deadline host.Instant) (bucketio.Page, error) {
	key, limit := func(name string) string { return name }, 20
	if c.plan.Unordered {
		key, limit = func(name string) string { return fmt.Sprint(crc32.ChecksumIEEE([]byte(name)), name) }, 7
	}
	var page bucketio.Page
	c.depose(q.Prefix, deadline)
	if err := c.request(q.Prefix, deadline, false, func(bool) error {
		rest := map[string]host.Object{}
		for name, o := range c.under(q.Prefix) {
			if k := key(name); k > q.Token && o.listed <= c.t.world.Now() {
				rest[k] = host.Object{Name: name, Size: int64(len(o.data))}
			}
		}
		keys := slices.Sorted(maps.Keys(rest))
		if len(keys) > limit {
			keys, page.Next = keys[:limit], keys[limit-1]
			c.t.countIf(c.plan.Unordered, "bucket: unordered pages")
		}
		for _, k := range keys {
			page.Objects = append(page.Objects, rest[k])
		}
		return nil
	}); err != nil {
		return bucketio.Page{}, err
	}
	if c.t.world.Task() == orphanSearchTask {
		c.t.spending.onOrphanSearch(page.Objects)
	}
	return page, nil
}

// partitionsAmong returns the number of partitions that some objects belong to.
func partitionsAmong(objects []host.Object) int64 {
	dirs := map[string]bool{}
	for _, o := range objects {
		if ofPartition, _ := path.Match(remote.Topics+"*/*/*", o.Name); ofPartition { // the pattern is valid
			dirs[path.Dir(o.Name)] = true
		}
	}
	return int64(len(dirs))
}

// depose sometimes transfers the leadership of the partition whose objects the broker is listing, and delays the
// listing by a second so that the new leader can upload more. It acts only during the load, in a cluster with
// TieringPlan.Faults > 0.
func (c *bucketClient) depose(prefix string, deadline host.Instant) {
	for _, l := range c.t.partitions() {
		possible := !c.t.stop && c.plan.Faults > 0 && c.broker.up() && len(c.t.brokers) > 1
		if possible && prefix == remote.Dir(remote.Topics, l.topic.id, l.index) && c.draws.Chance(0.2) {
			c.t.countIf(c.broker.running.Transfer(l.topic.id, l.index, -1), "bucket: leader replaced during a sweep")
			c.wait(time.Second, deadline)
		}
	}
}

func (c *bucketClient) Delete(name string, deadline host.Instant) error {
	c.checkDeletion(name, c.broker)
	return c.request(name, deadline, true, func(bool) error {
		c.t.world.Note("bucket: %s deletes %s", c.broker.node.Name(), name)
		c.objects = c.objects.Delete(ordered.String(name))
		c.t.durability.last = nil // the next acknowledgement checks all earlier ones again
		return nil
	})
}

// under yields the objects with a prefix, by name.
func (s *objectStore) under(prefix string) iter.Seq2[string, *object] {
	return func(yield func(string, *object) bool) {
		s.objects.From(ordered.String(prefix), func(name ordered.String, o *object) bool {
			return strings.HasPrefix(string(name), prefix) && yield(string(name), o)
		})
	}
}

// holds reports whether an object has a valid batch at an offset of a partition.
func (s *objectStore) holds(l *partitionLog, offset int64) bool {
	for _, o := range s.under(remote.Dir(remote.Topics, l.topic.id, l.index)) {
		if o.batches == nil {
			o.batches = readBatches(nil, "", o.data, 0)
		}
		if slices.ContainsFunc(o.batches.batches, func(b segmentBatch) bool { return b.base <= offset && offset < b.next && b.valid }) {
			return true
		}
	}
	return false
}
