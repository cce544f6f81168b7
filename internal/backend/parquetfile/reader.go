package parquetfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/parquet-go/parquet-go"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

type reader struct {
	content []byte
	file    *parquet.File
	fields  []projection
	cursors []*cursor
	// nextGroup is the row group after the current one, which has rowsLeft unread rows.
	nextGroup int
	rowsLeft  int64
	// stack holds the values of the current row whose parents are incomplete. The others are in items.
	stack, items []tabledata.Value
	// data holds copies of the current row's bytes, because a row can span pages.
	data []byte
	// values counts the primitive values and nulls of the current row.
	values int
	err    error
}

// NewReader reads only the columns of schema. Decimals are returned in their shortest form.
func (Files) NewReader(file []byte, schema iceberg.Schema) (_ tabledata.Reader, err error) {
	defer recoverError(&err)
	if len(file) < 12 || int64(binary.LittleEndian.Uint32(file[len(file)-8:])) > int64(len(file)-12) {
		return nil, errors.New("not a complete Parquet file")
	}
	r := &reader{content: file, data: []byte{}}
	r.file, err = parquet.OpenFile(bytes.NewReader(file), int64(len(file)), parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true))
	if err != nil {
		return nil, readError(err)
	}
	var rows int64
	for _, group := range r.file.RowGroups() {
		rows += max(group.NumRows(), 0)
	}
	if rows != r.file.NumRows() {
		return nil, fmt.Errorf("the Parquet file has %d rows, but its row groups have %d", r.file.NumRows(), rows)
	}
	if r.fields, err = r.projectFields(schema.Fields, r.file.Root()); err != nil {
		return nil, err
	}
	return r, nil
}

// readError does not wrap err: an io.EOF inside it must not be mistaken for the end of the rows.
func readError(err error) error { return fmt.Errorf("reading the Parquet file: %v", err) }

func (r *reader) Next() (tabledata.Row, error) {
	if r.err != nil {
		return nil, r.err
	}
	switch found, err := r.readRow(); {
	case err != nil:
		r.err = readError(err)
	case !found:
		r.err = io.EOF
	default:
		return slices.Clip(r.stack), nil
	}
	return nil, r.err
}

func (r *reader) readRow() (found bool, err error) {
	defer recoverError(&err)
	if r.rowsLeft <= 0 {
		if err := r.openGroup(); err != nil || r.rowsLeft <= 0 {
			return false, err
		}
	}
	r.rowsLeft--
	r.stack, r.items, r.data, r.values = r.stack[:0], r.items[:0], r.data[:0], 0
	return true, r.readFields(r.fields)
}

// openGroup advances to the next row group that has rows, if there is one.
func (r *reader) openGroup() error {
	for _, c := range r.cursors {
		if err := c.close(); err != nil {
			return err
		}
	}
	groups := r.file.RowGroups()
	for ; r.rowsLeft <= 0; r.nextGroup++ {
		if r.nextGroup == len(groups) {
			return nil
		}
		r.rowsLeft = groups[r.nextGroup].NumRows()
	}
	current := r.nextGroup - 1
	for _, c := range r.cursors {
		pages, err := checkedPages(r.content, &r.file.Metadata().RowGroups[current].Columns[c.column].MetaData)
		if err != nil {
			return err
		}
		*c = cursor{column: c.column, pages: groups[current].ColumnChunks()[c.column].(*parquet.FileColumnChunk).PagesFrom(pages)}
	}
	return nil
}

// readFields pushes a value for each field on the stack.
func (r *reader) readFields(fields []projection) error {
	for i := range fields {
		v, err := r.readValue(&fields[i])
		if err != nil {
			return err
		}
		if len(v.Items) == 0 {
			r.values++
		}
		r.stack = append(r.stack, v)
	}
	if r.values > maxRowValues {
		return errRowTooLarge
	}
	if len(r.data) > maxReadPageBytes {
		return fmt.Errorf("a row has more than %d bytes", maxReadPageBytes)
	}
	return nil
}

func (r *reader) readValue(p *projection) (tabledata.Value, error) {
	if len(p.cursors) == 0 {
		return tabledata.Value{}, nil
	}
	first := p.cursors[0]
	v := first.peek()
	if v == nil {
		return tabledata.Value{}, first.failure()
	}
	null := v.DefinitionLevel() < p.definition
	empty := v.DefinitionLevel() == p.definition && (p.kind == iceberg.List || p.kind == iceberg.Map)
	switch {
	case null || empty:
		for _, c := range p.cursors {
			if c.peek() == nil {
				return tabledata.Value{}, c.failure()
			}
			c.next++
		}
		return tabledata.Value{Valid: empty}, nil
	case nested(p.kind):
		items, err := r.readItems(p)
		return tabledata.Value{Valid: true, Items: items}, err
	}
	first.next++
	return r.primitive(p.kind, v), nil
}

func (r *reader) readItems(p *projection) (_ []tabledata.Value, err error) {
	base := len(r.stack)
	for more := true; more; {
		if err := r.readFields(p.children); err != nil {
			return nil, err
		}
		if p.levelsOnly {
			if err := p.cursors[0].skip(p.repetition); err != nil {
				return nil, err
			}
		}
		if p.kind == iceberg.Struct {
			break
		}
		if more, err = p.cursors[0].repeats(p.repetition); err != nil {
			return nil, err
		}
	}
	start := len(r.items)
	r.items = append(r.items, r.stack[base:]...)
	r.stack = r.stack[:base]
	return slices.Clip(r.items[start:]), nil
}

func (r *reader) primitive(kind iceberg.Kind, v *parquet.Value) tabledata.Value {
	out := tabledata.Value{Valid: true}
	start := len(r.data)
	switch v.Kind() {
	case parquet.Boolean, parquet.Int64:
		out.Int = v.Int64()
	case parquet.Int32:
		out.Int = int64(v.Int32())
	case parquet.Float:
		out.Int = int64(math.Float64bits(float64(v.Float())))
	case parquet.Double:
		out.Int = int64(math.Float64bits(v.Double()))
	default:
		r.data = append(r.data, v.ByteArray()...)
		out.Bytes = slices.Clip(r.data[start:])
	}
	if kind == iceberg.Decimal {
		if len(out.Bytes) == 0 {
			r.data = binary.BigEndian.AppendUint64(r.data, uint64(out.Int))
		}
		out.Int, out.Bytes = 0, trimSign(slices.Clip(r.data[start:]))
	}
	return out
}
