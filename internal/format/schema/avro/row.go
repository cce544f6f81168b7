package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// maxFixedColumn is the size above which a fixed is a binary column: readers allocate the size for null rows too.
const maxFixedColumn = 256

// rowReader is the position in a payload that is decoded for a table.
type rowReader struct {
	measurer
	arena *tabledata.Arena
}

// column is a type in a table, and the function that reads one value of it into a null.
type column struct {
	typ  tabledata.SourceType
	read func(r *rowReader, v *tabledata.Value) error
}

// RowMessage implements tabledata.Source.
func (s *parsed) RowMessage(payload []byte, _ bool) (string, []byte, error) { return "", payload, nil }

// RowDecoder implements tabledata.Source.
func (s *parsed) RowDecoder(string) (tabledata.Decoder, error) { return s.decoder(false) }

// ConnectDecoder implements tabledata.ConnectSource.
func (s *parsed) ConnectDecoder() (tabledata.Decoder, error) { return s.decoder(true) }

func (s *parsed) decoder(connect bool) (tabledata.Decoder, error) {
	b := columnBuilder{connect: connect, enclosing: map[*node]bool{}, symbols: map[*node][][]byte{}}
	root, err := b.build(s.root, 0)
	if err != nil {
		return tabledata.Decoder{}, err
	}
	var r rowReader
	var v tabledata.Value
	return tabledata.Decoder{Type: root.typ, Decode: func(data []byte, a *tabledata.Arena) (tabledata.Value, error) {
		r.rest, r.arena = data, a
		err := root.read(&r, &v)
		if err == nil {
			err = r.end()
		}
		result := v
		r, v = rowReader{}, tabledata.Value{} // an idle decoder must not retain the record
		return result, err
	}}, nil
}

type columnBuilder struct {
	// connect has the types describe themselves as tabledata.ConnectSource requires.
	connect   bool
	budget    tabledata.TypeBudget
	enclosing map[*node]bool
	symbols   map[*node][][]byte
}

func (b *columnBuilder) build(n *node, depth int) (column, error) {
	if n.kind == kindUnion {
		return b.union(n, depth)
	}
	var logical tabledata.LogicalType
	if b.connect {
		n, logical = connectType(n)
	}
	c, err := b.single(n, depth)
	if b.connect {
		c.typ.Logical, c.typ.Encoding = logical, encodingOf(n)
	}
	c.typ.Name, c.typ.Label = n.fullName, shortLabel(n)
	for _, alias := range n.aliases {
		c.typ.Aliases = append(c.typ.Aliases, alias.simple)
	}
	return c, err
}

func (b *columnBuilder) single(n *node, depth int) (column, error) {
	if err := b.budget.Add(depth); err != nil {
		return column{}, err
	}
	switch n.kind {
	case kindRecord:
		if b.enclosing[n] {
			return jsonColumn(n), nil
		}
		return b.record(n, depth)
	case kindArray, kindMap:
		return b.collection(n, depth)
	case kindEnum:
		return b.enum(n), nil
	case kindInt, kindLong:
		return integerColumn(n), nil
	case kindBytes, kindString, kindFixed:
		return bytesColumn(n), nil
	case kindBoolean:
		return column{tabledata.SourceType{Kind: iceberg.Boolean}, (*rowReader).boolean}, nil
	case kindFloat:
		return column{tabledata.SourceType{Kind: iceberg.Float}, (*rowReader).float}, nil
	case kindDouble:
		return column{tabledata.SourceType{Kind: iceberg.Double}, (*rowReader).double}, nil
	}
	return column{read: func(*rowReader, *tabledata.Value) error { return nil }}, nil
}

func (b *columnBuilder) record(n *node, depth int) (column, error) {
	b.enclosing[n] = true
	defer delete(b.enclosing, n)
	typ := tabledata.SourceType{Kind: iceberg.Struct}
	var fields []column
	for _, f := range n.fields {
		c, err := b.build(f.typ, depth+1)
		if err != nil {
			return column{}, err
		}
		fields = append(fields, c)
		typ.Fields = append(typ.Fields, b.sourceField(f, c.typ))
	}
	return column{typ, func(r *rowReader, v *tabledata.Value) (err error) {
		v.Valid = true
		if v.Items, err = r.arena.Values(len(fields)); err != nil {
			return err
		}
		for i := range fields {
			clean := r.arena.Clean()
			if err := fields[i].read(r, &v.Items[i]); err != nil {
				return tabledata.InField(n.fields[i].name, err)
			}
			r.arena.Locate(clean, n.fields[i].name)
		}
		return nil
	}}, nil
}

// union is its only branch other than null, or else a struct with a field for each.
func (b *columnBuilder) union(n *node, depth int) (_ column, err error) {
	uses, width := map[string]int{}, 0
	for _, branch := range n.branches {
		if branch.kind != kindNull {
			uses[shortLabel(branch)]++
			width++
		}
	}
	if width != 1 {
		if err := b.budget.Add(depth); err != nil {
			return column{}, err
		}
		depth++
	}
	var typ tabledata.SourceType
	branches, positions := make([]column, len(n.branches)), make([]int, len(n.branches))
	for i, branch := range n.branches {
		if branch.kind == kindNull {
			continue
		}
		if branches[i], err = b.build(branch, depth); err != nil {
			return column{}, err
		}
		name := shortLabel(branch)
		if uses[name] > 1 {
			name = branch.label()
		}
		positions[i] = len(typ.Fields)
		typ.Kind, typ.Fields = iceberg.Struct, append(typ.Fields, tabledata.SourceField{Name: name, Type: branches[i].typ})
	}
	typ.Union = width > 1
	if width == 1 {
		typ = typ.Fields[0].Type
	}
	if b.connect {
		typ.Encoding += encodingOf(n)
	}
	return column{typ, func(r *rowReader, v *tabledata.Value) error {
		i, err := r.index(n, len(branches))
		if err != nil || branches[i].read == nil {
			return err
		}
		if width == 1 {
			return branches[i].read(r, v)
		}
		items, err := r.arena.Values(width)
		if err != nil {
			return err
		}
		err = branches[i].read(r, &items[positions[i]])
		if items[positions[i]].Valid { // otherwise it was rejected
			v.Valid, v.Items = true, items
		}
		return err
	}}, nil
}

func shortLabel(n *node) string {
	if n.kind.named() {
		return n.name.simple
	}
	return string(n.kind)
}

func (b *columnBuilder) collection(n *node, depth int) (column, error) {
	element, err := b.build(n.element, depth+1)
	if err != nil {
		return column{}, err
	}
	typ, parts := tabledata.ListOf(element.typ), []column{element}
	if n.kind == kindMap {
		key, err := b.build(&node{kind: kindString}, depth+1)
		if err != nil {
			return column{}, err
		}
		typ, parts = tabledata.MapOf(key.typ, element.typ), []column{key, element}
	}
	return column{typ, func(r *rowReader, v *tabledata.Value) error {
		v.Valid = true
		return r.eachItem(func() error {
			for i := range parts {
				item, err := r.arena.Append(v)
				if err != nil {
					return err
				}
				if err := parts[i].read(r, item); err != nil {
					return err
				}
			}
			return nil
		})
	}}, nil
}

func (b *columnBuilder) enum(n *node) column {
	symbols := b.symbols[n]
	if symbols == nil {
		for _, s := range n.symbols {
			symbols = append(symbols, []byte(s))
		}
		b.symbols[n] = symbols
	}
	return column{tabledata.SourceType{Kind: iceberg.String}, func(r *rowReader, v *tabledata.Value) error {
		i, err := r.index(n, len(symbols))
		if err != nil {
			return err
		}
		*v = tabledata.BytesValue(symbols[i])
		return r.arena.Charge(len(v.Bytes))
	}}
}

func integerColumn(n *node) column {
	kind, narrow, unit := iceberg.Long, n.kind == kindInt, n.logical.unit
	switch layout := n.logical.layout; {
	case layout == time.DateOnly:
		kind = iceberg.Date
	case layout == timeLayout:
		kind = iceberg.Long // microseconds: Spark cannot read a table that has a column of type time
	case layout == localLayout:
		kind = iceberg.Timestamp
	case layout == time.RFC3339Nano:
		kind = iceberg.TimestampTZ
	case narrow:
		kind = iceberg.Int
	}
	typ := tabledata.SourceType{Kind: kind}
	if n.logical.layout == timeLayout {
		typ.Meaning = "time"
	} else if n.logical.layout == "" {
		typ.Meaning = connectTimeName(n)
	}
	return column{typ, func(r *rowReader, v *tabledata.Value) error {
		i, err := r.long()
		switch {
		case err != nil:
			return err
		case narrow && i != int64(int32(i)):
			return fmt.Errorf("%d is out of range for an int", i)
		case unit == time.Millisecond:
			if i > math.MaxInt64/1000 || i < math.MinInt64/1000 {
				r.arena.Reject(v, fmt.Errorf("%d milliseconds are out of range for a timestamp", i))
				return nil
			}
			i *= 1000
		case unit == time.Nanosecond:
			r.arena.Inexact = r.arena.Inexact || i%1000 != 0
			i = time.Unix(0, i).UnixMicro()
		}
		v.Valid, v.Int = true, i
		return nil
	}}
}

// connectTimeName returns the name by which Debezium states the unit of an integer, such as io.debezium.time.MicroTimestamp.
func connectTimeName(n *node) string {
	if n.props == nil {
		return ""
	}
	name, _ := n.props.getString("connect.name")
	if !strings.HasPrefix(name, "io.debezium.time.") {
		return ""
	}
	return name
}

func bytesColumn(n *node) column {
	typ := tabledata.SourceType{Kind: iceberg.Binary}
	asText := n.logical.precision > tabledata.MaxPrecision
	switch l := n.logical; {
	case n.kind == kindString, asText:
		typ.Kind = iceberg.String
	case l.precision > 0:
		typ.Kind, typ.Precision, typ.Scale = iceberg.Decimal, l.precision, l.scale
	case l.name == "uuid":
		typ.Kind = iceberg.UUID
	case n.size > 0 && n.size <= maxFixedColumn:
		typ.Kind, typ.Length = iceberg.Fixed, n.size
	}
	return column{typ, func(r *rowReader, v *tabledata.Value) (err error) {
		v.Valid = true
		if v.Bytes, err = r.content(n); err != nil || !asText {
			return err
		}
		if len(v.Bytes) > maxDecimalBytes {
			r.arena.Reject(v, errors.New("the decimal has more digits than its precision"))
			return nil
		}
		v.Bytes = appendDecimal(nil, v.Bytes, n.logical.scale)
		return r.arena.Charge(len(v.Bytes))
	}}
}

// content reads a fixed, or else bytes that follow their length.
func (r *rowReader) content(n *node) ([]byte, error) {
	if n.kind == kindFixed {
		return r.take(int64(n.size))
	}
	length, err := r.long()
	if err != nil {
		return nil, err
	}
	return r.take(length)
}

func (r *rowReader) take(length int64) ([]byte, error) {
	data := r.rest
	if err := r.skip(length); err != nil {
		return nil, err
	}
	return data[:length:length], nil
}

func (r *rowReader) boolean(v *tabledata.Value) error {
	b, err := r.take(1)
	if err != nil {
		return err
	} else if b[0] > 1 {
		return fmt.Errorf("%d is not a boolean", b[0])
	}
	*v = tabledata.IntValue(int64(b[0]))
	return nil
}

func (r *rowReader) float(v *tabledata.Value) error {
	b, err := r.take(4)
	if err == nil {
		*v = tabledata.FloatValue(float64(math.Float32frombits(binary.LittleEndian.Uint32(b))))
	}
	return err
}

func (r *rowReader) double(v *tabledata.Value) error {
	b, err := r.take(8)
	if err == nil {
		v.Valid, v.Int = true, int64(binary.LittleEndian.Uint64(b))
	}
	return err
}
