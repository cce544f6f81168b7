package partition

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"sort"
)

const (
	// maxPageProducers limits the producers in a page. A lookup scans half a page on average.
	maxPageProducers = 24
	// activeInterval is the longest time between two writes of an active producer, in milliseconds. Active producers
	// stay decoded, because decoding and encoding one for each batch would cost more than the rest of the append.
	activeInterval = 10_000
	// A table is packed after it has decoded maxInactive other producers, or maxUnpacked in all.
	maxInactive = 128
	maxUnpacked = 4096
)

// producerPage holds producers with adjacent ids in the format of an encoded table, which takes 30 to 90 bytes for
// each. Neither a page nor a list of pages ever changes, so a ProducersImage shares them with its table.
type producerPage struct {
	first int64
	// oldest and newest are the earliest and latest entry time of the producers that have no open transaction;
	// math.MaxInt64 and math.MinInt64 if there is none.
	oldest, newest int64
	data           []byte
}

// each decodes the producers in order until visit returns false. Each is decoded into e.
func (g *producerPage) each(e *producer, visit func(id int64) bool) {
	for f := fieldsOf(g.data); len(f.Left) > 0; {
		if !visit(f.producer(e)) {
			return
		}
	}
}

// pageOf returns the index of the page that contains id, or into which it would be inserted.
func pageOf(pages []producerPage, id int64) int {
	return max(0, sort.Search(len(pages), func(i int) bool { return pages[i].first > id })-1)
}

// findPacked decodes a producer from its page into e, and reports whether there is one.
func findPacked(pages []producerPage, id int64, e *producer) bool {
	if len(pages) == 0 {
		return false
	}
	for b := pages[pageOf(pages, id)].data; len(b) > 0; {
		at, _ := binary.Varint(b)
		if at > id {
			break
		}
		if at == id {
			f := fieldsOf(b)
			f.producer(e)
			return true
		}
		b = skipVarints(b, 5)
		b = skipVarints(b[1:], 4*int(b[0])) // the number of batches takes one byte
	}
	return false
}

// unpack prepares a write at entry time wall by a producer that is not in p.recent. It decodes the producer into e, or
// counts it as new and returns false.
func (p *Producers) unpack(id, wall int64, e *producer) bool {
	if p.inactive >= maxInactive || len(p.recent) >= maxUnpacked {
		p.pack()
	}
	found := findPacked(p.pages, id, e)
	if !found {
		p.count++
	}
	if !found || wall-e.wall > activeInterval {
		p.inactive++
	}
	return found
}

func skipVarints(b []byte, n int) []byte {
	i := 0
	for ; n > 0; i++ {
		n -= int(^b[i] >> 7)
	}
	return b[i:]
}

// pageWriter encodes producers into pages. They must be added in ascending id order.
type pageWriter struct {
	pages []producerPage
	// next is the page being filled, with count producers; its data is scratch space.
	next  producerPage
	count int
	// limit is the number of producers at which a page is closed; 0 means maxPageProducers.
	limit int
}

func (w *pageWriter) add(id int64, e *producer) {
	if w.count == 0 {
		w.next = producerPage{first: id, oldest: math.MaxInt64, newest: math.MinInt64, data: w.next.data[:0]}
	}
	if e.transactionStart < 0 {
		w.next.oldest = min(w.next.oldest, e.wall)
		w.next.newest = max(w.next.newest, e.wall)
	}
	w.next.data = appendProducer(w.next.data, id, e)
	w.count++
	if w.count == maxPageProducers || w.count == w.limit {
		w.flush()
	}
}

func (w *pageWriter) flush() {
	if w.count > 0 {
		w.pages = append(w.pages, producerPage{w.next.first, w.next.oldest, w.next.newest, bytes.Clone(w.next.data)})
		w.count = 0
	}
}

// pack brings the pages up to date with p.recent. It rewrites only the pages of those producers.
func (p *Producers) pack() {
	if p.parent != nil {
		panic("partition: a fork of a producer table is not packed")
	}
	if len(p.recent) == 0 {
		return
	}
	ids, old := p.sorted(), p.pages
	if len(old) == 0 {
		old = []producerPage{{}}
	}
	w := pageWriter{pages: make([]producerPage, 0, len(old)+1+len(ids)/8)}
	var e producer
	for len(ids) > 0 {
		i, n := pageOf(old, ids[0]), len(ids)
		if i+1 < len(old) {
			n, _ = slices.BinarySearch(ids, old[i+1].first)
		}
		w.pages = append(w.pages, old[:i]...)
		p.merge(&w, &old[i], ids[:n], &e)
		ids, old = ids[n:], old[i+1:]
	}
	p.setPages(append(w.pages, old...))
	p.keepActive()
}

func (p *Producers) setPages(pages []producerPage) {
	p.pages, p.pageBytes = pages, dataBytes(pages)
}

func dataBytes(pages []producerPage) (size int) {
	for i := range pages {
		size += len(pages[i].data)
	}
	return size
}

// Decoded returns the number of producers that the table keeps in decoded form.
func (p *Producers) Decoded() int { return len(p.recent) }

// EncodeAll releases the memory of the decoded producers, including the active ones. It panics on a fork.
func (p *Producers) EncodeAll() {
	p.pack()
	p.recent = map[int64]*producer{}
}

// keepActive reduces p.recent, which must be packed, to the active producers that have written since the previous call.
// It keeps none if they would soon fill the table again.
func (p *Producers) keepActive() {
	p.inactive = 0
	//host:ordered each decision depends only on that entry
	for id, e := range p.recent {
		if !e.dirty || !e.active {
			delete(p.recent, id)
		}
		e.dirty = false
	}
	if len(p.recent) == 0 || len(p.recent) > maxUnpacked/2 {
		p.recent = map[int64]*producer{} // a map does not release its memory
	}
}

// merge rewrites page to w, inserting or replacing the given ids from p.recent. A page that overflows is split evenly.
func (p *Producers) merge(w *pageWriter, page *producerPage, ids []int64, e *producer) {
	total := len(ids)
	page.each(e, func(id int64) bool {
		if p.recent[id] == nil {
			total++
		}
		return true
	})
	pages := (total + maxPageProducers - 1) / maxPageProducers
	w.limit = (total + pages - 1) / pages
	page.each(e, func(id int64) bool {
		for ; len(ids) > 0 && ids[0] <= id; ids = ids[1:] {
			w.add(ids[0], p.recent[ids[0]])
		}
		if p.recent[id] == nil {
			w.add(id, e)
		}
		return true
	})
	for _, id := range ids {
		w.add(id, p.recent[id])
	}
	w.flush()
}

// remove deletes a producer, which must be in the table.
func (p *Producers) remove(id int64) {
	p.pack()
	delete(p.recent, id)
	i := pageOf(p.pages, id)
	var w pageWriter
	var e producer
	p.pages[i].each(&e, func(other int64) bool {
		if other != id {
			w.add(other, &e)
		}
		return true
	})
	w.flush()
	p.setPages(slices.Concat(p.pages[:i], w.pages, p.pages[i+1:]))
	p.count--
}

// Evict deletes the producers that have no open transaction and a last entry time <= cutoff, and returns their number.
func (p *Producers) Evict(cutoff int64) int {
	if !p.IdleSince(cutoff) {
		return 0
	}
	return p.evict(
		func(page *producerPage) bool { return page.oldest <= cutoff },
		func(e *producer) bool { return e.idleSince(cutoff) })
}

// EvictAfter deletes the producers that have no open transaction and a last entry time > cutoff.
func (p *Producers) EvictAfter(cutoff int64) {
	if !p.DatedAfter(cutoff) {
		return
	}
	p.evict(
		func(page *producerPage) bool { return page.newest > cutoff },
		func(e *producer) bool { return e.wall > cutoff && e.transactionStart < 0 })
}

// DatedAfter reports whether EvictAfter(cutoff) would delete a producer.
func (p *Producers) DatedAfter(cutoff int64) bool {
	return slices.ContainsFunc(p.Image().pages, func(page producerPage) bool { return page.newest > cutoff })
}

// evict deletes the due producers of a packed table, and returns their number. hasDue tells which pages have any.
func (p *Producers) evict(hasDue func(*producerPage) bool, due func(*producer) bool) int {
	before := p.count
	var w pageWriter
	var e producer
	for i := range p.pages {
		page := &p.pages[i]
		// Reuse a page without evictions as it is, unless w has less than half a page of survivors to merge with it.
		if !hasDue(page) && (w.count == 0 || w.count >= maxPageProducers/2) {
			w.flush()
			w.pages = append(w.pages, *page)
			continue
		}
		page.each(&e, func(id int64) bool {
			if due(&e) {
				p.count--
				delete(p.recent, id)
			} else {
				w.add(id, &e)
			}
			return true
		})
		if !hasDue(page) {
			w.flush()
		}
	}
	w.flush()
	p.setPages(w.pages)
	return before - p.count
}

func (e *producer) idleSince(cutoff int64) bool { return e.wall <= cutoff && e.transactionStart < 0 }

// IdleSince reports whether Evict(cutoff) would delete a producer.
func (p *Producers) IdleSince(cutoff int64) bool { return p.Image().IdleSince(cutoff) }

// ProducersImage is a table of producers as of one moment. It never changes, and any task may read it.
type ProducersImage struct {
	pages      []producerPage
	count      int
	lastExpiry int64
	expired    []expiredProducer
}

// Image returns an immutable snapshot of the table. It re-encodes only the pages of recently updated producers. It
// panics on a fork, which holds only the differences from its parent.
func (p *Producers) Image() ProducersImage {
	p.pack()
	return ProducersImage{p.pages, p.count, p.lastExpiry, p.expired}
}

// Len returns the number of producers.
func (m ProducersImage) Len() int { return m.count }

// all iterates over the producers in id order. The *producer is reused, so visit must not retain it.
func (m ProducersImage) all(visit func(int64, *producer) bool) {
	var e producer
	for i, more := 0, true; more && i < len(m.pages); i++ {
		m.pages[i].each(&e, func(id int64) bool {
			more = visit(id, &e)
			return more
		})
	}
}

// EvictionCutoff returns the cutoff for Evict that leaves about keep producers in all tables together. ok is false if
// there are no more than keep, or if all have open transactions. Large tables are sampled.
func EvictionCutoff(tables []ProducersImage, keep int) (cutoff int64, ok bool) {
	const maxSamples = 1 << 16
	total := 0
	for _, m := range tables {
		total += m.count
	}
	stride, seen := total/maxSamples+1, 0
	var walls []int64
	for _, m := range tables {
		for _, e := range m.all {
			if e.transactionStart >= 0 {
				continue
			}
			if seen%stride == 0 {
				walls = append(walls, e.wall)
			}
			seen++
		}
	}
	if total <= keep || len(walls) == 0 {
		return 0, false
	}
	slices.Sort(walls)
	return walls[min((total-keep-1)/stride, len(walls)-1)], true
}
