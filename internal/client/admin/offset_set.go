package admin

import (
	"slices"
	"strconv"
	"strings"
)

// offsetSet is a set of offsets, as the strictly ascending bounds of its ranges: a first offset, the end of that range,
// the next first offset, and so on.
type offsetSet []int64

// boundsUpTo counts the bounds that are at most an offset. The count is odd within a range.
func (s offsetSet) boundsUpTo(offset int64) int {
	i, found := slices.BinarySearch(s, offset)
	if found {
		i++
	}
	return i
}

func (s offsetSet) contains(offset int64) bool { return s.boundsUpTo(offset)%2 == 1 }

// with returns the set with the offsets from first up to end added or removed. It reuses the memory of s.
func (s offsetSet) with(first, end int64, member bool) offsetSet {
	if first >= end {
		return s
	}
	i, j := s.boundsUpTo(first-1), s.boundsUpTo(end)
	var bounds []int64
	if (i%2 == 1) != member {
		bounds = append(bounds, first)
	}
	if (j%2 == 1) != member {
		bounds = append(bounds, end)
	}
	return slices.Replace(s, i, j, bounds...)
}

// count returns the number of members from first up to end.
func (s offsetSet) count(first, end int64) (n int64) {
	for r := range slices.Chunk(s, 2) {
		n += max(min(r[1], end)-max(r[0], first), 0)
	}
	return n
}

// bridged returns a copy in which the gaps of up to a length are filled.
func (s offsetSet) bridged(gap int64) (out offsetSet) {
	for r := range slices.Chunk(s, 2) {
		if n := len(out); n > 0 && r[0]-out[n-1] <= gap {
			out[n-1] = r[1]
		} else {
			out = append(out, r...)
		}
	}
	return out
}

func (s offsetSet) String() string {
	words := make([]string, len(s))
	for i, bound := range s {
		words[i] = strconv.FormatInt(bound, 10)
	}
	return strings.Join(words, " ")
}

// parseOffsetSet reads the words of String. It ignores a range that is malformed.
func parseOffsetSet(words []string) (s offsetSet) {
	for i := 0; i+1 < len(words); i += 2 {
		first, badFirst := strconv.ParseUint(words[i], 10, 63)
		end, badEnd := strconv.ParseUint(words[i+1], 10, 63)
		if badFirst == nil && badEnd == nil {
			s = s.with(int64(first), int64(end), true)
		}
	}
	return s
}
