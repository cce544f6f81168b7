package history

import (
	"fmt"
	"slices"
)

// Relation is how a history relates to another one.
type Relation uint8

// The relations of a history a to a history b.
const (
	// Unknown means that the recorded IDs prove none of the others. Only the records themselves can.
	Unknown Relation = iota
	// Same means equal ends and equal records.
	Same
	// Ancestor means that a is a proper prefix of b, and Descendant the reverse.
	Ancestor
	Descendant
	// Diverged means that they have different records at some offset, but not provably at offset 0.
	Diverged
	// Unrelated means that they differ from offset 0 on.
	Unrelated
)

func (r Relation) String() string {
	return [...]string{"unknown", "same", "ancestor", "descendant", "diverged", "unrelated"}[r]
}

// Comparison is the result of Compare.
type Comparison struct {
	Relation Relation
	// Common is the offset below which both are proved equal. If it is 0, nothing shows that they are related: an empty
	// log is an ancestor of every other.
	Common int64
	// Differs is the first offset that is proved different, if the histories conflict. They diverge at an offset in
	// [Common, Differs].
	Differs int64
}

// Agrees reports whether one history is proved to be a prefix of the other, or equal to it.
func (c Comparison) Agrees() bool {
	return c.Relation == Same || c.Relation == Ancestor || c.Relation == Descendant
}

// Conflicts reports whether the histories are proved to have different records at some offset. An unknown relation
// neither agrees nor conflicts.
func (c Comparison) Conflicts() bool { return c.Relation == Diverged || c.Relation == Unrelated }

func (c Comparison) String() string {
	switch {
	case c.Relation != Diverged:
		return c.Relation.String()
	case c.Common == c.Differs:
		return fmt.Sprintf("diverged at offset %d", c.Common)
	}
	return fmt.Sprintf("diverged between offsets %d and %d", c.Common, c.Differs)
}

// Compare relates a to b.
func Compare(a, b History) Comparison {
	end := min(a.End, b.End)
	bounds := boundaries(a, b, end)
	var c Comparison
	for i, start := range bounds[:len(bounds)-1] {
		ours, theirs := a.At(start), b.At(start)
		switch {
		case ours == NoID || theirs == NoID:
		case ours == theirs:
			c.Common = bounds[i+1]
		case start == 0:
			return Comparison{Relation: Unrelated}
		default:
			return Comparison{Relation: Diverged, Common: c.Common, Differs: start}
		}
	}
	switch {
	case c.Common < end:
		c.Relation = Unknown
	case a.End < b.End:
		c.Relation = Ancestor
	case a.End > b.End:
		c.Relation = Descendant
	default:
		c.Relation = Same
	}
	return c
}

// boundaries returns the offsets below end at which either history changes its ID, ascending, followed by end.
func boundaries(a, b History, end int64) []int64 {
	var bounds []int64
	for _, s := range slices.Concat(a.Until(end).Spans, b.Until(end).Spans) {
		bounds = append(bounds, s.Start)
	}
	slices.Sort(bounds)
	return append(slices.Compact(bounds), end)
}
