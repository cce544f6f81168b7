package tabledata

import (
	"bytes"
	"fmt"
	"slices"
	"unicode/utf8"

	"millrace/node/schemas"
)

const (
	maxErrorBytes = 1000
	// MaxHeaders limits the headers of a row: each takes two bytes in a record, and two hundred in a row.
	MaxHeaders = 100_000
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
	// Without Value.Lookup all rows are raw. Without Key.Lookup, and by the legacy rules, keys are not decoded.
	Key, Value Part
	// Plain decodes JSON without a schema id by Part.Latest. The legacy rules do not.
	Plain bool
	// IgnoreRenames converts a record although a column is due to be renamed. It is for comparing existing rows.
	IgnoreRenames bool
}

// Part is what the registry has for the keys or the values of a topic.
type Part struct {
	// Lookup finds a schema. Convert returns its errors, except for ErrNotRegistered.
	Lookup func(schemas.Ref) (Registered, error)
	// HasSubject is set if the topic has the part's subject. A value without a registered schema then gets a kafka_error.
	HasSubject bool
	// Latest is the id of the subject's latest version if that is a JSON Schema, or 0.
	Latest int32
	// JSONVersions, if not nil, returns the ids of all versions that Latest may have been.
	JSONVersions func() []int32
	// ParseConnect, if not nil, parses a schema that Connect's JsonConverter has put into a record. It fails for other JSON.
	ParseConnect func(text []byte) (Source, error)
}

// Need is the error for a record that can be converted after Layout.Evolve.
type Need struct {
	Ref     schemas.Ref
	Message string
	// Key is set if the schema is that of the record's key.
	Key bool `json:",omitempty"`
	// Embedded takes the place of Ref for a schema that the record carries.
	Embedded string `json:",omitempty"`
}

func (n *Need) Error() string {
	return fmt.Sprintf("the table lacks the columns of schema %v", &cachedSchema{ref: n.Ref, text: n.Embedded})
}

// SchemaFor returns the schema of a Need.
func (o Options) SchemaFor(n Need) (Registered, error) {
	switch {
	case n.Embedded != "":
		source, err := o.Value.ParseConnect([]byte(n.Embedded))
		return embeddedSchema([]byte(n.Embedded), source), err
	case n.Key:
		return o.Key.Lookup(n.Ref)
	}
	return o.Value.Lookup(n.Ref)
}

// Converter converts records to the rows of one layout. It is not safe for concurrent use.
type Converter struct {
	options  Options
	base     [baseColumns]int
	metadata [metadataColumns]int
	// legacy repeats rows from before the table had a history.
	key, value, legacy partDecoder

	row     Row
	headers []Value
	// types are those of the history.
	types []adoptedType
	// unavailable has the columns for which the last value had a placeholder, binding is its binding, and undeclared its Arena.Undeclared.
	unavailable []int
	binding     *binding
	undeclared  bool
	// placeholders correspond to unavailable. nulls are the columns of change.nulls.
	placeholders []sentPlaceholder
	nulls        []int
	// jsonVersions is the result of Part.JSONVersions, once it was needed.
	jsonVersions *[]int32
	// plainKey is the shape of the last key without a schema that had a known format.
	plainKey, scratch []byte
}

// NewConverter fails if the table was altered so that it cannot hold every record.
func NewConverter(l Layout, o Options) (*Converter, error) {
	base, err := findBase(l.Schema)
	if err != nil {
		return nil, err
	}
	h, err := parseHistory(l)
	if err != nil {
		return nil, err
	}
	if l.legacy() {
		o.Key, o.Plain = Part{}, false
	}
	if l.Envelope == "" {
		o.Key.ParseConnect, o.Value.ParseConnect = nil, nil
	}
	c := &Converter{options: o, base: base, types: h.Types, metadata: h.metadataPositions(l.Schema.Fields), row: make(Row, len(l.Schema.Fields))}
	c.key = partDecoder{Part: o.Key, layout: l, key: true, ignoreRenames: o.IgnoreRenames}
	c.value = partDecoder{Part: o.Value, layout: l, ignoreRenames: o.IgnoreRenames}
	c.legacy = c.value
	c.legacy.layout.Fields = ""
	return c, nil
}

// Convert returns a record's row, which shares the record's memory and is valid until the next call. An error is a *Need or comes
// from Part.Lookup: whatever is wrong with the record itself goes into the row.
func (c *Converter) Convert(r Record) (Row, error) {
	row := c.Raw(r)
	if c.value.Lookup == nil {
		return row, nil
	}
	if r.Value != nil {
		if err := c.convertValue(&r); err != nil {
			return nil, err
		}
	}
	if r.Key != nil && c.key.Lookup != nil {
		if err := c.convertKey(&r); err != nil {
			return nil, err
		}
	}
	return row, nil
}

func (c *Converter) convertValue(r *Record) error {
	ref, payload, framed := unframe(r.Value, r.Headers, schemas.ValueHeader)
	if !framed {
		if s, inner := c.value.findEmbedded(payload); s != nil {
			return c.decodeValue(s, inner)
		}
	}
	switch {
	case framed:
	case c.options.Plain && c.value.Latest > 0:
		ref.ID = c.value.Latest
	case c.options.Plain:
		c.addReason("the value has no schema id, and its subject has no JSON Schema as its latest version")
		return nil
	case c.value.HasSubject:
		c.addReason("the value does not begin with a magic byte and a schema id")
		return nil
	case c.value.layout.Envelope == EnvelopeDebezium:
		c.addReason("the value has neither a schema nor a schema id")
		return nil
	default:
		return nil
	}
	s, err := c.value.lookup(ref)
	if err != nil {
		return err
	}
	return c.decodeValue(s, payload)
}

func (c *Converter) decodeValue(s *cachedSchema, payload []byte) error {
	d := c.value.decode(c.row, s, payload)
	// In a topic without a subject, such bytes only look like a schema id.
	accident := d.malformed && (s.missing || s.Guessed) && !c.value.HasSubject && c.value.layout.Envelope != EnvelopeDebezium
	if d.err != nil {
		c.value.arena.change.reset()
	}
	switch {
	case d.need != nil:
		return d.need
	case c.value.arena.change.removes():
		c.binding = d.removal
		if s.Guessed {
			c.value.arena.change.reset()
			c.addReason(fmt.Sprintf("schema %v reads the value as a delete, but no subject ties it to the topic", s))
		}
	case d.err == nil:
		c.describeValue(&c.value, s, d, s.Guessed)
	case !accident:
		c.addReason(fmt.Sprintf("schema %v: %v", s, d.err))
	}
	return nil
}

// describeValue completes the row of a decoded value.
func (c *Converter) describeValue(p *partDecoder, s *cachedSchema, d decoded, guessed bool) {
	if at := d.binding.metadata; at != nil {
		c.row[at[metaSchemaID]] = IntValue(int64(s.ID))
		c.row[at[metaTypeName]] = d.typeName
		c.row[at[metaGuessed]] = Value{Valid: true}
		if guessed {
			c.row[at[metaGuessed]].Int = 1
		}
	}
	if !guessed && !p.arena.lossy() {
		c.row[c.base[baseValue]] = Value{}
	}
	c.addRejections("schema", s, &p.arena)
	c.undeclared = p.arena.Undeclared
	c.locatePlaceholders(d.binding, &p.arena.change)
}

// convertKey makes no guesses, and a key without a schema is no error: most keys have none.
func (c *Converter) convertKey(r *Record) error {
	ref, payload, framed := unframe(r.Key, r.Headers, schemas.KeyHeader)
	if !framed {
		if !c.options.Plain || c.key.Latest == 0 {
			return nil
		}
		ref.ID = c.key.Latest
	}
	s, err := c.key.lookup(ref)
	if err != nil || s.missing || s.Guessed {
		return err
	}
	return c.decodeKey(s, payload)
}

func (c *Converter) decodeKey(s *cachedSchema, payload []byte) error {
	switch d := c.key.decode(c.row, s, payload); {
	case d.need != nil:
		return d.need
	case d.err != nil:
		c.addReason(fmt.Sprintf("key schema %v: %v", s.ref, d.err))
	default:
		c.row[d.binding.metadata[metaKeySchemaID]] = IntValue(int64(s.ID))
		c.addRejections("key schema", s, &c.key.arena)
	}
	return nil
}

func (c *Converter) addRejections(what string, s *cachedSchema, a *Arena) {
	switch {
	case a.rejections == 1:
		c.addReason(fmt.Sprintf("%s %v: %v", what, s, a.rejected))
	case a.rejections > 1:
		c.addReason(fmt.Sprintf("%s %v: %v (and %d more)", what, s, a.rejected, a.rejections-1))
	}
}

// Raw is Convert without decoding.
func (c *Converter) Raw(r Record) Row {
	clear(c.row)
	c.forgetValue()
	if c.value.layout.Envelope != "" {
		c.value.arena.insert = insertKindOf(r.Headers)
	}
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

func (c *Converter) forgetValue() {
	c.unavailable, c.undeclared = c.unavailable[:0], false
	c.placeholders, c.nulls = c.placeholders[:0], c.nulls[:0]
	c.value.arena.change.reset()
}

// Reason returns a row's kafka_error, or "".
func (c *Converter) Reason(row Row) string { return string(row[c.base[baseError]].Bytes) }

// Undeclared reports whether the last value had a field that its schema does not declare.
func (c *Converter) Undeclared() bool { return c.undeclared }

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

func (c *Converter) addReason(reason string) {
	if earlier := c.Reason(c.row); earlier != "" {
		reason = earlier + "; " + reason
	}
	c.row[c.base[baseError]] = BytesValue([]byte(truncate(reason, maxErrorBytes)))
}

// unframe returns all data as the payload if it names no schema.
func unframe(data []byte, headers []Header, name string) (_ schemas.Ref, payload []byte, framed bool) {
	var header []byte
	for _, h := range headers {
		if string(h.Key) == name {
			header = h.Value
		}
	}
	f, ok := schemas.Unframe(data, header)
	if ok && (f.Ref.ByGUID || f.Ref.ID > 0) {
		return f.Ref, f.Payload(), true
	}
	return schemas.Ref{}, data, false
}
