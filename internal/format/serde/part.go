package serde

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/node/schemas"
)

// Part is the key or the value of a record, named as in the suffix of a subject.
type Part string

// The parts of a record.
const (
	Key   Part = "key"
	Value Part = "value"
)

// Subject returns the part's subject under TopicNameStrategy.
func (p Part) Subject(topic string) string { return topic + "-" + string(p) }

// Of returns the part's bytes.
func (p Part) Of(r *kgo.Record) []byte {
	if p == Key {
		return r.Key
	}
	return r.Value
}

// Set replaces the part's bytes.
func (p Part) Set(r *kgo.Record, data []byte) {
	if p == Key {
		r.Key = data
	} else {
		r.Value = data
	}
}

func (p Part) isSchemaHeader(h kgo.RecordHeader) bool {
	return (p == Key && h.Key == schemas.KeyHeader) || (p == Value && h.Key == schemas.ValueHeader)
}

// DropSchemaHeader must be called for a part that was encoded with an id prefix, since a header would take precedence over that.
func (p Part) DropSchemaHeader(r *kgo.Record) {
	if slices.ContainsFunc(r.Headers, p.isSchemaHeader) {
		r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), p.isSchemaHeader)
	}
}

// Frame takes the part apart. For data that names no schema, ok is false.
func (p Part) Frame(r *kgo.Record) (f schemas.Frame, ok bool) {
	var header []byte
	for _, h := range r.Headers {
		if p.isSchemaHeader(h) {
			header = h.Value
		}
	}
	f, ok = schemas.Unframe(p.Of(r), header)
	return f, ok && (f.Ref.ByGUID || f.Ref.ID > 0)
}
