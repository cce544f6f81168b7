package shares

import (
	"container/list"
	"sort"
	"time"

	"millrace/node/internal/share"
	"millrace/partition"
	"millrace/partition/batch"
)

const (
	// maxCachedBytes limits the cache of batches. partOverhead is about what a part takes beside its records.
	maxCachedBytes = 64 << 20
	partOverhead   = 384
	// partBytes and partRecords are the size of a part.
	partBytes, partRecords = 32 << 10, 256
	// batchesKept is how long the cache outlasts the last turn that may have used it.
	batchesKept = 30 * time.Second
)

// batchKey identifies the contents of a batch. The header has the checksum, so a batch that compaction has rewritten is another.
type batchKey struct {
	partition partition.ID
	header    batch.Header
}

// cachedBatch is a batch of which the cache has at least one part.
type cachedBatch struct {
	key batchKey
	// err is why the batch cannot be inspected. It then has one empty part.
	err    error
	parts  []cachedPart
	cached int
}

// cachedPart is the offsets of a batch from the end of the part before it. The fields after end are nil unless it is cached.
type cachedPart struct {
	batch   *cachedBatch
	end     int64
	records *batch.Part
	in      *partList
	element *list.Element
}

// partList holds *cachedPart, the newest in front.
type partList struct {
	list.List
	bytes int
}

// batchCache keeps the decompressed batches from which ordered queues and HTTP workers take a few records at a time.
//
// It evicts parts, not batches. If each of many keys is in a batch of its own, and the keys take turns, whole batches would
// all be evicted before their next use.
type batchCache struct {
	// memory is the broker's memory limit, if it is positive. The cache takes at most a sixteenth of it.
	memory int64
	byKey  map[batchKey]*cachedBatch
	// used has the parts that were asked for, and spare the other parts of their batches. Each may keep half of the cache.
	used, spare partList
}

// get returns the parts of a batch that have some ascending spans, or nil unless all of them are cached.
func (c *batchCache) get(key batchKey, spans []share.Span) (parts []*batch.Part, invalid error) {
	if b := c.byKey[key]; b != nil {
		return c.use(b, spans), b.err
	}
	return nil, nil
}

// add caches all parts of a batch, and returns those that get would.
func (c *batchCache) add(key batchKey, all []*batch.Part, invalid error, spans []share.Span) []*batch.Part {
	b := c.byKey[key]
	if b == nil {
		b = &cachedBatch{key: key, err: invalid, parts: make([]cachedPart, len(all))}
		if c.byKey == nil {
			c.byKey = map[batchKey]*cachedBatch{}
		}
		c.byKey[key] = b
	}
	for i := len(all) - 1; i >= 0; i-- { // the last parts are needed last, and so evicted first
		if p := &b.parts[i]; p.records == nil {
			*p = cachedPart{batch: b, end: all[i].End, records: all[i]}
			b.cached++
			p.moveTo(&c.spare)
		}
	}
	parts := c.use(b, spans)
	c.evict()
	return parts
}

func (c *batchCache) use(b *cachedBatch, spans []share.Span) (parts []*batch.Part) {
	next := 0
	for _, s := range spans {
		first := sort.Search(len(b.parts), func(i int) bool { return b.parts[i].end > s.First })
		last := sort.Search(len(b.parts)-1, func(i int) bool { return b.parts[i].end >= s.End })
		for next = max(next, first); next <= last; next++ {
			p := &b.parts[next]
			if p.records == nil {
				return nil
			}
			p.moveTo(&c.used)
			parts = append(parts, p.records)
		}
	}
	return parts
}

// moveTo puts a part in front of a list, or with nil only takes it out of its own.
func (p *cachedPart) moveTo(to *partList) {
	size := partOverhead + p.records.Size()
	if p.in != nil {
		p.in.Remove(p.element)
		p.in.bytes -= size
	}
	p.in, p.element = to, nil
	if to != nil {
		p.element = to.PushFront(p)
		to.bytes += size
	}
}

func (c *batchCache) evict() {
	limit := maxCachedBytes
	if c.memory > 0 {
		limit = int(min(c.memory/16, maxCachedBytes))
	}
	for c.used.bytes+c.spare.bytes > limit {
		from := &c.spare
		if c.used.bytes > c.spare.bytes {
			from = &c.used
		}
		p := from.Back().Value.(*cachedPart)
		p.moveTo(nil)
		p.records = nil
		p.batch.cached--
		if p.batch.cached == 0 {
			delete(c.byKey, p.batch.key)
		}
	}
}

// expireBatches empties the cache once fetches have stopped using it.
func (l *leader) expireBatches() {
	switch {
	case l.batchesUntil == 0:
	case l.now < l.batchesUntil:
		l.timer = min(l.timer, l.batchesUntil)
	default:
		l.batchesUntil = 0
		l.service.batchesLock.Do(func() { l.service.batches = batchCache{} })
	}
}

// openCached is fetch.openBatch through the cache.
func (s *Service) openCached(key batchKey, load loader, spans []share.Span) (selector, error) {
	var parts []*batch.Part
	var invalid error
	s.batchesLock.Do(func() { parts, invalid = s.batches.get(key, spans) })
	if parts == nil {
		b, err := load()
		if err != nil {
			return nil, err
		}
		var all []*batch.Part
		invalid = s.withRecords(b, func(records *batch.Records, _ *batch.Coders) (err error) {
			all, err = records.Split(partBytes, partRecords)
			return err
		})
		if invalid != nil {
			all = []*batch.Part{{End: key.header.LastOffset() + 1}}
		}
		s.batchesLock.Do(func() {
			s.batches.memory = s.broker.Config.Memory
			parts = s.batches.add(key, all, invalid, spans)
		})
	}
	return func(end int64, keep func(offset, timestamp int64) bool) (out []byte, err error) {
		if invalid != nil {
			return nil, invalid
		}
		coders := s.coders.Get()
		defer s.coders.Put(coders)
		size := 0
		for _, p := range parts {
			size += p.Size()
		}
		s.broker.Host.Tasks.Compute("shares.records", size, func() { out, err = batch.ReadParts(&key.header, parts).Select(end, coders, keep) })
		return out, err
	}, nil
}
