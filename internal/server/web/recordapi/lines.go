package recordapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
)

// lineFields are those of NDJSON input. It has the fields that a page has, so a page can be posted to another topic.
// "offset" does not choose the record's.
var lineFields = append([]string{"value", "key", "headers", "partition", "timestamp", "offset"}, serde.PageFields...)

// line is a record of NDJSON input, besides its partition and timestamp.
type line struct {
	key, value serde.PagePart
	headers    document.Value
	// ofPage is set if it has an offset.
	ofPage bool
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
			serde.ReadPageField(name, &f, &l.key, &l.value)
		}
	}
	switch {
	case f.Err != nil:
		return malformed("%v; %s", f.Err, lineForm)
	case l.value.Text() == nil:
		return malformed("the field value is missing, which is null for a tombstone; %s", lineForm)
	case negative:
		return malformed("the partition and the timestamp cannot be negative")
	case l.ofPage:
		l.key.NoteOffset()
		l.value.NoteOffset()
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
	l := &w.line
	l.key.Part, l.value.Part = serde.Key, serde.Value
	defer func() { *l = line{} }()
	err := rest.ParseJSON(w.hold, text, func(object document.Value) error {
		parsed = true
		return w.fill(r, l, object)
	})
	_, faulty := errors.AsType[serde.LineError](err)
	switch {
	case faulty:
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
	if err := l.key.SetIn(r, w); err != nil {
		return err
	}
	if err := l.value.SetIn(r, w); err != nil {
		return err
	}
	return cmp.Or(w.checkUnverified(r, &l.key), w.checkUnverified(r, &l.value))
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
	for range serde.EachHeader(data) {
		count++
	}
	if count == 0 {
		return nil, nil
	}
	if err := w.hold.GrowValues(count); err != nil {
		return nil, fmt.Errorf("headers: %w", err)
	}
	headers, err := serde.AppendHeaders(make([]kgo.RecordHeader, 0, count), data)
	return append(headers, w.headers...), err
}
