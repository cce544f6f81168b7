package parquetfile

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"github.com/parquet-go/parquet-go"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// maxRepeatedBytes keeps the size of a batch close to that of its pages, since a repeated string is counted only once.
const maxRepeatedBytes = 64

var errRowTooLarge = fmt.Errorf("a row has more than %d values", maxRowValues)

// batch splits rows into the values of their columns, with repetition and definition levels.
type batch struct {
	fields  []field
	columns []*column
	// data holds the bytes that the values refer to.
	data         []byte
	rows, values int
	// valueLimit is the count of values at which the current row is too large.
	valueLimit int
}

type field struct {
	name     string
	kind     iceberg.Kind
	required bool
	// repetition is the level of a list's or map's entries after the first.
	repetition int
	children   []field
	// columns are the primitive fields at or below this one.
	columns []*column
}

type column struct {
	index    int
	physical parquet.Kind
	// width is the size in bytes of a fixed-size value.
	width  int
	values []parquet.Value
	// stats is nil inside lists and maps, whose metrics no reader uses.
	stats *stats
	// null is the last null, which is cheaper to copy than to build.
	null       parquet.Value
	nullLevels [2]int
	// dictionary is nil if all pages are plain.
	dictionary     parquet.Dictionary
	dictionaryFull bool
}

func (b *batch) addFields(fields []iceberg.Field, repetition int) []field {
	out := make([]field, len(fields))
	for i, source := range fields {
		f := field{name: source.Name, kind: source.Type.Kind, required: source.Required, repetition: repetition}
		first := len(b.columns)
		if nested(f.kind) {
			if f.kind != iceberg.Struct {
				f.repetition++
			}
			f.children = b.addFields(source.Type.Fields, f.repetition)
		} else {
			t := primitiveNode(source.Type).Type()
			c := &column{index: first, physical: t.Kind(), width: t.Length(), null: parquet.Value{}.Level(0, 0, first)}
			if c.physical != parquet.FixedLenByteArray {
				c.width /= 8 // parquet-go gives the length of numbers in bits
			}
			if repetition == 0 {
				c.stats = &stats{fieldID: source.ID, kind: f.kind, physical: c.physical}
			}
			b.columns = append(b.columns, c)
		}
		f.columns = b.columns[first:]
		out[i] = f
	}
	return out
}

func (b *batch) size() int64 { return int64(b.values*valueBytes + len(b.data)) }

// reset empties the batch, and releases what the sample or an unusually large row has allocated.
func (b *batch) reset(sample bool) {
	large := sample || b.size() > 4*batchBytes
	for _, c := range b.columns {
		c.values = c.values[:0]
		if large {
			c.values = nil
		}
	}
	b.data, b.rows, b.values = b.data[:0], 0, 0
	if large {
		b.data = nil
	}
}

// add adds the whole row or nothing.
func (b *batch) add(row tabledata.Row) error {
	values, data := b.values, len(b.data)
	b.valueLimit = values + maxRowValues
	if err := b.addStruct(b.fields, row, 0, 0); err != nil {
		for _, c := range b.columns {
			c.truncate(b.rows)
		}
		b.values, b.data = values, b.data[:data]
		return err
	}
	b.rows++
	return nil
}

func (c *column) truncate(rows int) {
	for i, v := range c.values {
		if v.RepetitionLevel() > 0 {
			continue
		}
		if rows == 0 {
			c.values = append([]parquet.Value(nil), c.values[:i]...)
			return
		}
		rows--
	}
}

func (b *batch) addStruct(fields []field, values []tabledata.Value, repetition, definition int) error {
	if len(values) != len(fields) {
		return fmt.Errorf("got %d values for %d fields", len(values), len(fields))
	}
	for i := range fields {
		if err := b.addValue(&fields[i], &values[i], repetition, definition); err != nil {
			return fmt.Errorf("field %q: %w", fields[i].name, err)
		}
	}
	if b.values > b.valueLimit {
		return errRowTooLarge
	}
	return nil
}

func (b *batch) addValue(f *field, v *tabledata.Value, repetition, definition int) error {
	switch {
	case !v.Valid && f.required:
		return errors.New("a required value is null")
	case !v.Valid:
		b.addNulls(f, repetition, definition)
		return nil
	case !f.required:
		definition++
	}
	switch f.kind {
	case iceberg.Struct:
		return b.addStruct(f.children, v.Items, repetition, definition)
	case iceberg.List, iceberg.Map:
		if len(v.Items) == 0 {
			b.addNulls(f, repetition, definition)
		}
		for items := v.Items; len(items) > 0; items = items[len(f.children):] {
			if err := b.addStruct(f.children, items[:min(len(f.children), len(items))], repetition, definition+1); err != nil {
				return err
			}
			repetition = f.repetition
		}
		return nil
	}
	return b.addPrimitive(f, v, repetition, definition)
}

func (b *batch) addNulls(f *field, repetition, definition int) {
	for _, c := range f.columns {
		if levels := [2]int{repetition, definition}; levels != c.nullLevels {
			c.null, c.nullLevels = parquet.Value{}.Level(repetition, definition, c.index), levels
		}
		c.values = append(c.values, c.null)
	}
	b.values += len(f.columns)
}

// repeatLast adds the column's last value again if that is v, as it mostly is for partitions, schema ids and type names.
func (c *column) repeatLast(kind iceberg.Kind, v *tabledata.Value, repetition, definition int) bool {
	if len(c.values) == 0 {
		return false
	}
	last, same := &c.values[len(c.values)-1], false
	switch kind {
	case iceberg.Boolean:
		same = last.Boolean() == (v.Int != 0)
	case iceberg.Int:
		same = int64(last.Int32()) == v.Int
	case iceberg.Long, iceberg.TimestampTZ:
		same = last.Int64() == v.Int
	case iceberg.String:
		same = len(v.Bytes) <= maxRepeatedBytes && bytes.Equal(last.ByteArray(), v.Bytes)
	}
	// A null has a lower definition level.
	if !same || last.DefinitionLevel() != definition || last.RepetitionLevel() != repetition {
		return false
	}
	c.values = append(c.values, *last)
	return true
}

func (b *batch) addPrimitive(f *field, v *tabledata.Value, repetition, definition int) error {
	c := f.columns[0]
	if c.repeatLast(f.kind, v, repetition, definition) {
		b.values++
		return nil
	}
	number, data, start := v.Int, v.Bytes, len(b.data)
	if f.kind == iceberg.Decimal {
		data = trimSign(data)
		switch {
		case len(data) > c.width:
			return fmt.Errorf("got a decimal of %d bytes, want at most %d", len(data), c.width)
		case c.physical == parquet.FixedLenByteArray:
			for range c.width - len(data) {
				b.data = append(b.data, signByte(data))
			}
		default:
			number = decimalInt(data)
		}
	}
	var out parquet.Value
	switch c.physical {
	case parquet.Boolean:
		out = parquet.BooleanValue(number != 0)
	case parquet.Int32:
		if int64(int32(number)) != number {
			return fmt.Errorf("%d does not fit 32 bits", number)
		}
		out = parquet.Int32Value(int32(number))
	case parquet.Int64:
		out = parquet.Int64Value(number)
	case parquet.Float:
		out = parquet.FloatValue(float32(math.Float64frombits(uint64(number))))
	case parquet.Double:
		out = parquet.DoubleValue(math.Float64frombits(uint64(number)))
	case parquet.ByteArray:
		b.data = append(b.data, data...)
		out = parquet.ByteArrayValue(b.data[start:])
	case parquet.FixedLenByteArray:
		b.data = append(b.data, data...)
		if len(b.data)-start != c.width {
			return fmt.Errorf("got %d bytes, want %d", len(data), c.width)
		}
		out = parquet.FixedLenByteArrayValue(b.data[start:])
	}
	c.values = append(c.values, out.Level(repetition, definition, c.index))
	b.values++
	return nil
}
