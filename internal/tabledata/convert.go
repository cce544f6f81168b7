package tabledata

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"millrace/internal/iceberg"
	"millrace/node/schemas"
)

const (
	maxErrorBytes = 1000
	// MaxHeaders limits the headers of a row: each takes two bytes in a record, and two hundred in a row.
	MaxHeaders = 100_000
	// A Converter's cache is emptied at maxCachedColumns. Each schema and message also counts as entryColumns.
	maxCachedColumns = 32 << 10
	entryColumns     = 64
)

// Record is a record of a topic. Nil bytes are null.
type Record struct {
	Partition int32
	Offset    int64
	// Timestamp is in milliseconds.
	Timestamp  int64
	Key, Value []byte
	Headers    []Header
}

// Header is a header of a record.
type Header struct{ Key, Value []byte }

// Micros returns the record's kafka_timestamp. It is clamped to the years 1 to 9999, which every reader can represent.
func (r Record) Micros() int64 {
	const first, last = -62_135_596_800_000, 253_402_300_799_999
	return min(max(r.Timestamp, first), last) * 1000
}

// Options configure a Converter.
type Options struct {
	// Lookup finds a schema. If it is nil, all rows are raw. Convert returns its errors, except for ErrNotRegistered.
	Lookup func(schemas.Ref) (Registered, error)
	// HasSubject is set if the topic has a value subject. A value without a registered schema then gets a kafka_error.
	HasSubject bool
	// IgnoreRenames converts a record although a column is due to be renamed. It is for comparing existing rows.
	IgnoreRenames bool
}

// Need is the error for a record that can be converted after Layout.Evolve.
type Need struct {
	Ref     schemas.Ref
	Message string
}

func (n *Need) Error() string { return fmt.Sprintf("the table lacks the columns of schema %v", n.Ref) }

// Converter converts records to the rows of one layout. It is not safe for concurrent use.
type Converter struct {
	layout  Layout
	options Options
	base    [baseColumns]int

	schemas       map[schemas.Ref]*cachedSchema
	cachedColumns int

	row     Row
	headers []Value
	arena   Arena
}

type cachedSchema struct {
	Registered
	missing  bool
	bindings map[string]*binding // by message
}

// binding is how the values of one message become rows.
type binding struct {
	decoder  Decoder
	root     projection
	outdated bool // the layout must evolve first
	err      error
}

// NewConverter fails if the table was altered so that it cannot hold every record.
func NewConverter(l Layout, o Options) (*Converter, error) {
	base, err := findBase(l.Schema)
	if err != nil {
		return nil, err
	}
	if _, err := parseOrigins(l.Columns); err != nil {
		return nil, err
	}
	return &Converter{layout: l, options: o, base: base, schemas: map[schemas.Ref]*cachedSchema{}, row: make(Row, len(l.Schema.Fields))}, nil
}

// Convert returns a record's row, which shares the record's memory and is valid until the next call. An error is a *Need or comes
// from Options.Lookup: whatever is wrong with the record itself goes into the row.
func (c *Converter) Convert(r Record) (Row, error) {
	if c.options.Lookup == nil || r.Value == nil {
		return c.Raw(r), nil
	}
	frame, framed := unframe(r)
	if !framed {
		if !c.options.HasSubject {
			return c.Raw(r), nil
		}
		return c.errorRow(r, "the value does not begin with a magic byte and a schema id"), nil
	}
	s, err := c.lookup(frame.Ref)
	if err != nil {
		return nil, err
	}
	if s.missing && !c.options.HasSubject {
		return c.Raw(r), nil
	}
	row := c.Raw(r)
	need, err := c.decode(s, frame)
	switch {
	case err != nil:
		return c.errorRow(r, fmt.Sprintf("schema %v: %v", frame.Ref, err)), nil
	case need != nil:
		return nil, need
	case !c.arena.Undeclared:
		row[c.base[baseValue]] = Value{}
	}
	return row, nil
}

// Raw is Convert without decoding.
func (c *Converter) Raw(r Record) Row {
	clear(c.row)
	if len(r.Headers) > MaxHeaders {
		c.row[c.base[baseError]] = BytesValue(fmt.Appendf(nil, "the row has only the first %d of %d headers", MaxHeaders, len(r.Headers)))
		r.Headers = r.Headers[:MaxHeaders]
	}
	c.row[c.base[basePartition]] = IntValue(int64(r.Partition))
	c.row[c.base[baseOffset]] = IntValue(r.Offset)
	c.row[c.base[baseTimestamp]] = IntValue(r.Micros())
	c.row[c.base[baseKey]] = nullable(r.Key)
	c.row[c.base[baseHeaders]] = c.headerList(r.Headers)
	c.row[c.base[baseValue]] = nullable(r.Value)
	return c.row
}

// Reason returns a row's kafka_error, or "".
func (c *Converter) Reason(row Row) string { return string(row[c.base[baseError]].Bytes) }

func nullable(b []byte) Value { return Value{Valid: b != nil, Bytes: b} }

func (c *Converter) headerList(headers []Header) Value {
	n := len(headers)
	clear(c.headers)
	c.headers = slices.Grow(c.headers[:0], 3*n)[:3*n]
	for i, h := range headers {
		if !utf8.Valid(h.Key) {
			h.Key = bytes.ToValidUTF8(h.Key, []byte(string(utf8.RuneError)))
		}
		pair := c.headers[n+2*i:][:2]
		pair[0], pair[1] = BytesValue(h.Key), nullable(h.Value)
		c.headers[i] = Value{Valid: true, Items: pair}
	}
	return Value{Valid: true, Items: c.headers[:n]}
}

func (c *Converter) errorRow(r Record, reason string) Row {
	row := c.Raw(r)
	if earlier := c.Reason(row); earlier != "" {
		reason = earlier + "; " + reason
	}
	row[c.base[baseError]] = BytesValue([]byte(truncate(reason, maxErrorBytes)))
	return row
}

func unframe(r Record) (schemas.Frame, bool) {
	var header []byte
	for _, h := range r.Headers {
		if string(h.Key) == schemas.ValueHeader {
			header = h.Value
		}
	}
	f, ok := schemas.Unframe(r.Value, header)
	return f, ok && (f.Ref.ByGUID || f.Ref.ID > 0)
}

func (c *Converter) lookup(ref schemas.Ref) (*cachedSchema, error) {
	if c.cachedColumns > maxCachedColumns {
		clear(c.schemas)
		c.cachedColumns = 0
	}
	if s := c.schemas[ref]; s != nil {
		return s, nil
	}
	registered, err := c.options.Lookup(ref)
	if errors.Is(err, ErrNotRegistered) {
		// This is not cached: a later record may have been produced after the schema was registered.
		return &cachedSchema{missing: true}, nil
	} else if err != nil {
		return nil, err
	}
	s := &cachedSchema{Registered: registered, bindings: map[string]*binding{}}
	c.schemas[ref] = s
	c.cachedColumns += entryColumns
	return s, nil
}

// decode sets the typed columns of the current row.
func (c *Converter) decode(s *cachedSchema, frame schemas.Frame) (*Need, error) {
	if s.missing {
		return nil, ErrNotRegistered
	} else if s.Source == nil {
		return nil, s.parseError()
	}
	message, data, err := s.Source.RowMessage(frame.Payload(), s.MixedIndexes)
	if err != nil {
		return nil, err
	}
	b := s.bindings[message]
	if b == nil {
		b = c.bind(s.Registered, message)
		s.bindings[message] = b
		c.cachedColumns += entryColumns + countFields(b.decoder.Type)
	}
	if b.err != nil {
		return nil, b.err
	}
	c.arena.Reset(len(data))
	v, err := b.decoder.Decode(data, &c.arena)
	if err != nil {
		return nil, err
	}
	// Bytes that merely begin like a schema id must not add columns, so this follows decoding.
	if b.outdated {
		return &Need{frame.Ref, message}, nil
	}
	fields := v.Items
	if b.decoder.Type.Kind != iceberg.Struct {
		if fields, err = c.arena.Values(1); err != nil {
			return nil, err
		}
		fields[0] = v
	}
	return nil, b.root.applyFields(c.row, fields, &c.arena)
}

func (c *Converter) bind(s Registered, message string) *binding {
	decoder, err := s.Source.RowDecoder(message)
	if err != nil {
		return &binding{err: err}
	}
	e, err := evolve(c.layout, s.ID, decoder.Type)
	if err != nil {
		return &binding{err: err}
	}
	return &binding{decoder: decoder, root: e.root, outdated: e.extended || e.renamed && !c.options.IgnoreRenames}
}

func countFields(t SourceType) (n int) {
	for _, f := range t.Fields {
		n += 1 + countFields(f.Type)
	}
	return n
}
