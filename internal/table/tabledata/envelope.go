package tabledata

import (
	"errors"
	"slices"
	"strings"

	"millrace/internal/table/iceberg"
)

// Envelope is the value of table.envelope.
type Envelope string

// With EnvelopeAuto, a schema must prove to be Debezium's.
const (
	EnvelopeAuto     Envelope = "auto"
	EnvelopeDebezium Envelope = "debezium"
	EnvelopeNone     Envelope = "none"
)

var (
	errNoRow   = errors.New("the change event has no row in its field after")
	errNoEvent = errors.New("it lacks the fields after and op of a change event, and the topic has table.envelope=debezium")
)

// envelopeFields are those of Debezium's events. The last three belong to its connector for MongoDB.
var envelopeFields = []string{"before", "after", "source", "op", "transaction", "ts_ms", "ts_us", "ts_ns", "updateDescription", "patch", "filter"}

// operation is what a change event does.
type operation uint8

const (
	// noEvent is the operation of a value that is not a change event.
	noEvent operation = iota
	opInsert
	opSnapshot
	opUpdate
	opDelete
	opTruncate
)

// change is what a decoded value does to its table, besides its row.
type change struct {
	op         operation
	provenance Provenance
	// placeholders are the fields of the row for which Debezium had no value. They are null.
	placeholders []sentPlaceholder
	// The rest is set only for an event from PostgreSQL. nulls are the fields that Debezium may have left out without a placeholder.
	postgres *postgresFields
	event    Event
	before   []Value
	nulls    []int
	doubt    *doubtfulDelete
}

func (c *change) reset() { *c = change{placeholders: c.placeholders[:0], nulls: c.nulls[:0]} }

// removes reports whether the value has no row.
func (c *change) removes() bool { return c.op >= opDelete }

// rowDecoder returns the decoder of a schema's columns. In an upsert table, those of a change event are the fields of its row.
func (l Layout) rowDecoder(s Source, message string, key bool) (Decoder, error) {
	if l.Envelope != "" {
		return l.connectRowDecoder(s, message, key)
	}
	d, err := s.RowDecoder(message)
	if err != nil || !l.Upsert || key {
		return d, err
	}
	// Tables from before feature level 9 go by four names, and know no truncation.
	if e, found := envelopeOf(d.Type); found && e.has("before") && e.has("source") {
		return e.decoder(d), nil
	}
	return d, nil
}

func (l Layout) connectRowDecoder(s Source, message string, key bool) (Decoder, error) {
	d, err := literalDecoder(s, message)
	if err != nil {
		return d, err
	}
	if key || l.Envelope == EnvelopeNone {
		return withLogicalTypes(d), nil
	}
	e, found := envelopeOf(d.Type)
	forced := l.Envelope == EnvelopeDebezium
	if forced && !found {
		return d, errNoEvent
	}
	if forced || (found && e.isDebeziums()) {
		e.truncates, e.keep, e.postgres = true, e.foreignFields(), postgresFieldsOf(&e)
		e.provenance = provenanceFieldsOf(&e)
		d = e.decoder(d)
	}
	return withLogicalTypes(withoutPlaceholders(d)), nil
}

// literalDecoder leaves Connect's logical types as they were sent.
func literalDecoder(s Source, message string) (Decoder, error) {
	if connect, ok := s.(ConnectSource); ok {
		return connect.ConnectDecoder()
	}
	return s.RowDecoder(message)
}

// envelope locates the parts of a change event.
type envelope struct {
	event SourceType
	// payload is -1 unless a registered JSON Schema describes both members of what JsonConverter writes.
	payload, after, op int
	truncates          bool
	// keep are the fields whose values have the row keep its bytes.
	keep       []int
	postgres   *postgresFields
	provenance *provenanceFields
}

func (t SourceType) fieldIndex(name string) int { return recordFields(t.Fields).index(name) }

// envelopeOf reports whether a type can be unwrapped, which does not make it a change event.
func envelopeOf(t SourceType) (e envelope, found bool) {
	e.payload = -1
	if len(t.Fields) == 2 && t.fieldIndex("schema") >= 0 && t.fieldIndex("payload") >= 0 {
		e.payload = t.fieldIndex("payload")
		t = t.Fields[e.payload].Type
	}
	e.event, e.after, e.op = t, t.fieldIndex("after"), t.fieldIndex("op")
	if t.Union || min(e.after, e.op) < 0 {
		return e, false
	}
	row := t.Fields[e.after].Type.Kind
	isRow := row == iceberg.Struct || row == iceberg.String // MongoDB's documents are strings
	return e, isRow && t.Fields[e.op].Type.Kind == iceberg.String
}

func (e *envelope) has(name string) bool { return e.event.fieldIndex(name) >= 0 }

func (e *envelope) foreignFields() (list []int) {
	for i, f := range e.event.Fields {
		if !slices.Contains(envelopeFields, f.Name) {
			list = append(list, i)
		}
	}
	return list
}

// isDebeziums reports whether the type shows two of three signs: it has no other fields than Debezium's events, it has
// their name or none, and its source names a connector. Beside other fields, having no name is no sign.
func (e *envelope) isDebeziums() bool {
	if !e.has("before") || !e.has("source") {
		return false
	}
	source, name := e.event.Fields[e.event.fieldIndex("source")].Type, e.event.Name
	named, hasConnector := name == "Envelope" || strings.HasSuffix(name, ".Envelope"), source.fieldIndex("connector") >= 0
	switch {
	case source.Kind != iceberg.Struct && source.Meaning != JSONText().Meaning:
		return false
	case len(e.foreignFields()) > 0:
		return named && hasConnector
	}
	return named || name == "" || hasConnector
}

func (e envelope) decoder(events Decoder) Decoder {
	return Decoder{Type: e.event.Fields[e.after].Type, Decode: func(data []byte, a *Arena) (Value, error) {
		event, err := events.Decode(data, a)
		if err != nil {
			return event, err
		}
		return e.unwrap(event, a)
	}}
}

func (e *envelope) unwrap(event Value, a *Arena) (Value, error) {
	if event.Valid && e.payload >= 0 {
		event = event.Items[e.payload]
	}
	if !event.Valid {
		return Value{}, errNoRow
	}
	a.change.op = e.operationOf(event.Items[e.op].Bytes)
	if e.provenance != nil {
		a.change.provenance = e.provenance.read(event, a.change.op)
	}
	if e.postgres != nil {
		e.postgres.describe(event, &a.change)
	}
	if a.change.removes() {
		return Value{}, nil
	}
	if !event.Items[e.after].Valid {
		return Value{}, errNoRow
	}
	for _, i := range e.keep {
		a.Inexact = a.Inexact || event.Items[i].Valid
	}
	return event.Items[e.after], nil
}

func (e *envelope) operationOf(code []byte) operation {
	switch string(code) {
	case "r":
		return opSnapshot
	case "u":
		return opUpdate
	case "d":
		return opDelete
	case "t":
		if e.truncates {
			return opTruncate
		}
	}
	return opInsert
}
