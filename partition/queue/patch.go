package queue

import (
	"encoding/binary"
	"slices"

	"millrace/internal/base/sections"
)

// Patch is a part of the difference between two versions of a queue. A reassignment sends large queues as patches.
type Patch struct {
	// previous is nil for a new queue, and current for a deleted one.
	previous, current *Queue
	// pages may have changed, and are compared by Encode. ranges have changed, and follow them.
	pages  []*page
	ranges []Range
}

// Diff returns the patches that turn previous into current, each of about maxBytes at most. It decodes no page.
func Diff(previous, current *Set, maxBytes int) (patches []Patch) {
	for group, q := range previous.All {
		if current.Get(group) == nil {
			patches = append(patches, Patch{previous: q})
		}
	}
	for group, q := range current.All {
		if old := previous.Get(group); old != q {
			patches = appendPatches(patches, old, q, maxBytes)
		}
	}
	return patches
}

func appendPatches(patches []Patch, previous, current *Queue, maxBytes int) []Patch {
	next, size := Patch{previous: previous, current: current}, 0
	reserve := func(bytes int) {
		if size > 0 && size+bytes > maxBytes {
			patches = append(patches, next)
			next.pages, next.ranges, size = nil, nil, 0
		}
		size += bytes
	}
	var old []*page
	if previous != nil {
		old = previous.pages
	}
	for _, p := range current.pages {
		for len(old) > 0 && old[0].first < p.first {
			old = old[1:]
		}
		if len(old) == 0 || old[0] != p {
			reserve(len(p.data))
			next.pages = append(next.pages, p)
		}
	}
	for _, r := range appendChanged(nil, previous, current.Ranges) {
		reserve(rangeBytes + len(r.Owner))
		next.ranges = append(next.ranges, r)
	}
	return append(patches, next)
}

// appendChanged appends those of some consecutive ranges that previous does not have.
func appendChanged(changed []Range, previous *Queue, ranges []Range) []Range {
	if previous == nil || len(ranges) == 0 {
		return append(changed, ranges...)
	}
	for old := range previous.Scan(ranges[0].First) {
		for len(ranges) > 0 && ranges[0].First < old.End {
			if ranges[0] != old {
				changed = append(changed, ranges[0])
			}
			ranges = ranges[1:]
		}
		if len(ranges) == 0 {
			break
		}
	}
	return append(changed, ranges...)
}

// Size estimates the encoded size.
func (p *Patch) Size() int {
	size := queueBytes + len(p.group()) + int(tallyOf(p.ranges).bytes)
	for _, page := range p.pages {
		size += len(page.data)
	}
	return size
}

func (p *Patch) group() string {
	if p.current == nil {
		return p.previous.Group
	}
	return p.current.Group
}

// Encode appends the patch to b.
func (p *Patch) Encode(b []byte) []byte {
	b = appendString(b, p.group())
	q := p.current
	if q == nil {
		return b
	}
	b = binary.AppendVarint(binary.AppendVarint(q.Epoch.append(b), q.Start), q.Next)
	var changed, decoded []Range
	for _, page := range p.pages {
		decoded = page.appendTo(decoded[:0])
		changed = appendChanged(changed, p.previous, decoded)
	}
	at := q.Start
	for _, r := range append(changed, p.ranges...) {
		b = appendString(binary.AppendVarint(b, r.First-at), r.Owner)
		b = appendRange(b, &r)
		if r.State == Locked {
			b = append(b, 0) // the position of the owner
		}
		at = r.End
	}
	return b
}

// Patched returns the set with an encoded patch applied. The result is valid whatever s is, because a checkpoint may
// store it between two patches: offsets that neither has are Available.
func (s *Set) Patched(b []byte) (*Set, error) {
	f := sections.Fields{Left: b}
	group := string(f.Sized())
	if f.Whole() {
		return s.With(group, nil), nil
	}
	q := &Queue{Group: group, Epoch: takeEpoch(&f), Start: f.Signed(), Next: f.Signed()}
	if f.Bad || q.Start < 0 || q.Next < q.Start {
		return nil, errCorruptQueue
	}
	w := patcher{editor{q: s.Get(group), at: q.Start}}
	if w.q == nil {
		w.q = &Queue{}
	}
	for len(f.Left) > 0 {
		first := w.at + f.Signed()
		r := takeRange(&f, first, []string{string(f.Sized())})
		if f.Bad || first < w.at || r.End > q.Next {
			return nil, errCorruptQueue
		}
		w.keepUntil(first)
		w.put(r)
	}
	w.keepUntil(q.Next)
	q.pages, q.paged, q.Ranges = w.pages, w.paged, w.out
	if q.Len() <= MaxRanges {
		q.Ranges = q.From(0)
		q.pages, q.paged = nil, tally{}
	}
	return s.With(group, q), nil
}

// patcher writes the ranges of a patched queue. Unlike an edit, it neither drops nor merges finished ranges, since
// later patches rely on them.
type patcher struct{ editor }

// put writes a range from w.at to its end, unless that is empty.
func (w *patcher) put(r Range) {
	if r.End <= w.at {
		return
	}
	if !w.begun && r.State.Finished() { // a queue cannot begin like that
		w.put(Range{End: w.at + 1})
		w.put(r)
		return
	}
	r.First, w.at, w.begun = w.at, r.End, true
	if n := len(w.out); n > 0 && alike(&w.out[n-1], &r) {
		w.out[n-1].End = r.End
		return
	}
	w.out = append(w.out, r)
	w.packLong()
}

// keepUntil takes the offsets up to end from the previous version. It shares the pages that lie between two kept
// ranges, because none of their ranges can merge.
func (w *patcher) keepUntil(end int64) {
	if end <= w.at {
		return
	}
	w.put(Range{End: min(w.q.Start, end)})
	pages := w.q.pages
	if from, to := pagesBelow(pages, w.at+1)+1, pagesBelow(pages, end-1); from < to {
		w.copyUntil(pages[from].first)
		w.pack(len(w.out))
		w.pages = slices.Grow(w.pages, len(pages)-from)
		for _, p := range pages[from:to] {
			w.pages = append(w.pages, p)
			w.paged.add(p.tally, 1)
		}
		w.at = pages[to-1].end
	}
	w.copyUntil(end)
	w.put(Range{End: end})
}

func (w *patcher) copyUntil(end int64) {
	for r := range w.q.Scan(w.at) {
		if w.at >= end {
			return
		}
		r.End = min(r.End, end)
		w.put(r)
	}
}
