package tabledata

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"
	"unicode/utf8"

	"millrace/internal/table/iceberg"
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
	// stepNoColumn rejects the value.
	stepNoColumn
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
	// wraps is set if the value is the only field of the struct: a key, a value without fields, or a branch without its union.
	wraps bool
	// diverted are the branches of a union that have columns beside the union's own.
	diverted []diversion
	// high and low are the halves of 10 to the power of a decimal's precision.
	high, low uint64
}

// diversion places one branch of a union.
type diversion struct {
	branch int
	projection
}

var (
	errNotUTF8   = errors.New("the string is not valid UTF-8")
	errNoColumn  = fmt.Errorf("it has no column, because the table has reached the limit of %d", MaxColumns)
	errPrecision = errors.New("the decimal has more digits than its precision")
)

// applyRoot sets the top-level columns of a key or value.
func (p *projection) applyRoot(row Row, v Value, a *Arena) error {
	if !v.Valid {
		return nil
	}
	if p.wraps {
		return p.applyWrapped(row, v, a)
	}
	for i := range p.diverted {
		d := &p.diverted[i]
		if branch := v.Items[d.branch]; branch.Valid {
			return d.applyRoot(row, branch, a)
		}
	}
	return p.applyFields(row, v.Items, a)
}

// columnIDs returns those of a struct's fields that have a column, in the order of the fields.
func (p *projection) columnIDs(columns []iceberg.Field) (ids []int) {
	for i := range p.parts {
		if part := &p.parts[i]; part.step != stepNoColumn {
			ids = append(ids, columns[part.position].ID)
		}
	}
	return ids
}

// clearRoot undoes applyRoot.
func (p *projection) clearRoot(row Row) {
	for i := range p.diverted {
		p.diverted[i].clearRoot(row)
	}
	for i := range p.parts {
		part := &p.parts[i]
		if part.step != stepNoColumn && part.position >= 0 {
			row[part.position] = Value{}
		}
		for _, d := range part.diverted {
			row[d.position] = Value{}
		}
	}
}

// apply fails only if the row is too large.
func (p *projection) apply(v *Value, a *Arena) (err error) {
	const maxExactDouble = 1 << 53
	switch p.step {
	case stepString:
		if !utf8.Valid(v.Bytes) {
			a.Reject(v, errNotUTF8)
		}
	case stepDecimal:
		v.Bytes = shortestDecimal(v.Bytes)
		if !p.holdsDecimal(v.Bytes) {
			a.Reject(v, errPrecision)
		}
	case stepToDouble:
		if v.Int < -maxExactDouble || v.Int > maxExactDouble {
			a.Reject(v, fmt.Errorf("%d is too large for a column of type double", v.Int))
			return nil
		}
		*v = FloatValue(float64(v.Int))
	case stepStruct:
		return p.applyStruct(v, a)
	case stepCollection:
		return p.applyItems(v, a)
	case stepNoColumn:
		a.Reject(v, errNoColumn)
	}
	return nil
}

func (p *projection) applyStruct(v *Value, a *Arena) error {
	if p.inPlace && !p.wraps {
		return p.applyFields(v.Items, v.Items, a)
	}
	columns, err := a.Values(p.width)
	if err != nil {
		return err
	}
	source := *v
	*v = Value{Valid: true, Items: columns}
	if p.wraps {
		return p.applyWrapped(columns, source, a)
	}
	return p.applyFields(columns, source.Items, a)
}

func (p *projection) applyWrapped(columns []Value, v Value, a *Arena) error {
	fields, err := a.Values(1)
	if err != nil {
		return err
	}
	fields[0] = v
	return p.applyFields(columns, fields, a)
}

func (p *projection) applyFields(columns, fields []Value, a *Arena) error {
	for i := range fields {
		part, v := &p.parts[i], &fields[i]
		if !v.Valid {
			continue
		}
		if len(part.diverted) > 0 {
			part, v = part.follow(v)
		}
		if part.step != stepNone {
			clean := a.Clean()
			if err := part.apply(v, a); err != nil {
				return InField(part.name, err)
			}
			a.Locate(clean, part.name)
		}
		if part.step != stepNoColumn {
			columns[part.position] = *v
		}
	}
	return nil
}

// follow returns a union's branch if that has a column of its own, and otherwise the union.
func (p *projection) follow(union *Value) (*projection, *Value) {
	for i := range p.diverted {
		d := &p.diverted[i]
		if branch := &union.Items[d.branch]; branch.Valid {
			return &d.projection, branch
		}
	}
	return p, union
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
	if isMap := len(p.parts) == 2; isMap {
		checkKeys(v, a)
	}
	return nil
}

// checkKeys makes a map null if one of its keys was rejected, and removes repeated keys.
func checkKeys(v *Value, a *Arena) {
	for i := 0; i < len(v.Items) && !a.Clean(); i += 2 {
		if !v.Items[i].Valid {
			*v = Value{}
			return
		}
	}
	if mayRepeatKeys(v.Items) {
		unique := uniqueKeys(v.Items)
		a.Inexact = a.Inexact || len(unique) < len(v.Items)
		v.Items = unique
	}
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
	return high < p.high || (high == p.high && low < p.low)
}
