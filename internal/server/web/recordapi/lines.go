package recordapi

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
	"millrace/node/schemas"
)

// line is a record of NDJSON input. It has the fields that a page has, so a page can be posted to another topic.
type line struct {
	Key        json.RawMessage `json:"key"`
	Value      json.RawMessage `json:"value"`
	Headers    json.RawMessage `json:"headers"`
	Partition  *int32          `json:"partition"`
	Timestamp  *int64          `json:"timestamp"`
	KeySchema  *int32          `json:"key_schema"`
	Schema     *int32          `json:"schema"`
	KeyContext string          `json:"key_context"`
	Context    string          `json:"context"`
	KeyMessage string          `json:"key_message"`
	Message    string          `json:"message"`
	KeyBytes   []byte          `json:"key_bytes"`
	Bytes      []byte          `json:"bytes"`
	// KeyGuessed and Guessed describe a page's line, which then has the bytes.
	KeyGuessed bool `json:"key_guessed"`
	Guessed    bool `json:"guessed"`
	// KeyFormat and Format have decoded the bytes of a page's line. KeyError and Error say why they could not.
	KeyFormat serde.Format `json:"key_format"`
	Format    serde.Format `json:"format"`
	KeyError  string       `json:"key_error"`
	Error     string       `json:"error"`
	// Offset marks a line of a page. It does not choose the record's offset.
	Offset *int64 `json:"offset"`
}

// linePart has the fields of a line for its key or its value.
type linePart struct {
	serde.Part
	json json.RawMessage
	id   *int32
	// context is that of the id, or "" for whichever the topic's readers use.
	context string
	message string
	// original has the bytes of which json is a lossy view, or nil.
	original []byte
	format   serde.Format
}

func (l *line) parts() [2]linePart {
	implied := ""
	if l.Offset != nil { // a page omits the default context
		implied = schemas.DefaultContext
	}
	return [2]linePart{
		{serde.Key, l.Key, l.KeySchema, cmp.Or(l.KeyContext, implied), l.KeyMessage, l.KeyBytes, l.KeyFormat},
		{serde.Value, l.Value, l.Schema, cmp.Or(l.Context, implied), l.Message, l.Bytes, l.Format},
	}
}

func malformed(format string, args ...any) error {
	return refuse(http.StatusUnprocessableEntity, format, args...)
}

// parseLine converts a line to a record, with the request's headers after its own.
func (w *writer) parseLine(text []byte) (*kgo.Record, error) {
	const form = `a line is {"key":…,"value":…,"headers":{…},"partition":…}`
	if !utf8.Valid(text) {
		return nil, malformed(`the line is not UTF-8; write binary data as {"base64":"…"}`)
	}
	var l line
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&l); err != nil {
		if _, syntax := errors.AsType[*json.SyntaxError](err); syntax || err == io.ErrUnexpectedEOF {
			return nil, malformed("invalid JSON: %v", err)
		}
		return nil, malformed("%v; %s", rest.BadJSON(err, http.StatusUnprocessableEntity), form)
	}
	r := &kgo.Record{Partition: anyPartition}
	switch {
	case len(bytes.TrimSpace(text[d.InputOffset():])) > 0:
		return nil, malformed("the line has more than one JSON value")
	case l.Value == nil:
		return nil, malformed("the field value is missing, which is null for a tombstone; %s", form)
	case l.Partition != nil && *l.Partition < 0, l.Timestamp != nil && *l.Timestamp < 0:
		return nil, malformed("the partition and the timestamp cannot be negative")
	}
	if l.Partition != nil {
		r.Partition = *l.Partition
	}
	if l.Timestamp != nil {
		r.Timestamp = time.UnixMilli(*l.Timestamp)
	}
	if count := schema.CountValues(l.Headers) + len(w.headers); count > 0 {
		if err := w.hold.GrowValues(count); err != nil {
			return nil, fmt.Errorf("headers: %w", err)
		}
	}
	headers, err := parseHeaders(l.Headers)
	if err != nil {
		return nil, err
	}
	r.Headers = slices.Concat(headers, w.headers)
	for _, p := range l.parts() {
		if err := w.setPart(r, p); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// parseData converts valid JSON to bytes: a string to its text, {"base64":…} to what it encodes, and other JSON to its compact form.
func parseData(data json.RawMessage) ([]byte, error) {
	if rest.IsNull(data) {
		return nil, nil
	}
	if data[0] == '"' {
		if bytes.IndexByte(data, '\\') < 0 {
			return data[1 : len(data)-1], nil
		}
		text, err := jsontext.AppendUnquote(nil, data)
		if err != nil {
			return nil, malformed(`a string has half a surrogate pair; write binary data as {"base64":"…"}`)
		}
		return text, nil
	}
	if field := base64Field(data); field != nil {
		decoded, err := rest.EncodeBinary(field)
		if err != nil {
			return nil, malformed("%v", err)
		}
		return decoded, nil
	}
	return document.AppendCompact(nil, data), nil
}

// base64Field returns the value of an object's only field if that is named base64, or nil.
func base64Field(data []byte) json.RawMessage {
	var fields map[string]json.RawMessage
	if data[0] != '{' || !bytes.HasPrefix(bytes.TrimLeft(data[1:], " \t\r\n"), []byte(`"base64"`)) || json.Unmarshal(data, &fields) != nil || len(fields) != 1 {
		return nil
	}
	return fields["base64"]
}

// parseHeaders keeps the order of the fields. An array repeats its name.
func parseHeaders(data json.RawMessage) (headers []kgo.RecordHeader, _ error) {
	if rest.IsNull(data) || string(data) == "{}" {
		return nil, nil
	}
	d := json.NewDecoder(bytes.NewReader(data))
	if open, _ := d.Token(); open != json.Delim('{') {
		return nil, malformed(`headers must be an object, such as {"trace":"a1"}`)
	}
	for d.More() {
		name, err := d.Token()
		values := make([]json.RawMessage, 1)
		if err == nil {
			err = d.Decode(&values[0])
		}
		if err == nil && values[0][0] == '[' {
			err = json.Unmarshal(bytes.Clone(values[0]), &values)
		}
		for i := 0; i < len(values) && err == nil; i++ {
			h := kgo.RecordHeader{Key: fmt.Sprint(name)}
			h.Value, err = parseData(values[i])
			headers = append(headers, h)
		}
		if err != nil {
			return nil, malformed("header %.100q: %v", name, err)
		}
	}
	return headers, nil
}

// lineReader splits a body into lines, in bounded memory.
type lineReader struct {
	in    *bufio.Reader
	limit int
	// number is that of the last line, from 1.
	number int
}

var errLongLine = errors.New("the line is too long")

// next returns the next line that is not blank, which is valid until the next call, and charges the hold for its
// record. It can be called again after errLongLine. A line that an error cuts off is dropped.
func (l *lineReader) next(hold *memory.Hold) ([]byte, error) {
	var long []byte
	for {
		l.number++
		text, err := l.in.ReadSlice('\n')
		size := len(text)
		if err == bufio.ErrBufferFull {
			long, size, err = l.readLong(long[:0], text, hold)
			text = long
		}
		switch text = bytes.TrimSpace(text); {
		case err != nil && err != io.EOF:
			return nil, err
		case size > l.limit:
			return nil, errLongLine
		case len(text) > 0:
			return text, hold.Grow(memory.RecordBytes + max(memory.Copies*len(text)-cap(long), 0))
		case err != nil:
			return nil, err
		}
	}
}

// readLong collects a line that exceeds the reader's buffer, up to the limit, and returns its whole size.
func (l *lineReader) readLong(text, piece []byte, hold *memory.Hold) (_ []byte, size int, err error) {
	for err = bufio.ErrBufferFull; ; piece, err = l.in.ReadSlice('\n') {
		if size += len(piece); size <= l.limit {
			var busy error
			if text, busy = hold.Append(text, piece); busy != nil {
				return nil, 0, busy
			}
		}
		if err != bufio.ErrBufferFull {
			return text, size, err
		}
	}
}
