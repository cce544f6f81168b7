package recordapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
	"millrace/node/schemas"
)

// lineFields are those of NDJSON input. It has the fields that a page has, so a page can be posted to another topic.
// Those from "bytes" on describe a page's line: "guessed" and "error" are ignored, and "offset" does not choose the
// record's.
var lineFields = []string{
	"value", "key", "headers", "partition", "timestamp", "schema", "key_schema", "context", "key_context",
	"message", "key_message", "bytes", "key_bytes", "offset", "format", "key_format", "guessed", "key_guessed",
	"error", "key_error", "unverified_schema", "key_unverified_schema",
}

// line is a record of NDJSON input, besides its partition and timestamp.
type line struct {
	key, value linePart
	headers    document.Value
	// ofPage is set if it has an offset.
	ofPage bool
}

// linePart has the fields of a line for its key or its value.
type linePart struct {
	serde.Part
	// json is zero if the line lacks the field.
	json document.Value
	id   *int32
	// context is that of the id, or "" for whichever the topic's readers use.
	context string
	message string
	// original has the bytes of which json is a lossy view, or nil.
	original []byte
	// format has decoded the bytes of a page's line.
	format serde.Format
	// unverified means that the bytes name a schema which the page's reader could not look up.
	unverified bool
}

// text returns the JSON, or nil.
func (p *linePart) text() []byte {
	if p.json == (document.Value{}) {
		return nil
	}
	return p.json.Raw()
}

func (p *linePart) read(field string, f *serde.Fields) {
	switch field {
	case "key", "value":
		p.json = f.Value
	case "schema":
		if id, ok := f.Int(32); ok {
			p.id = new(int32(id))
		}
	case "context":
		p.context = f.String()
	case "message":
		p.message = f.String()
	case "bytes":
		p.original = f.Base64()
	case "format":
		p.format = serde.Format(f.String())
	case "unverified_schema":
		_, p.unverified = f.Int(32)
	case "guessed":
		f.Bool()
	case "error":
		f.Is(document.String)
	}
}

const lineForm = `a line is {"key":…,"value":…,"headers":{…},"partition":…}`

// read fills the line, and the record's partition, timestamp and offset at the source.
func (l *line) read(object document.Value, r *kgo.Record) error {
	var f serde.Fields
	negative := false
	for name := range f.Each(object, lineFields) {
		switch name {
		case "headers":
			l.headers = f.Value
		case "partition":
			if partition, ok := f.Int(32); ok {
				r.Partition, negative = int32(partition), negative || partition < 0
			}
		case "timestamp":
			if millis, ok := f.Int(64); ok {
				r.Timestamp, negative = time.UnixMilli(millis), negative || millis < 0
			}
		case "offset":
			r.Offset, l.ofPage = f.Int(64)
		default:
			if field, ok := strings.CutPrefix(name, "key_"); ok || name == "key" {
				l.key.read(field, &f)
			} else {
				l.value.read(name, &f)
			}
		}
	}
	switch {
	case f.Err != nil:
		return malformed("%v; %s", f.Err, lineForm)
	case l.value.text() == nil:
		return malformed("the field value is missing, which is null for a tombstone; %s", lineForm)
	case negative:
		return malformed("the partition and the timestamp cannot be negative")
	case l.ofPage: // it omits the default context
		l.key.context = cmp.Or(l.key.context, schemas.DefaultContext)
		l.value.context = cmp.Or(l.value.context, schemas.DefaultContext)
	}
	return nil
}

func malformed(format string, args ...any) error {
	return refuse(http.StatusUnprocessableEntity, format, args...)
}

// parseLine converts a line to a record, with the request's headers after its own. It reports whether the line has an
// offset.
func (w *writer) parseLine(text []byte) (_ *kgo.Record, ofPage bool, _ error) {
	r, parsed := &kgo.Record{Partition: anyPartition}, false
	l := line{key: linePart{Part: serde.Key}, value: linePart{Part: serde.Value}}
	err := rest.ParseJSON(w.hold, text, func(object document.Value) error {
		parsed = true
		return w.fill(r, &l, object)
	})
	switch {
	case parsed || errors.Is(err, memory.ErrBusy):
		return r, l.ofPage, err
	case errors.Is(err, schema.ErrNotUTF8):
		return nil, false, malformed(`the line is not UTF-8; write binary data as {"base64":"…"}`)
	case serde.HasSeveralValues(text):
		return nil, false, malformed("the line has more than one JSON value")
	}
	return nil, false, malformed("%v", err)
}

func (w *writer) fill(r *kgo.Record, l *line, object document.Value) (err error) {
	if err := l.read(object, r); err != nil {
		return err
	}
	if r.Headers, err = w.parseHeaders(l.headers); err != nil {
		return err
	}
	if err := w.setPart(r, &l.key); err != nil {
		return err
	}
	if err := w.setPart(r, &l.value); err != nil {
		return err
	}
	return cmp.Or(w.checkUnverified(r, &l.key), w.checkUnverified(r, &l.value))
}

// parseData converts JSON to bytes: a string to its text, {"base64":…} to what it encodes, and other JSON to its
// compact form.
func parseData(data document.Value) ([]byte, error) {
	switch {
	case serde.IsNull(data):
		return nil, nil
	case data.Kind() == document.String:
		text, err := rest.EncodeString(data)
		if err != nil {
			return nil, malformed(`a string has half a surrogate pair; write binary data as {"base64":"…"}`)
		}
		return text, nil
	case isBase64Form(data):
		decoded, err := rest.EncodeBinary(data.First().Next())
		if err != nil {
			return nil, malformed("%v", err)
		}
		return decoded, nil
	}
	return rest.EncodeJSON(data)
}

// isBase64Form reports whether a value is an object whose only field is named base64.
func isBase64Form(data document.Value) bool {
	return data.Kind() == document.Object && data.First() != data.Next() &&
		string(data.First().Raw()) == `"base64"` && data.First().Next().Next() == data.Next()
}

// base64Field returns the value of an object's only field if that is named base64, or nil.
func base64Field(data []byte) json.RawMessage {
	var fields map[string]json.RawMessage
	if data[0] != '{' || !bytes.HasPrefix(bytes.TrimLeft(data[1:], " \t\r\n"), []byte(`"base64"`)) || json.Unmarshal(data, &fields) != nil || len(fields) != 1 {
		return nil
	}
	return fields["base64"]
}

// parseHeaders keeps the order of the fields, and adds the request's headers. An array repeats its name.
func (w *writer) parseHeaders(data document.Value) ([]kgo.RecordHeader, error) {
	count := len(w.headers)
	if !serde.IsNull(data) && data.Kind() != document.Object {
		return nil, malformed(`headers must be an object, such as {"trace":"a1"}`)
	}
	for range eachHeader(data) {
		count++
	}
	if count == 0 {
		return nil, nil
	}
	if err := w.hold.GrowValues(count); err != nil {
		return nil, fmt.Errorf("headers: %w", err)
	}
	headers := make([]kgo.RecordHeader, 0, count)
	var h kgo.RecordHeader
	var named document.Value
	for name, value := range eachHeader(data) {
		if name != named { // the values of an array share one copy of their name
			text, err := schema.Unquote(name.Raw(), nil)
			if err != nil {
				return nil, malformed("header %s: %v", schema.Excerpt(name), err)
			}
			h.Key, named = string(text), name
		}
		var err error
		if h.Value, err = parseData(value); err != nil {
			return nil, malformed("header %.100q: %v", h.Key, err)
		}
		headers = append(headers, h)
	}
	return append(headers, w.headers...), nil
}

// eachHeader yields the name and the value of each header of an object, which may be null.
func eachHeader(data document.Value) iter.Seq2[document.Value, document.Value] {
	return func(yield func(name, value document.Value) bool) {
		if serde.IsNull(data) {
			return
		}
		for name := data.First(); name != data.Next(); name = name.Next().Next() {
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
