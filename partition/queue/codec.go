package queue

import (
	"encoding/binary"
	"errors"
	"math"

	"millrace/internal/base/sections"
)

// The byte that has the state of a range or span.
const (
	stateMask       = 7
	causeShift      = 3
	causeMask       = 7
	flagTimer       = 64
	flagUndelivered = 128
)

// The shortest encodings, which limit what a count may claim.
const (
	leastQueue  = 6
	leastRange  = 3
	leastAction = 7
	leastSpan   = 3
)

// maxPagedBytes is more than the pages of any queue that a leader admits.
const maxPagedBytes = 64 << 20

var (
	errCorruptQueue   = errors.New("queue state is corrupt, or was written by a newer release")
	errCorruptActions = errors.New("queue actions are corrupt, or were written by a newer release")
)

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func (e Epoch) append(b []byte) []byte {
	return binary.AppendVarint(binary.AppendVarint(b, int64(e.LeaderEpoch)), e.Offset)
}

func takeEpoch(f *sections.Fields) Epoch { return Epoch{LeaderEpoch: f.Int32(), Offset: f.Signed()} }

// Encode appends the queue to b.
func (q *Queue) Encode(b []byte) []byte {
	b = binary.AppendUvarint(q.Epoch.append(appendString(b, q.Group)), uint64(q.Start))
	var owners []string
	positions := map[string]uint64{}
	for r := range q.InFlight {
		if _, known := positions[r.Owner]; !known && r.State == Locked {
			positions[r.Owner], owners = uint64(len(owners)), append(owners, r.Owner)
		}
	}
	b = binary.AppendUvarint(b, uint64(len(owners)))
	for _, owner := range owners {
		b = appendString(b, owner)
	}
	b = binary.AppendUvarint(b, uint64(q.Len()))
	for r := range q.Scan(0) {
		b = appendRange(b, &r)
		if r.State == Locked {
			b = binary.AppendUvarint(b, positions[r.Owner])
		}
	}
	return b
}

// appendRange appends a range without its owner.
func appendRange(b []byte, r *Range) []byte {
	b = binary.AppendUvarint(b, uint64(r.End-r.First))
	b = appendState(b, byte(r.State)|byte(r.Cause)<<causeShift, r.Millis, r.Until)
	return binary.AppendUvarint(b, uint64(r.Count))
}

// Decode reads what Queue.Encode wrote, which must be all of b. The result does not refer to b.
func Decode(b []byte) (*Queue, error) {
	f := sections.Fields{Left: b}
	q := takeQueue(&f)
	if f.Whole() {
		return q, nil
	}
	return nil, errCorruptQueue
}

func takeQueue(f *sections.Fields) *Queue {
	q := &Queue{Group: string(f.Sized()), Epoch: takeEpoch(f), Start: int64(f.Unsigned())}
	q.Next = q.Start
	if q.Start < 0 {
		f.Fail()
	}
	owners := make([]string, f.Count(1))
	for i := range owners {
		owners[i] = string(f.Sized())
	}
	var e editor
	for i, n := 0, f.Count(leastRange); i < n && !f.Bad; i++ {
		r := takeRange(f, q.Next, owners)
		beginsFinished := i == 0 && r.State.Finished()
		repeatsPrevious := i > 0 && alike(&e.out[len(e.out)-1], &r)
		if beginsFinished || repeatsPrevious {
			f.Fail()
		}
		e.out, q.Next = append(e.out, r), r.End
		// Pages repeat the owner in each range, so long owners could multiply the size of the input.
		if n > MaxRanges && e.paged.bytes < maxPagedBytes {
			e.packLong()
		}
	}
	q.pages, q.paged, q.Ranges = e.pages, e.paged, e.out
	return q
}

func takeRange(f *sections.Fields, first int64, owners []string) Range {
	offsets := f.Unsigned()
	state, millis, until := takeState(f)
	count := f.Unsigned()
	r := Range{First: first, End: first + int64(offsets), State: State(state & stateMask), Cause: Cause(state >> causeShift), Count: int16(count)}
	valid := offsets > 0 && offsets <= uint64(math.MaxInt64-first) && count <= math.MaxInt16 && r.State <= Archived && r.Cause <= Aborted
	if r.State != Locked {
		valid = valid && r == r.resolved(r.State, r.Cause)
	} else if owner := f.Unsigned(); owner < uint64(len(owners)) && r.Cause == NoCause {
		r.Owner = owners[owner]
	} else {
		valid = false
	}
	r = r.withTimer(Span{Millis: millis, Until: until})
	if !valid || r.Until != until {
		f.Fail()
	}
	return r
}

// Encode appends the set to b.
func (s *Set) Encode(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(s.Len()))
	for _, q := range s.list() {
		b = q.Encode(b)
	}
	return b
}

// DecodeSet reads what Set.Encode wrote, which must be all of b. The result does not refer to b.
func DecodeSet(b []byte) (*Set, error) {
	f := sections.Fields{Left: b}
	queues := make([]*Queue, f.Count(leastQueue))
	for i := 0; i < len(queues) && !f.Bad; i++ {
		if queues[i] = takeQueue(&f); i > 0 && queues[i].Group <= queues[i-1].Group {
			f.Fail()
		}
	}
	if !f.Whole() {
		return nil, errCorruptQueue
	}
	return setOf(queues), nil
}

// Valid reports whether the action's kind, states and causes exist, so that it can be encoded.
func (a *Action) Valid() bool {
	for _, s := range a.Spans {
		if s.State > Archived || s.Cause > Aborted {
			return false
		}
	}
	return a.Kind <= Renew
}

// EncodeActions appends valid actions to b.
func EncodeActions(b []byte, actions []Action) []byte {
	b = binary.AppendUvarint(b, uint64(len(actions)))
	for i := range actions {
		a := &actions[i]
		b = binary.AppendVarint(a.Epoch.append(appendString(append(b, byte(a.Kind)), a.Group)), a.Start)
		b = binary.AppendUvarint(appendString(b, a.Owner), uint64(len(a.Spans)))
		end := int64(0)
		for _, s := range a.Spans {
			state := byte(s.State) | byte(s.Cause)<<causeShift
			if s.Undelivered {
				state |= flagUndelivered
			}
			b = binary.AppendVarint(binary.AppendVarint(b, s.First-end), s.End-s.First)
			b = appendState(b, state, s.Millis, s.Until)
			end = s.End
		}
	}
	return b
}

// DecodeActions reads what EncodeActions wrote, which must be all of b. The result does not refer to b.
func DecodeActions(b []byte) ([]Action, error) {
	f := sections.Fields{Left: b}
	actions := make([]Action, f.Count(leastAction))
	for i := 0; i < len(actions) && !f.Bad; i++ {
		a := &actions[i]
		*a = Action{Kind: Kind(f.Byte()), Group: string(f.Sized()), Epoch: takeEpoch(&f), Start: f.Signed(), Owner: string(f.Sized())}
		if n := f.Count(leastSpan); n > 0 {
			a.Spans = make([]Span, n)
		}
		end := int64(0)
		for j := range a.Spans {
			first := end + f.Signed()
			end = first + f.Signed()
			state, millis, until := takeState(&f)
			a.Spans[j] = Span{
				First: first, End: end, State: State(state & stateMask), Cause: Cause(state >> causeShift & causeMask),
				Undelivered: state&flagUndelivered != 0, Millis: millis, Until: until,
			}
		}
		if !a.Valid() {
			f.Fail()
		}
	}
	if !f.Whole() {
		return nil, errCorruptActions
	}
	return actions, nil
}
