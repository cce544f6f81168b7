package queue

import (
	"encoding/binary"
	"math"

	"millrace/internal/base/sections"
)

// withTimer returns the range with the timer of a span, or with none if its state cannot have one.
func (r Range) withTimer(s Span) Range {
	r.Millis, r.Until = 0, 0
	if s.Until > 0 && (r.State == Available || r.State == Locked) {
		r.Millis, r.Until = s.Millis, s.Until
	}
	return r
}

// appendState appends the state byte of a range or span, and its timer if it has one.
func appendState(b []byte, state byte, millis uint32, until int64) []byte {
	if until <= 0 {
		return append(b, state)
	}
	b = binary.AppendUvarint(append(b, state|flagTimer), uint64(millis))
	return binary.AppendUvarint(b, uint64(until))
}

// takeState reads what appendState wrote.
func takeState(f *sections.Fields) (state byte, millis uint32, until int64) {
	state = f.Byte()
	if state&flagTimer == 0 {
		return state, 0, 0
	}
	length := f.Unsigned()
	until = int64(f.Unsigned())
	if length > math.MaxUint32 || until <= 0 {
		f.Fail()
	}
	return state &^ flagTimer, uint32(length), until
}
