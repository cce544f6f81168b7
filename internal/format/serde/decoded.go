package serde

import (
	"bytes"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

// Decoded is a key or value as JSON.
type Decoded struct {
	Frame  schemas.Frame
	Schema Schema
	JSON   []byte
	// Message is the full name of a Protobuf message, unless it is the schema's first.
	Message string
	// Format is set instead of Frame and Schema if a Format has decoded the data.
	Format Format
}

// Undecoded stands for data whose schema may exist, but which has no decoded form. It has only the schema's id.
func Undecoded(f schemas.Frame) Decoded { return Decoded{Schema: Schema{ID: f.Ref.ID}} }

// Text returns the JSON, but a Format's string without its quotes.
func (d Decoded) Text() []byte {
	if d.Format != "" {
		return bytes.Trim(d.JSON, `"`) // its strings have no escapes
	}
	return d.JSON
}

// DecodeFrame converts a payload to JSON.
func (s Schema) DecodeFrame(f schemas.Frame, o schema.Options) (Decoded, error) {
	payload := f.Payload()
	o.MixedIndexes = s.MixedIndexes
	text, err := s.Decode(payload, o)
	// Binary data can begin like an id and go on with a digit, so a guess needs more than being well-formed.
	if err == nil && s.Guessed && s.Type() == schema.JSON && !Structured(text) {
		err = s.Validate(payload)
	}
	if err != nil {
		return Decoded{Frame: f}, err
	}
	d := Decoded{Frame: f, Schema: s, JSON: text}
	first := len(payload) > 0 && payload[0] == 0 // the short form of the first message's indexes
	if !first && s.Type() == schema.Protobuf && s.RecordName(payload) != s.RecordName(nil) {
		d.Message = s.RecordName(payload)
	}
	return d, nil
}

// Violation says how the data breaks its JSON Schema, or is "". It validates the data at each call.
func (d *Decoded) Violation() string {
	if d.JSON == nil || d.Schema.Schema == nil || d.Schema.Type() != schema.JSON {
		return ""
	}
	if err := d.Schema.Validate(d.Frame.Payload()); err != nil {
		return err.Error()
	}
	return ""
}

// AppendPayload encodes JSON with a schema. With violates, as for a line that a reader has marked, a JSON Schema is not
// checked.
func AppendPayload(b []byte, s schema.Schema, v document.Value, o schema.Options, violates bool) ([]byte, error) {
	if violates && s.Type() == schema.JSON {
		return v.AppendCompact(b), nil
	}
	return s.AppendValue(b, v, o)
}

// Reproduces reports whether encoding the plain JSON with the schema's id and the Message gives exactly the original
// bytes, provided that there is no Violation.
func (d Decoded) Reproduces(o schema.Options) bool {
	switch {
	case d.Frame.InHeader, d.Frame.Ref.ByGUID:
		return false
	case d.Schema.Type() == schema.JSON: // its payload is the compact text
		return bytes.Equal(d.JSON, d.Frame.Payload()) && !schema.HasHalfSurrogate(d.JSON)
	}
	o.Message = d.Message
	again, err := d.Schema.Encode(d.JSON, o)
	return err == nil && bytes.Equal(again, d.Frame.Payload())
}
