package jsonschema

import (
	jsondoc "millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// Decode returns a valid payload as JSON on one line.
func (s *parsed) Decode(payload []byte, o schema.Options) ([]byte, error) {
	if err := s.Validate(payload); err != nil {
		return nil, err
	}
	out := o.Document(payload)
	out.Text = jsondoc.AppendCompact(out.Text, payload)
	if !out.Indexed {
		return out.Text, nil
	}
	defer schema.Reserve(jsondoc.IndexSize(out.Text))()
	return out.Text, out.Index()
}
