package shares

import (
	"container/list"
	"time"

	"millrace/node/tasks"
	"millrace/partition"
	"millrace/partition/batch"
)

const (
	// maxCachedBytes limits the cache of batches. cachedOverhead is about what an entry takes beside its records.
	maxCachedBytes = 64 << 20
	cachedOverhead = 512
	// batchesKept is how long the cache outlasts the last turn of an ordered queue.
	batchesKept = 30 * time.Second
)

// batchKey identifies the contents of a batch. The header has the checksum, so a batch that compaction has rewritten is another.
type batchKey struct {
	partition partition.ID
	header    batch.Header
}

// cachedBatch is the decompressed records of a batch, or why it cannot be inspected. It is immutable.
type cachedBatch struct {
	key   batchKey
	index *batch.Index
	err   error
}

func (b *cachedBatch) size() int {
	if b.index == nil {
		return cachedOverhead
	}
	return cachedOverhead + b.index.Size()
}

// batchCache keeps the batches from which ordered queues have last delivered a part. Any task may use it.
type batchCache struct {
	lock  tasks.Lock
	byKey map[batchKey]*list.Element
	// recent holds *cachedBatch, the one used last in front.
	recent list.List
	bytes  int
}

func (c *batchCache) get(key batchKey) (b *cachedBatch) {
	c.lock.Do(func() {
		if e := c.byKey[key]; e != nil {
			c.recent.MoveToFront(e)
			b = e.Value.(*cachedBatch)
		}
	})
	return b
}

func (c *batchCache) add(b *cachedBatch) {
	c.lock.Do(func() {
		if c.byKey[b.key] != nil { // another group has added it meanwhile
			return
		}
		for c.bytes += b.size(); c.bytes > maxCachedBytes && c.recent.Len() > 0; {
			oldest := c.recent.Remove(c.recent.Back()).(*cachedBatch)
			delete(c.byKey, oldest.key)
			c.bytes -= oldest.size()
		}
		if c.byKey == nil {
			c.byKey = map[batchKey]*list.Element{}
		}
		c.byKey[b.key] = c.recent.PushFront(b)
	})
}

func (c *batchCache) clear() {
	c.lock.Do(func() {
		c.byKey, c.bytes = nil, 0
		c.recent.Init()
	})
}

// expireBatches empties the cache once ordered queues have stopped using it.
func (l *leader) expireBatches() {
	switch {
	case l.batchesUntil == 0:
	case l.now < l.batchesUntil:
		l.timer = min(l.timer, l.batchesUntil)
	default:
		l.batchesUntil = 0
		l.service.batches.clear()
	}
}

// openCached is fetch.openBatch through the cache.
func (s *Service) openCached(key batchKey, load loader, from int64) (selector, error) {
	cached := s.batches.get(key)
	if cached == nil {
		b, err := load()
		if err != nil {
			return nil, err
		}
		cached = &cachedBatch{key: key}
		cached.err = s.withRecords(b, func(records *batch.Records, _ *batch.Coders) (err error) {
			cached.index, err = records.Index()
			return err
		})
		s.batches.add(cached)
	}
	return func(end int64, keep func(offset, timestamp int64) bool) (out []byte, err error) {
		if cached.err != nil {
			return nil, cached.err
		}
		coders := s.coders.Get()
		defer s.coders.Put(coders)
		// The work depends on the offsets that are passed, not on the size of the batch.
		work := int64(cached.index.Size()) * (end - from) / (int64(key.header.LastOffsetDelta) + 1)
		s.broker.Host.Tasks.Compute("shares.records", int(work), func() { out, err = cached.index.Near(from).Select(end, coders, keep) })
		return out, err
	}, nil
}
