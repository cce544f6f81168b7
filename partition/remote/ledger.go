package remote

import (
	"encoding/binary"
	"slices"

	"millrace/internal/base/sections"
)

// Ledger records the uploads of a partition that are not in its List, so that no object has to be judged by its absence
// from the list. It is immutable, replicated state. A nil ledger records nothing: it is nil until the first Abandon.
type Ledger struct {
	// Pending is the upload in progress, or nil. No other upload can be listed.
	Pending *Upload
	// Retired uploads will never be listed again. They stay here until their deletion is recorded in the bucket.
	Retired []Retired
}

// Retired is an upload that its partition no longer needs.
type Retired struct {
	Upload
	// Listed is true for an extent that expired or was replaced, and false for an upload that was abandoned.
	Listed bool
}

// Empty reports whether the ledger has no uploads.
func (g *Ledger) Empty() bool { return g == nil || (g.Pending == nil && len(g.Retired) == 0) }

// Retire returns the ledger with the extents that are in the first list but not in the second.
func (g *Ledger) Retire(before, after *List) *Ledger {
	if g == nil || before == after {
		return g
	}
	next := &Ledger{Pending: g.Pending, Retired: slices.Clip(g.Retired)}
	kept := make(map[Upload]bool, len(after.All()))
	for _, e := range after.All() {
		kept[e.Upload] = true
	}
	for _, e := range before.All() {
		if !kept[e.Upload] {
			next.Retired = append(next.Retired, Retired{Upload: e.Upload, Listed: true})
		}
	}
	return next
}

// WithPending returns the ledger with another pending upload, which may be nil. The previous one is abandoned.
func (g *Ledger) WithPending(u *Upload) *Ledger {
	next := &Ledger{Pending: u}
	if g == nil {
		return next
	}
	next.Retired = slices.Clip(g.Retired)
	if g.Pending != nil {
		next.Retired = append(next.Retired, Retired{Upload: *g.Pending})
	}
	return next
}

// Add ends the pending upload, and returns the list with its extent. An extent that does not fit the list is abandoned.
// One that is not pending is ignored, because its deletion may have been decided.
func (g *Ledger) Add(list *List, e Extent, logStart int64) (*Ledger, *List) {
	next := list.With(e, logStart)
	switch {
	case g == nil:
		return nil, next
	case g.Pending == nil || *g.Pending != e.Upload:
		return g, list
	case next == list:
		return g.WithPending(nil), list
	}
	return (&Ledger{Retired: g.Retired}).Retire(list, next), next
}

// DropThrough returns the ledger without a retired upload and those before it.
func (g *Ledger) DropThrough(u Upload) *Ledger {
	if g == nil {
		return nil
	}
	i := slices.IndexFunc(g.Retired, func(r Retired) bool { return r.Upload == u })
	return &Ledger{Pending: g.Pending, Retired: append([]Retired(nil), g.Retired[i+1:]...)}
}

// The states of an encoded ledger's uploads.
const (
	statePending = iota
	stateAbandoned
	stateUnlisted
)

// Encode appends a ledger that is not nil to b.
func (g *Ledger) Encode(b []byte) []byte {
	if g.Pending == nil {
		b = binary.AppendUvarint(b, uint64(len(g.Retired)))
	} else {
		b = binary.AppendUvarint(b, uint64(len(g.Retired))+1)
		b = g.Pending.encode(append(b, statePending))
	}
	for _, r := range g.Retired {
		state := byte(stateAbandoned)
		if r.Listed {
			state = stateUnlisted
		}
		b = r.encode(append(b, state))
	}
	return b
}

// DecodeLedger reads what Encode wrote.
func DecodeLedger(f *sections.Fields) *Ledger {
	g := new(Ledger)
	for range f.Count(4) {
		state := f.Byte()
		u := decodeUpload(f)
		switch state {
		case statePending:
			g.Pending = &u
		case stateAbandoned, stateUnlisted:
			g.Retired = append(g.Retired, Retired{Upload: u, Listed: state == stateUnlisted})
		default:
			f.Fail()
		}
	}
	return g
}

func (u Upload) encode(b []byte) []byte {
	return appendNumbers(b, u.Start, int64(u.Epoch), int64(u.Nonce))
}

func decodeUpload(f *sections.Fields) Upload {
	return Upload{Start: f.Signed(), Epoch: f.Int32(), Nonce: uint64(f.Signed())}
}
