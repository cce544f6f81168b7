package serde

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

// PageFields describe the value and the key of a line of /t, besides the fields "value" and "key" themselves.
var PageFields = []string{
	"schema", "key_schema", "context", "key_context", "message", "key_message", "bytes", "key_bytes",
	"format", "key_format", "guessed", "key_guessed", "error", "key_error",
	"unverified_schema", "key_unverified_schema", "violation", "key_violation", "named_branches", "key_named_branches",
}

// The verbatim formats of /t put the bytes of a key or value into a JSON string, without a guess at their type.
const (
	TextFormat   Format = "text"
	Base64Format Format = "base64"
)

// IsVerbatim reports whether f is one of the verbatim formats.
func (f Format) IsVerbatim() bool { return f == TextFormat || f == Base64Format }

// ParsePageFormat is ParseFormat with the verbatim formats.
func ParsePageFormat(name string) (Format, error) {
	if f := Format(name); f.IsVerbatim() {
		return f, nil
	}
	f, err := ParseFormat(name)
	if err != nil {
		return "", fmt.Errorf("%w, %s, %s", err, TextFormat, Base64Format)
	}
	return f, nil
}

// LineError is a fault of a line of /t, as opposed to an error of its PageSchemas.
type LineError string

func (e LineError) Error() string { return string(e) }

func lineError(format string, args ...any) error { return LineError(fmt.Sprintf(format, args...)) }

// PagePart has the fields of a line of /t for its key or its value. The server and `produce` read such lines alike.
type PagePart struct {
	Part
	// JSON is zero if the line lacks the field.
	JSON document.Value
	ID   *int32
	// Context is that of the id, or "" for whichever the topic's readers use.
	Context string
	Message string
	// Original has the bytes of which JSON is a lossy view, or nil.
	Original []byte
	// Format has decoded the bytes of a page's line.
	Format Format
	// Unverified means that the bytes name a schema which the page's reader could not look up.
	Unverified bool
	// Violates means that the page's reader has marked the part as breaking its JSON Schema.
	Violates bool
	// ofPage is set if the line has an offset, and namedBranches if its reader has named branches wherever needed.
	ofPage, namedBranches bool
}

// PageSchemas are the schemas of the topic to which a line is written.
type PageSchemas interface {
	// FindSchema returns the schema that the topic's readers will use. An id must be of the wanted context, unless
	// that is "".
	FindSchema(p Part, ref schemas.Ref, wanted string) (*Schema, error)
	// RequestedSchema returns the schema for a part that names none, or nil.
	RequestedSchema(p Part) *Schema
	// EncodePart converts a part's JSON to the wire format with an id prefix.
	EncodePart(s *Schema, p *PagePart) ([]byte, error)
}

// ReadPageField reads "key", "value" or one of the PageFields into the part that it describes.
func ReadPageField(name string, f *Fields, key, value *PagePart) {
	p := value
	if field, ok := strings.CutPrefix(name, "key_"); ok || name == "key" {
		p, name = key, field
	}
	switch name {
	case "key", "value":
		p.JSON = f.Value
	case "schema":
		if id, ok := f.Int(32); ok {
			p.ID = new(int32(id))
		}
	case "context":
		p.Context = f.String()
	case "message":
		p.Message = f.String()
	case "bytes":
		p.Original = f.Base64()
	case "format":
		p.Format = Format(f.String())
	case "unverified_schema":
		_, p.Unverified = f.Int(32)
	case "violation":
		p.Violates = f.Is(document.String)
	case "named_branches":
		p.namedBranches = f.Bool()
	case "guessed":
		f.Bool()
	case "error":
		f.Is(document.String)
	}
}

// NoteOffset notes that the line has an offset, and so is from a page. A page omits the default context.
func (p *PagePart) NoteOffset() {
	p.ofPage, p.Context = true, cmp.Or(p.Context, schemas.DefaultContext)
}

// Text returns the JSON, or nil.
func (p *PagePart) Text() []byte {
	if p.JSON == (document.Value{}) {
		return nil
	}
	return p.JSON.Raw()
}

// AppendPayload encodes the JSON. A page without the bytes promises that they follow from the JSON by the rule of its
// release, which before 0.9.0 took the first branch of a union.
func (p *PagePart) AppendPayload(b []byte, s schema.Schema, o schema.Options) ([]byte, error) {
	o.FirstBranch = p.ofPage && p.ID != nil && p.Original == nil && !p.namedBranches
	return AppendPayload(b, s, p.JSON, o, p.Violates)
}

// SetIn sets the key or value of a record that has its headers. The original bytes are used unless their JSON has been
// edited.
func (p *PagePart) SetIn(r *kgo.Record, known PageSchemas) error {
	if p.Format != "" {
		return p.setFormatted(r)
	}
	if p.Original != nil {
		p.Set(r, p.Original)
		if unchanged, err := p.showsOriginal(r, known); unchanged || err != nil {
			return err
		}
	}
	var data []byte
	var err error
	switch s := known.RequestedSchema(p.Part); {
	case IsNull(p.JSON):
	case p.ID != nil:
		if s, err = known.FindSchema(p.Part, schemas.Ref{ID: *p.ID}, p.Context); err != nil {
			return err
		}
		fallthrough
	case s != nil:
		p.DropSchemaHeader(r)
		data, err = known.EncodePart(s, p)
	case p.Message != "":
		err = lineError("the %s has a message, but no schema", p.Part)
	default:
		data, err = ParseData(p.JSON)
	}
	p.Set(r, data)
	return err
}

// showsOriginal reports whether a line's JSON is what the topic's readers get from the bytes that the record has.
func (p *PagePart) showsOriginal(r *kgo.Record, known PageSchemas) (bool, error) {
	if p.ID == nil {
		return known.RequestedSchema(p.Part) == nil && p.Text() != nil && SameJSON(p.Text(), p.Original), nil
	}
	frame, ok := p.Frame(r)
	if !ok {
		return false, nil
	}
	s, err := known.FindSchema(p.Part, frame.Ref, p.Context)
	if err != nil {
		return false, err
	}
	d, err := s.DecodeFrame(frame, schema.Options{})
	sameSchema := s.ID == *p.ID || (frame.Ref.ByGUID && s.Context != p.Context)
	if err != nil || !sameSchema || d.Message != p.Message || !d.Shows(p.Text(), schema.Options{}) {
		return false, nil
	}
	if violation := d.Violation(); violation != "" && !p.Violates {
		return false, lineError("the %s does not match schema %d: %s", p.Part, s.ID, violation)
	}
	return true, nil
}

// setFormatted restores a part that a page has decoded with a format. An edit is refused, since it would be lost.
func (p *PagePart) setFormatted(r *kgo.Record) error {
	if p.Format.IsVerbatim() {
		return p.setVerbatim(r)
	}
	if _, err := ParsePageFormat(string(p.Format)); err != nil {
		return lineError("the format of the %s: %v", p.Part, err)
	}
	p.Set(r, p.Original)
	d, err := p.Format.Decode(r, p.Part)
	if err != nil || !d.Shows(p.Text(), schema.Options{}) {
		return lineError(`a %s with a format must be what its bytes decode to; `+
			`to change it, remove both fields and write {"base64":"…"}`, p.Part)
	}
	return nil
}

// setVerbatim sets a key or value from a line that has it in a verbatim format.
func (p *PagePart) setVerbatim(r *kgo.Record) error {
	isString := p.Text() != nil && p.JSON.Kind() == document.String
	if (!isString && string(p.Text()) != "null") || p.Original != nil || p.ID != nil {
		return lineError("a %s in the format %s must be a string or null, without bytes or a schema", p.Part, p.Format)
	}
	if !isString {
		return nil
	}
	data, err := ParseData(p.JSON)
	if err != nil {
		return err
	}
	if p.Format == Base64Format {
		if data, err = base64.StdEncoding.AppendDecode([]byte{}, data); err != nil {
			return lineError("the %s is not base64: %v", p.Part, err)
		}
	}
	p.Set(r, data)
	return nil
}

// ParseData converts JSON to bytes: a string to its text, {"base64":…} to what it encodes, and other JSON to its
// compact form.
func ParseData(data document.Value) ([]byte, error) {
	switch {
	case IsNull(data):
		return nil, nil
	case data.Kind() == document.String:
		text, err := jsontext.AppendUnquote(make([]byte, 0, len(data.Raw())), data.Raw())
		if err != nil {
			return nil, LineError(`a string has half a surrogate pair; write binary data as {"base64":"…"}`)
		}
		return text, nil
	case isBase64Form(data):
		decoded, err := ParseBase64(data.First().Next())
		if err != nil {
			return nil, LineError(err.Error())
		}
		return decoded, nil
	}
	return data.AppendCompact(make([]byte, 0, len(data.Raw()))), nil
}

// ParseBase64 decodes a string in base64, with or without its padding.
func ParseBase64(data document.Value) ([]byte, error) {
	const need = "binary data must be a base64 string"
	if data.Kind() != document.String {
		return nil, errors.New(need)
	}
	out, err := base64.RawStdEncoding.AppendDecode([]byte{}, bytes.TrimRight(data.Unquoted(), "="))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", need, err)
	}
	return out, nil
}

// isBase64Form reports whether a value is an object whose only field is named base64.
func isBase64Form(data document.Value) bool {
	return data.Kind() == document.Object && data.First() != data.Next() &&
		string(data.First().Raw()) == `"base64"` && data.First().Next().Next() == data.Next()
}

// AppendHeaders appends the headers of an object, which may be null, in the order of its fields. An array repeats its
// name.
func AppendHeaders(headers []kgo.RecordHeader, object document.Value) ([]kgo.RecordHeader, error) {
	var h kgo.RecordHeader
	var named document.Value
	for name, value := range EachHeader(object) {
		if name != named { // the values of an array share one copy of their name
			text, err := schema.Unquote(name.Raw(), nil)
			if err != nil {
				return nil, lineError("header %s: %v", schema.Excerpt(name), err)
			}
			h.Key, named = string(text), name
		}
		var err error
		if h.Value, err = ParseData(value); err != nil {
			return nil, lineError("header %.100q: %v", h.Key, err)
		}
		headers = append(headers, h)
	}
	return headers, nil
}

// EachHeader yields the name and the value of each header of an object, which may be null.
func EachHeader(object document.Value) iter.Seq2[document.Value, document.Value] {
	return func(yield func(name, value document.Value) bool) {
		if IsNull(object) {
			return
		}
		for name := object.First(); name != object.Next(); name = name.Next().Next() {
			value, end := name.Next(), name.Next().Next()
			if value.Kind() == document.Array {
				value = value.First()
			}
			for ; value != end; value = value.Next() {
				if !yield(name, value) {
					return
				}
			}
		}
	}
}
