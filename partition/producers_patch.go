package partition

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

// producersPatch replaces all producers with ids in [first, last] by those of some pages. Replacing whole ranges also
// removes a producer that wrote and was evicted between two images, and that the receiver knows from its batches.
type producersPatch struct {
	first, last int64
	pages       []producerPage
}

// producerPatches returns the patches that turn previous into current, each of about maxBytes at most. It decodes only
// the pages next to a change.
func producerPatches(previous, current ProducersImage, maxBytes int) (patches []producersPatch) {
	old, pages := previous.pages, current.pages
	var shared *producerPage // the last page that both have
	for {
		removed, added := nextSharedPage(old, pages)
		first, last := int64(math.MinInt64), int64(math.MaxInt64)
		if added < len(pages) {
			last = pages[added].first - 1
		}
		bothEmpty := shared == nil && len(pages) == 0
		if removed+added > 0 || bothEmpty {
			if shared != nil {
				first = shared.lastID() + 1
			}
			patches = producersPatch{first, last, pages[:added]}.appendSplit(patches, maxBytes)
		}
		if added == len(pages) {
			return patches
		}
		shared, old, pages = &pages[added], old[removed+1:], pages[added+1:]
	}
}

// nextSharedPage returns the positions of the first page that both lists have, or else their lengths.
func nextSharedPage(a, b []producerPage) (i, j int) {
	for i < len(a) && j < len(b) {
		switch {
		case &a[i].data[0] == &b[j].data[0]:
			return i, j
		case a[i].first <= b[j].first:
			i++
		default:
			j++
		}
	}
	return len(a), len(b)
}

func (g *producerPage) lastID() (last int64) {
	g.each(new(producer), func(id int64) bool {
		last = id
		return true
	})
	return last
}

func (p producersPatch) appendSplit(patches []producersPatch, maxBytes int) []producersPatch {
	n, size := 0, 0
	for _, page := range p.pages {
		if n > 0 && size+len(page.data) > maxBytes {
			patches = append(patches, producersPatch{p.first, page.first - 1, p.pages[:n]})
			p.first, p.pages, n, size = page.first, p.pages[n:], 0, 0
		}
		n++
		size += len(page.data)
	}
	return append(patches, p)
}

func (p *producersPatch) size() int { return ProducersImage{pages: p.pages}.Size() }

// encode appends the patch to b. Of a producer that is the same in previous, it has only the id.
func (p *producersPatch) encode(b []byte, previous ProducersImage) []byte {
	b = appendSigned(b, p.first, p.last)
	var old producer
	for id, e := range (ProducersImage{pages: p.pages}).all {
		if findPacked(previous.pages, id, &old) && old == *e {
			b = binary.AppendVarint(append(b, 0), id)
		} else {
			b = appendProducer(append(b, 1), id, e)
		}
	}
	return b
}

// patchProducers applies encoded patches to the producer table and the open transactions.
func (l *Log) patchProducers(patches [][]byte) error {
	table := l.producers
	table.EncodeAll()
	table.pages = slices.Clone(table.pages) // images share the list
	for _, b := range patches {
		if err := l.replaceProducers(fieldsOf(b)); err != nil {
			return err
		}
	}
	table.setPages(table.pages)
	slices.SortFunc(l.open, func(a, b openTransaction) int { return compare(a.first, b.first) })
	return nil
}

// replaceProducers applies one patch. It changes the list of pages in place.
func (l *Log) replaceProducers(f fields) error {
	table, first, last := l.producers, f.Signed(), f.Signed()
	if f.Bad || first > last {
		return fmt.Errorf("decode the range of a producer patch: %w", ErrCorrupt)
	}
	from, to := pageOf(table.pages, first), min(pageOf(table.pages, last)+1, len(table.pages))
	old := ProducersImage{pages: table.pages[from:to]}
	l.open = slices.DeleteFunc(l.open, func(o openTransaction) bool { return first <= o.producer && o.producer <= last })
	var w pageWriter
	for id, e := range old.all {
		if id >= first {
			break
		}
		w.add(id, e)
	}
	var e producer
	for lowest := first; len(f.Left) > 0; {
		id, known := takePatched(&f, old, &e)
		if f.Bad || id < lowest || id > last {
			return fmt.Errorf("decode a producer patch: %w", ErrCorrupt)
		}
		lowest = id + 1
		if !known { // the patch is being applied again, and a later one has removed the producer
			continue
		}
		w.add(id, &e)
		table.count++
		if e.transactionStart >= 0 {
			l.open = append(l.open, openTransaction{e.transactionStart, id})
		}
	}
	for id, e := range old.all {
		if id > last {
			w.add(id, e)
		} else if id >= first {
			table.count--
		}
	}
	w.flush()
	table.pages = slices.Replace(table.pages, from, to, w.pages...)
	return nil
}

// takePatched reads one producer of a patch into e. An unchanged one comes from old, if that has it.
func takePatched(f *fields, old ProducersImage, e *producer) (id int64, known bool) {
	if f.Byte() == 1 {
		return f.producer(e), true
	}
	id = f.Signed()
	return id, findPacked(old.pages, id, e)
}
