package console

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/browse"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
)

// maxAddedBytes limits by how much the records of a form may be larger than their JSON.
const maxAddedBytes = 32 << 20

// encoder converts what the user has entered to a key or value.
type encoder func(text []byte) ([]byte, error)

// encodingFields returns the fields that say how to encode a part, which is "key" or "value".
func encodingFields(topic, part string, more ...option) []*field {
	return []*field{
		{Name: part + "-format", Label: "Format of the " + part, Type: "select", Value: "text",
			Options: append([]option{{"text", "Text"}, {"json", "JSON"}, {"schema", "JSON, encoded by a schema"}, {"hex", "Hex"}}, more...)},
		{Name: part + "-schema", Label: "Schema of the " + part, Placeholder: topic + "-" + part, Hint: "A subject, for its latest version, or an id such as `#7`."},
		{Name: part + "-message", Label: "Protobuf message of the " + part, Placeholder: "The first one"},
	}
}

// encoderOf reads the encodingFields of a part. It returns nil after setting a field's error.
func (q *request) encoderOf(f *form, topic, part string) encoder {
	switch format := f.value(part + "-format"); format {
	case "text":
		return func(text []byte) ([]byte, error) { return append([]byte{}, text...), nil }
	case "json":
		return func(text []byte) ([]byte, error) {
			var compact bytes.Buffer
			if err := json.Compact(&compact, text); err != nil {
				return nil, fmt.Errorf("this is not JSON: %w", err)
			}
			return compact.Bytes(), nil
		}
	case "hex":
		return func(text []byte) ([]byte, error) { return browse.ParseHex(string(text)) }
	case "null", "empty":
		return func(text []byte) ([]byte, error) {
			if len(text) > 0 {
				return nil, fmt.Errorf("the %s is set to be %s: clear the text, or choose another format", part, format)
			} else if format == "null" {
				return nil, nil
			}
			return []byte{}, nil
		}
	}
	id, s, err := q.findSchema(strings.TrimSpace(f.value(part+"-schema")), topic+"-"+part)
	if err != nil {
		f.Field(part + "-schema").Error = err.Error()
		return nil
	}
	o := schema.Options{Message: strings.TrimSpace(f.value(part + "-message"))}
	if o.Message != "" && s.Type() != schema.Protobuf {
		f.Field(part + "-message").Error = "Only a Protobuf schema has messages."
		return nil
	}
	added := 0
	return func(text []byte) ([]byte, error) {
		payload, err := s.Encode(text, o)
		if err != nil {
			return nil, fmt.Errorf("this does not fit schema %d: %w", id, err)
		}
		added += len(payload) - len(text)
		if added > maxAddedBytes {
			return nil, fmt.Errorf("the defaults of the schema add more than %d MiB; use `millrace produce`", maxAddedBytes>>20)
		}
		return schema.Frame(id, payload), q.user.Memory().Adopt(len(payload) - len(text))
	}
}

// findSchema resolves "#ID" or a subject. The default subject also selects the context of an id.
func (q *request) findSchema(name, defaultSubject string) (int32, schema.Schema, error) {
	if digits, ok := strings.CutPrefix(name, "#"); ok {
		if id, err := strconv.ParseInt(digits, 10, 32); err == nil {
			s, err := q.schemas.Parsed(q.ctx, q.user, int32(id), defaultSubject)
			return int32(id), s, err
		}
	}
	latest, err := q.schemas.Version(q.ctx, q.user, cmp.Or(name, defaultSubject), -1)
	if err != nil {
		return 0, nil, err
	}
	s, err := q.schemas.Parse(latest)
	return latest.ID, s, err
}

// prefill sets a part's fields so that, unless edited, they encode to the same bytes. Hex is the last resort.
func (q *request) prefill(f *form, r *kgo.Record, p serde.Part) {
	part, data := string(p), p.Of(r)
	set := func(format, text, id, message string) {
		f.Field(part+"-format").Value, f.Field(part).Value = format, text
		f.Field(part+"-schema").Value, f.Field(part+"-message").Value = id, message
	}
	c := browse.Plain(data, browse.Auto, math.MaxInt)
	decoded, err := q.schemas.Decoder(q.user).DecodeLeased(q.ctx, r, p, schema.Options{}, &q.lease)
	if err == nil && decoded.Reproduces(schema.Options{}) && decoded.Violation() == "" {
		c = browse.Content{Text: string(decoded.JSON), SchemaID: decoded.Schema.ID}
	}
	indented := c.Indented()
	switch {
	case data == nil:
		set("null", "", "", "")
		return
	case len(data) == 0:
		set("empty", "", "", "")
		return
	case c.SchemaID != 0 && lines(indented) == indented:
		set("schema", indented, fmt.Sprintf("#%d", c.SchemaID), decoded.Message)
		return
	case c.Format == browse.JSON && c.Text == string(data) && lines(indented) == indented:
		set("json", indented, "", "")
		return
	case lines(string(data)) == string(data):
		set("text", string(data), "", "")
		return
	}
	set("hex", hex.EncodeToString(data), "", "")
}

// parseHeaders reads lines of NAME=VALUE. A name alone has a null value, and either may be a quoted string with escapes.
func parseHeaders(list string) (headers []kgo.RecordHeader, err error) {
	for line := range strings.Lines(list) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		name, value, hasValue := strings.Cut(line, "=")
		if quoted, err := strconv.QuotedPrefix(line); err == nil && line[0] == '"' {
			name = quoted
			if value, hasValue = strings.CutPrefix(strings.TrimSpace(line[len(quoted):]), "="); !hasValue && value != "" {
				return nil, fmt.Errorf("%s is not of the form NAME=VALUE", shorten(line, 80))
			}
		}
		if line[0] != '"' && resemblesHTTPHeader(name, hasValue) {
			const format = "%s is not of the form NAME=VALUE; " +
				"write `=` after the name, or put a name with a colon in quotes"
			return nil, fmt.Errorf(format, "`"+shorten(line, 80)+"`")
		}
		var h kgo.RecordHeader
		if h.Key, err = unquote(name); err == nil && hasValue {
			value, err = unquote(value)
			h.Value = []byte(value)
		}
		if err != nil {
			return nil, fmt.Errorf("%s has a malformed quoted string", shorten(line, 80))
		}
		headers = append(headers, h)
	}
	return headers, nil
}

// resemblesHTTPHeader reports whether what would be a header's name is more likely NAME: VALUE.
func resemblesHTTPHeader(name string, hasValue bool) bool {
	return strings.Contains(name, ": ") || (!hasValue && strings.Contains(name, ":"))
}

func unquote(s string) (string, error) {
	if s = strings.TrimSpace(s); strings.HasPrefix(s, `"`) {
		return strconv.Unquote(s)
	}
	return s, nil
}

// formatHeaders is the inverse of parseHeaders.
func formatHeaders(headers []kgo.RecordHeader) string {
	quote := func(s string, always bool) string {
		if always || text(s) != s || strings.TrimSpace(s) != s || strings.HasPrefix(s, `"`) {
			return strconv.QuoteToASCII(s)
		}
		return s
	}
	var list strings.Builder
	for _, h := range headers {
		ambiguous := h.Key == "" || strings.Contains(h.Key, "=") || resemblesHTTPHeader(h.Key, h.Value != nil)
		list.WriteString(quote(h.Key, ambiguous))
		if h.Value != nil {
			list.WriteString("=" + quote(string(h.Value), false))
		}
		list.WriteByte('\n')
	}
	return list.String()
}
