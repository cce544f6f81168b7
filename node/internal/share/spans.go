package share

import (
	"iter"
	"slices"
	"sort"
)

// Span is the offsets from First up to, not including, End.
type Span struct{ First, End int64 }

// Len returns the number of offsets.
func (s Span) Len() int64 { return s.End - s.First }

// spanMap maps offsets to values. Its entries ascend and do not overlap.
type spanMap[T comparable] []spanEntry[T]

type spanEntry[T comparable] struct {
	Span
	value T
}

// search returns the index of the first entry that ends above an offset.
func (m spanMap[T]) search(offset int64) int {
	return sort.Search(len(m), func(i int) bool { return m[i].End > offset })
}

// clear removes the offsets of s, and returns the index at which an entry for them belongs.
func (m *spanMap[T]) clear(s Span) int {
	i := m.search(s.First)
	j := i
	for j < len(*m) && (*m)[j].First < s.End {
		j++
	}
	if i == j {
		return i
	}
	head, tail := (*m)[i], (*m)[j-1]
	head.End, tail.First = s.First, s.End
	kept, at := make([]spanEntry[T], 0, 2), i
	if head.Len() > 0 {
		kept, at = append(kept, head), i+1
	}
	if tail.Len() > 0 {
		kept = append(kept, tail)
	}
	if *m = slices.Replace(*m, i, j, kept...); len(*m) == 0 && cap(*m) > 16 {
		*m = nil
	}
	return at
}

// set maps the offsets of s, which is not empty, to v.
func (m *spanMap[T]) set(s Span, v T) {
	i := m.clear(s)
	if i < len(*m) && (*m)[i].First == s.End && (*m)[i].value == v {
		s.End = (*m)[i].End
		*m = slices.Delete(*m, i, i+1)
	}
	if i > 0 && (*m)[i-1].End == s.First && (*m)[i-1].value == v {
		(*m)[i-1].End = s.End
		return
	}
	*m = slices.Insert(*m, i, spanEntry[T]{s, v})
}

// pieces yields consecutive spans that cover s, each with its value or nil. The map must not change meanwhile.
func (m spanMap[T]) pieces(s Span) iter.Seq2[Span, *T] {
	return func(yield func(Span, *T) bool) {
		for i, at := m.search(s.First), s.First; at < s.End; {
			piece, value := Span{at, s.End}, (*T)(nil)
			if i < len(m) && m[i].First <= at {
				piece.End, value = min(s.End, m[i].End), &m[i].value
				i++
			} else if i < len(m) {
				piece.End = min(s.End, m[i].First)
			}
			if !yield(piece, value) {
				return
			}
			at = piece.End
		}
	}
}

// overlaps reports whether any offset of s is mapped.
func (m spanMap[T]) overlaps(s Span) bool {
	i := m.search(s.First)
	return i < len(m) && m[i].First < s.End
}
