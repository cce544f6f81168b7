// Package holes compares the offset ranges that the replicas of a partition lack, to find those that no repair can
// fill (decision 92). It does no I/O.
package holes

import (
	"encoding/binary"
	"errors"

	"millrace/internal/base/sections"
	"millrace/partition"
)

// Set is a sorted list of disjoint, nonempty offset ranges. Its methods do not modify it.
type Set []partition.OffsetRange

// Without returns the offsets of s that are not in other.
func (s Set) Without(other Set) Set {
	var out Set
	for _, r := range s {
		for len(other) > 0 && other[0].End <= r.Start {
			other = other[1:]
		}
		for _, removed := range other {
			if removed.Start >= r.End {
				break
			}
			if removed.Start > r.Start {
				out = append(out, partition.OffsetRange{Start: r.Start, End: removed.Start})
			}
			r.Start = removed.End
		}
		if r.Start < r.End {
			out = append(out, r)
		}
	}
	return out
}

// Intersect returns the offsets that are in both sets.
func (s Set) Intersect(other Set) Set { return s.Without(s.Without(other)) }

// Covers reports whether s has every offset of other.
func (s Set) Covers(other Set) bool { return len(other.Without(s)) == 0 }

// AppendTo encodes the set as a count, and the start and end of each range, in varints.
func (s Set) AppendTo(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(s)))
	for _, r := range s {
		b = binary.AppendVarint(binary.AppendVarint(b, r.Start), r.End)
	}
	return b
}

// Read decodes what AppendTo has encoded. It marks f as bad unless the ranges form a Set.
func Read(f *sections.Fields) Set {
	var s Set
	end := int64(0)
	for range f.Count(2) {
		r := partition.OffsetRange{Start: f.Signed(), End: f.Signed()}
		if r.Start < end || r.End <= r.Start {
			f.Bad = true
			return nil
		}
		s, end = append(s, r), r.End
	}
	return s
}

// Report is a replica's statement of what it lacks after it has salvaged its corrupt files.
type Report struct {
	Missing Set
	// Unread is set if a corrupt file could not be read to its end, so that it may still have some of those offsets.
	Unread bool
}

// AppendTo encodes the report as one byte for Unread, and the set.
func (r Report) AppendTo(b []byte) []byte {
	unread := byte(0)
	if r.Unread {
		unread = 1
	}
	return r.Missing.AppendTo(append(b, unread))
}

// DecodeReport decodes what Report.AppendTo has encoded.
func DecodeReport(b []byte) (Report, error) {
	f := sections.Fields{Left: b}
	r := Report{Unread: f.Byte() != 0, Missing: Read(&f)}
	if !f.Whole() {
		return Report{}, errors.New("malformed report of missing offsets")
	}
	return r, nil
}

// Verdict is what follows from the reports of a partition's replicas.
type Verdict struct {
	// Unrepairable are the offsets that every replica has reported as missing, now or earlier.
	Unrepairable Set
	// Discardable is set if the current reports prove that no file has any offset that the local replica lacks.
	Discardable bool
}

// Judge compares the local report with those of all other replicas, of which nil stands for one that gave none. Such a
// replica may have anything but the offsets of the previous verdict.
func Judge(own Report, others []*Report, previous Set) Verdict {
	missing, proven := own.Missing, !own.Unread
	for _, r := range others {
		if r == nil {
			r = &Report{Missing: previous, Unread: true}
		}
		missing = missing.Intersect(r.Missing)
		proven = proven && !r.Unread
	}
	return Verdict{Unrepairable: missing, Discardable: proven && missing.Covers(own.Missing)}
}
