package tabledata

import (
	"errors"
	"math"
)

// A few bytes can stand for millions of values, so the memory of a row is proportional to its record, up to MaxRowMemory.
const (
	// MaxRowMemory limits the decoded form of one record, without the bytes that it shares with the record.
	MaxRowMemory     = 32 << 20
	baseRowMemory    = 512 << 10
	rowMemoryPerByte = 8 << 10

	valueBytes  = 64 // the size of a Value
	chunkValues = 1024
	chunkBytes  = 4096
)

var errExpansion = errors.New("the value is too large for a row when it is decoded")

// Arena allocates the values of one row, and reuses their memory for the next.
type Arena struct {
	// Undeclared is set by a Decoder that skips data which the schema does not declare.
	Undeclared bool
	// Inexact is set if the columns cannot give a value back exactly, as after rounding.
	Inexact bool

	change change
	// insert comes from the record's headers, so Reset keeps it.
	insert insertKind
	// rejected is the reason for the first of the rejections.
	rejected   error
	rejections int

	values []Value
	bytes  []byte
	budget int
}

// Reset invalidates all values, and sets the budget for a record of the given size.
func (a *Arena) Reset(recordBytes int) {
	clear(a.values)
	a.values, a.bytes = a.values[:0], a.bytes[:0]
	a.Undeclared, a.Inexact, a.rejected, a.rejections = false, false, nil, 0
	a.change.reset()
	a.budget = int(min(baseRowMemory+rowMemoryPerByte*int64(recordBytes), MaxRowMemory))
}

// Reject makes a value null because its column cannot hold it. The rest of the row is unaffected.
func (a *Arena) Reject(v *Value, reason error) {
	*v = Value{}
	if a.rejections == 0 {
		a.rejected = reason
	}
	a.rejections++
}

// Clean reports whether no value has been rejected.
func (a *Arena) Clean() bool { return a.rejections == 0 }

// Locate adds a field to the path of the first rejection, if that happened within it. wasClean is Clean from before the field.
func (a *Arena) Locate(wasClean bool, field string) {
	if wasClean && a.rejections > 0 {
		a.rejected = InField(field, a.rejected)
	}
}

// lossy reports whether the row needs the bytes besides its columns.
func (a *Arena) lossy() bool { return a.Undeclared || a.Inexact || a.rejections > 0 }

// Charge counts memory that is allocated elsewhere.
func (a *Arena) Charge(bytes int) error {
	if bytes > a.budget {
		return errExpansion
	}
	a.budget -= bytes
	return nil
}

// Remaining returns the bytes that can still be charged.
func (a *Arena) Remaining() int { return a.budget }

// Values returns n nulls.
func (a *Arena) Values(n int) ([]Value, error) {
	if err := a.Charge(n * valueBytes); err != nil {
		return nil, err
	}
	if n > chunkValues/2 && n > cap(a.values)-len(a.values) {
		return make([]Value, n), nil
	}
	return carve(&a.values, n, chunkValues), nil
}

// Append adds a null to the items of a list or a map, and returns it. The pointer is valid until the next Append to v.
func (a *Arena) Append(v *Value) (*Value, error) {
	n := len(v.Items)
	if n == cap(v.Items) {
		grown, err := a.Values(max(4, 2*n))
		if err != nil {
			return nil, err
		}
		copy(grown, v.Items)
		v.Items = grown
	}
	v.Items = v.Items[:n+1]
	return &v.Items[n], nil
}

// Copy returns a value with a copy of a few bytes, such as those of a decimal.
func (a *Arena) Copy(b []byte) Value {
	out := carve(&a.bytes, len(b), chunkBytes)
	copy(out, b)
	return BytesValue(out)
}

func carve[T any](chunk *[]T, n, chunkSize int) []T {
	if n > cap(*chunk)-len(*chunk) {
		*chunk = make([]T, 0, max(n, chunkSize))
	}
	start := len(*chunk)
	*chunk = (*chunk)[:start+n]
	return (*chunk)[start : start+n : start+n]
}

// IntValue returns a value that is stored in Int.
func IntValue(i int64) Value { return Value{Valid: true, Int: i} }

// FloatValue returns a Float or a Double.
func FloatValue(f float64) Value { return IntValue(int64(math.Float64bits(f))) }

// BytesValue returns a value that is stored in Bytes. It is not null, even for nil.
func BytesValue(b []byte) Value { return Value{Valid: true, Bytes: b} }
