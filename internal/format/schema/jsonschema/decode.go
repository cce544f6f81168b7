package jsonschema

import (
	"unicode/utf8"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// Decode returns a well-formed payload as JSON on one line, even if it breaks the schema: Java's serializer does not
// validate by default, and its deserializer reads such records.
func (s *parsed) Decode(payload []byte, o schema.Options) ([]byte, error) {
	valid, compact := document.Check(payload)
	if !valid || !utf8.Valid(payload) {
		return nil, s.Validate(payload) // it names the cause
	}
	size := len(payload)
	if o.Into != nil && o.Into.Indexed {
		size += document.IndexSize(payload)
	}
	if size/2 > schema.MaxConverted() { // the text does not grow, so it may have more than other results
		return nil, schema.ConversionTooLarge()
	}
	defer schema.Reserve(size)()
	out := o.Document(payload)
	if compact {
		out.Text = append(out.Text, payload...)
	} else {
		out.Text = document.AppendCompact(out.Text, payload)
	}
	if !out.Indexed {
		return out.Text, nil
	}
	if err := out.Index(); err != nil {
		return nil, err
	}
	if s.hasTimes {
		marker := timeMarker{steps: markingSteps * out.Size()}
		marker.mark(s.root, out.Root())
	}
	return out.Text, nil
}

// markingSteps limits the subschemas that a timeMarker applies for each byte of a document.
const markingSteps = 8

// timeFormats has the kinds of the formats that a filter compares as times.
var timeFormats = map[string]document.Kind{"date-time": document.Timestamp, "date": document.Date}

// timeMarker types the strings for which a subschema names one of the timeFormats. It follows every alternative, which
// is harmless: a filter takes such a string as text unless it is a time.
type timeMarker struct{ steps int }

func (m *timeMarker) mark(n *node, v document.Value) {
	if m.steps--; n == nil || n.form == negation || m.steps < 0 {
		return
	}
	for _, part := range n.parts {
		m.mark(part, v)
	}
	switch kind := v.Kind(); {
	case n.form != plain:
	case kind == document.String && timeFormats[n.format] != 0:
		v.Retype(timeFormats[n.format])
	case kind == document.Object:
		for name := v.First(); name != v.Next() && m.steps > 0; name = name.Next().Next() {
			member, declared := n.properties[string(name.Unquoted())]
			if !declared {
				member = n.additional
			}
			m.mark(member, name.Next())
		}
	case kind == document.Array:
		for i, item := 0, v.First(); item != v.Next() && m.steps > 0; i, item = i+1, item.Next() {
			if i < len(n.tuple) {
				m.mark(n.tuple[i], item)
			} else {
				m.mark(n.rest, item)
			}
		}
	}
}
