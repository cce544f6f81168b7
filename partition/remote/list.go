package remote

import (
	"encoding/binary"
	"errors"
	"slices"
	"sort"

	"millrace/internal/base/sections"
)

// List is what a partition has in the object store. It is immutable, and nil if there is nothing.
type List struct {
	// Extents ascend, and each begins where the one before ends, or earlier. The first one holds the log start.
	Extents []Extent
	// Frozen keeps the replicas from deleting local segments, because the list is about to be cleared.
	Frozen bool
	// Bytes and MaxTimestamp are over all extents.
	Bytes, MaxTimestamp int64
}

// NewList returns the list of some extents, which it keeps.
func NewList(extents []Extent, frozen bool) *List {
	if len(extents) == 0 {
		return nil
	}
	l := &List{Extents: extents, Frozen: frozen, MaxTimestamp: -1}
	for i := range extents {
		l.Bytes, l.MaxTimestamp = l.Bytes+extents[i].Bytes, max(l.MaxTimestamp, extents[i].MaxTimestamp)
	}
	return l
}

// All returns the extents.
func (l *List) All() []Extent {
	if l == nil {
		return nil
	}
	return l.Extents
}

// End returns the offset after the last extent, or 0.
func (l *List) End() int64 {
	if l == nil {
		return 0
	}
	return l.Extents[len(l.Extents)-1].End
}

// From returns the extents that end after an offset.
func (l *List) From(offset int64) []Extent {
	all := l.All()
	return all[sort.Search(len(all), func(i int) bool { return all[i].End > offset }):]
}

// Has reports whether an upload is listed.
func (l *List) Has(u Upload) bool {
	for _, e := range l.From(u.Start) {
		if e.Upload == u || e.Start > u.Start {
			return e.Upload == u
		}
	}
	return false
}

// Trim returns the list without the extents below a log start.
func (l *List) Trim(logStart int64) *List {
	if kept := l.From(logStart); len(kept) < len(l.All()) {
		return NewList(kept, l.Frozen)
	}
	return l
}

// Below returns the list without the extents that end after an offset.
func (l *List) Below(offset int64) *List {
	return NewList(l.All()[:len(l.All())-len(l.From(offset))], l != nil && l.Frozen)
}

// With returns the list with an extent that continues it, or that replaces whole extents. Any other is ignored.
func (l *List) With(e Extent, logStart int64) *List {
	all, start := l.All(), max(e.Start, logStart)
	before, after := all[:len(all)-len(l.From(start))], l.From(e.End)
	begins := start == logStart || (len(before) > 0 && before[len(before)-1].End == start)
	replacesNone := len(after) > 0 && (after[0].Start <= start || len(before)+len(after) == len(all))
	if !begins || e.End <= logStart || replacesNone {
		return l
	}
	return NewList(slices.Concat(before, []Extent{e}, after), false)
}

// Encode appends a list that is not nil to b.
func (l *List) Encode(b []byte) []byte {
	frozen := byte(0)
	if l.Frozen {
		frozen = 1
	}
	b = binary.AppendUvarint(append(b, frozen), uint64(len(l.Extents)))
	for i := range l.Extents {
		b = l.Extents[i].encode(b)
	}
	return b
}

// DecodeList reads what Encode wrote.
func DecodeList(f *sections.Fields) *List {
	frozen := f.Byte() == 1
	extents := make([]Extent, f.Count(11))
	for i := range extents {
		if extents[i] = decodeExtent(f); i > 0 && (extents[i].Start > extents[i-1].End || extents[i].End <= extents[i-1].End) {
			f.Fail()
		}
	}
	return NewList(extents, frozen)
}

// ChangeKind says what a Change does.
type ChangeKind byte

// The kinds of changes.
const (
	// Add lists an extent.
	Add ChangeKind = iota + 1
	// Freeze and Unfreeze set List.Frozen.
	Freeze
	Unfreeze
	// Clear empties a frozen list, and raises the log start.
	Clear
	// Begin records Extent.Upload as pending, before its first object is written. It and the following kinds change the
	// Ledger.
	Begin
	// Abandon retires the pending upload, if there is one.
	Abandon
	// Drop removes the retired uploads up to Extent.Upload from the ledger.
	Drop
)

// Change is a change of a partition's list.
type Change struct {
	Kind     ChangeKind
	Extent   Extent
	LogStart int64
}

// Encode returns the change as an entry carries it.
func (c *Change) Encode() []byte {
	b := appendNumbers([]byte{byte(c.Kind)}, c.LogStart)
	switch c.Kind {
	case Add:
		b = c.Extent.encode(b)
	case Begin, Drop:
		b = c.Extent.Upload.encode(b)
	}
	return b
}

// DecodeChange is the inverse of Encode.
func DecodeChange(b []byte) (Change, error) {
	f := sections.Fields{Left: b}
	c := Change{Kind: ChangeKind(f.Byte()), LogStart: f.Signed()}
	switch c.Kind {
	case Add:
		c.Extent = decodeExtent(&f)
	case Begin, Drop:
		c.Extent.Upload = decodeUpload(&f)
	}
	if !f.Whole() || c.Kind < Add || c.Kind > Drop {
		return c, errors.New("malformed change of a remote list")
	}
	return c, nil
}
