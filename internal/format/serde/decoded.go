package serde

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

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

// Reproduces reports whether encoding the plain JSON with the schema's id and the Message gives exactly the original bytes.
func (d Decoded) Reproduces() bool {
	switch {
	case d.Frame.InHeader, d.Frame.Ref.ByGUID:
		return false
	case d.Schema.Type() == schema.JSON: // its payload is the compact text
		return bytes.Equal(d.JSON, d.Frame.Payload())
	}
	again, err := d.Schema.Encode(d.JSON, schema.Options{Message: d.Message})
	return err == nil && bytes.Equal(again, d.Frame.Payload())
}

// SameJSON reports whether two texts differ only as a JSON tool may rewrite them: in layout, escapes, the order of keys and the
// notation of numbers.
func SameJSON(a, b []byte) bool { return comparison{}.sameJSON(a, b) }

// SameRoundedJSON is SameJSON for a tool that also rounds large integers to doubles, as JavaScript does.
func SameRoundedJSON(a, b []byte) bool { return comparison{rounded: true}.sameJSON(a, b) }

// comparison compares JSON values. If rounded is set, integers are equal if their doubles are.
type comparison struct{ rounded bool }

func (c comparison) sameJSON(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	const maxValues = 1 << 20 // as for encoding
	if n := schema.CountValues(a); n != schema.CountValues(b) || n > maxValues {
		return false
	}
	defer schema.Reserve(schema.TreeCost(a))()
	var values [2]any
	for i, text := range [][]byte{a, b} {
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		if d.Decode(&values[i]) != nil {
			return false
		}
	}
	return c.sameValue(values[0], values[1])
}

func (c comparison) sameValue(a, b any) bool {
	switch a := a.(type) {
	case map[string]any:
		b, ok := b.(map[string]any)
		return ok && maps.EqualFunc(a, b, c.sameValue)
	case []any:
		b, ok := b.([]any)
		return ok && slices.EqualFunc(a, b, c.sameValue)
	case json.Number:
		b, _ := b.(json.Number)
		x, errA := a.Float64()
		y, errB := b.Float64()
		asDoubles := c.rounded || strings.ContainsAny(string(a+b), ".eE")
		return a == b || (asDoubles && errA == nil && errB == nil && x == y)
	}
	return a == b
}
