package history

import (
	"slices"
	"sort"
)

// ID identifies one leadership of one partition.
type ID uint64

// NoID stands for offsets whose writer is not recorded.
const NoID ID = 0

// MaxSpans limits the spans of a log. A checkpoint repeats them, at about 11 bytes each.
const MaxSpans = 128

// Span is the offsets from Start up to the start of the next span, or to the end of the log.
type Span struct {
	ID    ID
	Start int64
}

// History describes the offsets below End. It is immutable. The zero value describes an empty log.
type History struct {
	// Spans ascend by Start, which is below End. The offsets before the first span have NoID.
	Spans []Span
	End   int64
}

// Unrecorded returns the history of a log about which only its end is known.
func Unrecorded(end int64) History { return History{End: end} }

// Of returns the history of a log with the given spans and end. It ignores spans that begin at or after the end.
func Of(spans []Span, end int64) History {
	n := startingBelow(spans, end)
	if n == 0 {
		return History{End: end}
	}
	return History{Spans: spans[:n:n], End: end}
}

func startingBelow(spans []Span, offset int64) int {
	return sort.Search(len(spans), func(i int) bool { return spans[i].Start >= offset })
}

// Until returns the history of the offsets below end. It never extends h.
func (h History) Until(end int64) History { return Of(h.Spans, min(end, h.End)) }

// Recorded reports whether the writer of any offset is known.
func (h History) Recorded() bool {
	return slices.ContainsFunc(h.Spans, func(s Span) bool { return s.ID != NoID })
}

// At returns the ID that wrote an offset, or NoID.
func (h History) At(offset int64) ID {
	n := startingBelow(h.Spans, offset+1)
	if n == 0 || offset >= h.End {
		return NoID
	}
	return h.Spans[n-1].ID
}

// Last returns h with only the writer of its last offset. That still proves that h is an ancestor of a log, or that it
// is not, but no longer where they diverge.
func (h History) Last() History {
	if h.At(h.End-1) == NoID {
		return Unrecorded(h.End)
	}
	return History{Spans: h.Spans[len(h.Spans)-1:], End: h.End}
}

// Between returns spans that describe exactly the offsets in [start, end), which must not be empty. Offsets from h.End
// on get NoID.
func (h History) Between(start, end int64) []Span {
	h = h.Until(end)
	spans := append([]Span{{ID: h.At(start), Start: start}}, h.Spans[startingBelow(h.Spans, start+1):]...)
	if start < h.End && h.End < end {
		spans = append(spans, Span{ID: NoID, Start: h.End})
	}
	return spans
}

// Extend returns the spans of a log after it has appended the offsets that added describes. It does not modify its
// arguments. The result has no equal neighbours, does not begin with NoID, and has at most MaxSpans.
func Extend(spans, added []Span) []Span {
	if len(added) == 0 {
		return spans
	}
	return Trim(merged(slices.Concat(spans[:startingBelow(spans, added[0].Start)], added)), MaxSpans)
}

// Trim returns at most limit spans, which must be 3 or more. The offsets of the omitted ones get NoID.
func Trim(all []Span, limit int) []Span {
	if len(all) <= limit {
		return all
	}
	// The first span stays, because it tells a related log from an unrelated one.
	oldest := []Span{all[0], {ID: NoID, Start: all[1].Start}}
	return merged(slices.Concat(oldest, all[len(all)-limit+len(oldest):]))
}

// merged removes, in place, each span that has the ID of the offsets before it.
func merged(spans []Span) []Span {
	kept, previous := spans[:0], NoID
	for _, s := range spans {
		if s.ID != previous {
			kept = append(kept, s)
			previous = s.ID
		}
	}
	if len(kept) == 0 {
		return nil
	}
	return slices.Clip(kept)
}
