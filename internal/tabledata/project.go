package tabledata

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"
	"unicode/utf8"
)

// step is what a decoded value needs before it is stored. One invalid value would make readers refuse its entire file.
type step uint8

const (
	stepNone step = iota
	stepString
	stepDecimal
	stepToDouble
	stepStruct
	stepCollection
)

// projection converts a value of a SourceType to the type of its column.
type projection struct {
	step step
	// name is the source's field, and position its place among the columns of the enclosing struct.
	name     string
	position int
	// parts correspond to SourceType.Fields.
	parts []projection
	// width is the number of a struct's columns, or of all that are nested in a list or a map.
	width int
	// inPlace is set if a struct's columns are the source's fields, in order.
	inPlace bool
	// high and low are the halves of 10 to the power of a decimal's precision.
	high, low uint64
}

func (p *projection) apply(v *Value, a *Arena) (err error) {
	const maxExactDouble = 1 << 53
	switch p.step {
	case stepString:
		if !utf8.Valid(v.Bytes) {
			return errors.New("the string is not valid UTF-8")
		}
	case stepDecimal:
		if v.Bytes = shortestDecimal(v.Bytes); !p.holdsDecimal(v.Bytes) {
			return errors.New("the decimal has more digits than its precision")
		}
	case stepToDouble:
		if v.Int < -maxExactDouble || v.Int > maxExactDouble {
			return fmt.Errorf("%d is too large for a column of type double", v.Int)
		}
		*v = FloatValue(float64(v.Int))
	case stepStruct:
		fields := v.Items
		if !p.inPlace {
			if v.Items, err = a.Values(p.width); err != nil {
				return err
			}
		}
		return p.applyFields(v.Items, fields, a)
	case stepCollection:
		return p.applyItems(v, a)
	}
	return nil
}

func (p *projection) applyFields(columns, fields []Value, a *Arena) error {
	for i := range fields {
		part, v := &p.parts[i], &fields[i]
		if !v.Valid {
			continue
		}
		if part.step != stepNone {
			if err := part.apply(v, a); err != nil {
				return InField(part.name, err)
			}
		}
		columns[part.position] = *v
	}
	return nil
}

func (p *projection) applyItems(v *Value, a *Arena) error {
	// A data file has an entry in each nested column for each item, even for a null one.
	const entryBytes = 16
	if err := a.Charge(min(len(v.Items)/len(p.parts)*p.width, MaxRowMemory) * entryBytes); err != nil {
		return err
	}
	for first := range p.parts {
		part := &p.parts[first]
		for i := first; part.step != stepNone && i < len(v.Items); i += len(p.parts) {
			if !v.Items[i].Valid {
				continue
			}
			if err := part.apply(&v.Items[i], a); err != nil {
				return err
			}
		}
	}
	if isMap := len(p.parts) == 2; isMap && mayRepeatKeys(v.Items) {
		v.Items = uniqueKeys(v.Items)
	}
	return nil
}

// mayRepeatKeys spares small maps the allocations of uniqueKeys.
func mayRepeatKeys(items []Value) bool {
	if len(items) > 64 {
		return true
	}
	for i := 0; i < len(items); i += 2 {
		for j := 0; j < i; j += 2 {
			if items[i].Int == items[j].Int && bytes.Equal(items[i].Bytes, items[j].Bytes) {
				return true
			}
		}
	}
	return false
}

// uniqueKeys keeps the last value of each key, as the deserializers of all three formats do.
func uniqueKeys(items []Value) []Value {
	type key struct {
		number int64
		text   string
	}
	seen, out := make(map[key]int, len(items)/2), items[:0]
	for i := 0; i < len(items); i += 2 {
		k := key{items[i].Int, string(items[i].Bytes)}
		if at, ok := seen[k]; ok {
			out[at+1] = items[i+1]
			continue
		}
		seen[k] = len(out)
		out = append(out, items[i], items[i+1])
	}
	return out
}

func decimalProjection(precision int) projection {
	p := projection{step: stepDecimal, low: 1}
	for range precision {
		carry, low := bits.Mul64(p.low, 10)
		p.high, p.low = p.high*10+carry, low
	}
	return p
}

// shortestDecimal removes sign extension. The result has at least one byte.
func shortestDecimal(b []byte) []byte {
	if len(b) == 0 {
		return []byte{0}
	}
	for len(b) > 1 && b[0] == byte(int8(b[1])>>7) {
		b = b[1:]
	}
	return b
}

func (p *projection) holdsDecimal(b []byte) bool {
	if len(b) > 16 {
		return false
	}
	sign := byte(int8(b[0]) >> 7)
	var high, low uint64
	for _, c := range b {
		high, low = high<<8|low>>56, low<<8|uint64(c^sign)
	}
	low, carry := bits.Add64(low, uint64(sign&1), 0)
	high += carry
	return high < p.high || high == p.high && low < p.low
}
