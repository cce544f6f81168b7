package remote

import (
	"container/list"
	"errors"
	"iter"
	"math/bits"
	"time"

	"millrace/internal/base/tasks"
	"millrace/node/host"
)

const (
	// maxDownloads limits the requests in flight.
	maxDownloads = 32
	// keepUnread is how long a block that has not been read to its end is safe from eviction. Without that, many consumers would
	// evict each other's blocks before any of them is served.
	keepUnread = 3 * time.Second
	// keepIdle is how long an entry stays after its last use.
	keepIdle = time.Minute
	// indexGrowth is about how much larger an index is in memory than in the bucket.
	indexGrowth = 4
)

// Loading is the error of a read whose bytes are not in memory yet.
type Loading struct {
	// Done is set when the read is worth repeating.
	Done *host.Future[struct{}]
	// Failure is why the previous download failed, or nil.
	Failure error
}

func (l *Loading) Error() string {
	if l.Failure != nil {
		return l.Failure.Error()
	}
	return "the records are being downloaded from the object store"
}

// Permanent reports whether waiting is unlikely to help.
func (l *Loading) Permanent() bool {
	return Unreadable(l.Failure) || errors.Is(l.Failure, host.ErrBucketRefused)
}

// Cache holds indexes and blocks within a memory budget, which is charged before a download starts. An entry counts as half of
// the budget at most, so that a huge batch fits beside its index. Any task may call the cache; only Await waits for the store.
type Cache struct {
	client *Client
	budget int64
	// Failed is told of each failed download. Set it before the first read.
	Failed func(dir string, u Upload, err error)

	lock    tasks.Lock
	entries map[entryKey]*entry
	// waiting have no memory yet, the oldest first. ready are downloaded, and failed wait for a retry, the least recently used first.
	waiting, ready, failed list.List
	// used is the charged memory, and unread the part of it that no reader is finished with.
	used, unread int64
	downloads    int
}

type entryKey struct {
	dir string
	Upload
	number int // of the block; -1 for the index
}

type entry struct {
	entryKey
	extent Extent
	block  Block
	cost   int64
	// in is the list that has the entry as element; nil during the download.
	in      *list.List
	element *list.Element
	done    *host.Future[struct{}]
	lastUse host.Instant
	pins    int
	unread  bool
	// owner is the index of a block, which the block pins from its turn to download until it is read. A reader needs both at once.
	owner *entry
	// ahead is how many blocks to prefetch when this one is first read.
	ahead int

	index    *Index
	data     *host.Buffer
	failure  error
	failures int
}

// NewCache returns an empty cache.
func NewCache(c *Client, budget int64) *Cache {
	return &Cache{client: c, budget: budget, lock: tasks.NewLock(c.host.Tasks), entries: map[entryKey]*entry{}}
}

// Usage returns the charged memory, and the number of downloads that wait.
func (c *Cache) Usage() (bytes int64, waiting int) {
	c.lock.Do(func() { bytes, waiting = c.used, c.waiting.Len() })
	return bytes, waiting
}

// Tidy frees idle entries, or all after the client has stopped, and starts the downloads that have become possible.
func (c *Cache) Tidy() {
	c.lock.Do(func() {
		now, stopped := c.client.host.Clock.Now(), c.client.Tasks.Stopped()
		for _, l := range []*list.List{&c.waiting, &c.ready, &c.failed} {
			for e := range entriesOf(l) {
				if e.pins == 0 && (stopped || now.Sub(e.lastUse) > keepIdle) {
					c.remove(e)
				}
			}
		}
		c.startDownloads()
	})
}

// entriesOf yields the entries of a list, which the loop may remove.
func entriesOf(l *list.List) iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		for at := l.Front(); at != nil; {
			e := at.Value.(*entry)
			at = at.Next()
			if !yield(e) {
				return
			}
		}
	}
}

func (e *entry) moveTo(l *list.List) {
	if e.in != nil {
		e.in.Remove(e.element)
	}
	e.in = l
	if l != nil {
		e.element = l.PushBack(e)
	}
}

// want returns the entry of an index, or of a block of x, and queues its download if necessary.
func (c *Cache) want(dir string, extent *Extent, x *Index, number int) *entry {
	e, queued := c.enqueue(dir, extent, x, number)
	if queued {
		c.startDownloads()
	}
	return e
}

func (c *Cache) enqueue(dir string, extent *Extent, x *Index, number int) (_ *entry, queued bool) {
	key := entryKey{dir, extent.Upload, number}
	e := c.entries[key]
	if e == nil {
		e = &entry{entryKey: key, extent: *extent, cost: indexGrowth * int64(extent.IndexBytes), ahead: 1}
		if number >= 0 {
			e.block = x.Blocks[number]
			e.cost = 1 << bits.Len(uint(e.block.Bytes-1)) // as host.Pool rounds it
		}
		e.cost = min(e.cost, c.budget/2)
		c.entries[key] = e
	}
	e.lastUse = c.client.host.Clock.Now()
	switch {
	case e.done == nil || e.in == &c.failed:
		e.done = host.NewFuture[struct{}](c.client.host.Tasks)
		e.moveTo(&c.waiting)
		return e, true
	case e.in == &c.ready:
		c.ready.MoveToBack(e.element)
	}
	return e, false
}

func (c *Cache) startDownloads() {
	for c.waiting.Len() > 0 {
		e := c.waiting.Front().Value.(*entry)
		if e.number >= 0 && e.owner == nil {
			e.owner, _ = c.enqueue(e.dir, &e.extent, nil, -1)
			e.owner.pins++
			if e.owner.in == &c.waiting {
				c.waiting.MoveToFront(e.owner.element)
			}
			continue
		}
		if c.downloads == maxDownloads || !c.evictFor(e.cost) || !c.client.Tasks.Go("remote.get", func() { c.download(e) }) {
			return
		}
		e.moveTo(nil)
		e.unread = true
		c.used, c.unread, c.downloads = c.used+e.cost, c.unread+e.cost, c.downloads+1
	}
}

// evictFor frees memory, and reports whether a cost fits the budget.
func (c *Cache) evictFor(cost int64) bool {
	now := c.client.host.Clock.Now()
	// Indexes go last: a reader needs its index again to find the block that it waits for. They stay while unread
	// entries have most of the budget, because reading those will free more.
	for _, indexes := range []bool{false, true} {
		for e := range entriesOf(&c.ready) {
			if c.used+cost <= c.budget {
				return true
			}
			stale := now.Sub(e.lastUse) > keepUnread
			inTurn := e.number >= 0 || (indexes && c.unread <= c.budget/2)
			evictable := stale || (!e.unread && inTurn)
			if e.pins == 0 && evictable {
				c.remove(e)
			}
		}
	}
	return c.used+cost <= c.budget
}

func (c *Cache) markRead(e *entry) {
	if e.owner != nil {
		e.owner.pins--
		e.owner = nil
	}
	if e.unread {
		e.unread, c.unread = false, c.unread-e.cost
	}
}

func (c *Cache) remove(e *entry) {
	c.markRead(e)
	if e.in == &c.ready {
		c.used -= e.cost
	}
	if e.data != nil {
		e.data.Release()
	}
	e.moveTo(nil)
	e.done.Set(struct{}{})
	delete(c.entries, e.entryKey)
}

func (c *Cache) download(e *entry) {
	var err error
	if e.number < 0 {
		e.index, err = c.client.ReadIndex(e.dir, &e.extent)
	} else {
		e.data, err = c.client.ReadBlock(e.dir, &e.extent, e.block)
	}
	h := c.client.host
	c.lock.Do(func() {
		c.downloads--
		e.failure, e.lastUse = err, h.Clock.Now()
		if err == nil {
			e.moveTo(&c.ready)
			e.done.Set(struct{}{})
		} else {
			c.markRead(e)
			c.used -= e.cost
		}
		c.startDownloads()
	})
	if err == nil || c.client.Tasks.Stopped() {
		return
	}
	c.Failed(e.dir, e.Upload, err)
	e.failures++
	c.client.Tasks.Sleep(tasks.Backoff(h.Random, e.failures, 5*time.Second))
	c.lock.Do(func() {
		e.moveTo(&c.failed)
		e.done.Set(struct{}{})
	})
}
