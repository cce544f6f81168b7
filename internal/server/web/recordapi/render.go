package recordapi

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/rest"
	"millrace/node/schemas"
)

// renderer converts records to JSON, in the form that parseLine reads back.
type renderer struct {
	*call
	raw bool
	// array makes a page a JSON array. Accept does not, since released clients send application/json and read lines.
	array bool
	// formats has the parts for which the request chooses one.
	formats map[serde.Part]serde.Format
	reader  serde.Reader
	// covering is the lease for the largest text. Unless mayWait is set, a record fails if the memory is not free.
	covering *schema.Lease
	mayWait  bool
	// err is why a record could not be rendered now. Nothing from that record on may be sent.
	err error
}

func (c *call) newRenderer() (*renderer, error) {
	raw, err := c.flag("raw")
	if err != nil {
		return nil, err
	}
	r := &renderer{call: c, raw: raw, formats: map[serde.Part]serde.Format{}, covering: &c.lease, mayWait: true}
	r.reader.Decoder = c.decoder
	if r.array, err = c.flag("array"); err != nil {
		return nil, err
	}
	for part, name := range map[serde.Part]string{serde.Key: "key_format", serde.Value: "format"} {
		if !c.query.Has(name) {
			continue
		}
		r.formats[part], err = serde.ParsePageFormat(c.query.Get(name))
		if err != nil {
			return nil, invalid("%s: %v", name, err)
		}
	}
	return r, nil
}

// fork returns a renderer for another goroutine, with a lease of its own.
func (r *renderer) fork() *renderer {
	return &renderer{call: r.call, raw: r.raw, formats: r.formats, reader: serde.Reader{Decoder: r.decoder},
		covering: &schema.Lease{}}
}

func (r *renderer) appendRecord(b []byte, record *kgo.Record) []byte {
	b = strconv.AppendInt(append(b, `{"partition":`...), int64(record.Partition), 10)
	b = strconv.AppendInt(append(b, `,"offset":`...), record.Offset, 10)
	b = strconv.AppendInt(append(b, `,"timestamp":`...), record.Timestamp.UnixMilli(), 10)
	b = r.appendPart(append(b, `,"key":`...), record, serde.Key, "key_", appendKey)
	b = r.appendPart(append(b, `,"value":`...), record, serde.Value, "", appendValue)
	return append(appendHeaders(append(b, `,"headers":`...), record.Headers), '}')
}

// appendPart appends a key or value, and the fields that restore its bytes. Their names begin with prefix.
func (r *renderer) appendPart(b []byte, record *kgo.Record, p serde.Part, prefix string, appendPlain func(b, data []byte) []byte) []byte {
	field := func(name string) []byte {
		return append(append(append(append(b, `,"`...), prefix...), name...), `":`...)
	}
	data, start := p.Of(record), len(b)
	var exact bool
	if format := r.formats[p]; format != "" && data != nil {
		var err error
		if b, err = appendFormatted(b, format, record, p); err != nil {
			b = appendText(b, data)
			return appendString(field("error"), err.Error())
		}
		b = appendString(field("format"), string(format))
		exact = format.IsVerbatim()
	} else if d, ok := r.decode(record, p); ok {
		b = append(b, d.JSON...)
		b = strconv.AppendInt(field("schema"), int64(d.Schema.ID), 10)
		if d.Schema.Context != schemas.DefaultContext {
			b = appendString(field("context"), d.Schema.Context)
		}
		if d.Message != "" {
			b = appendString(field("message"), d.Message)
		}
		if d.Schema.Guessed {
			b = append(field("guessed"), "true"...)
		}
		if d.Schema.Type() == schema.JSON { // its patterns can take seconds for each record
			r.err = cmp.Or(r.err, r.Context().Err())
		}
		violation := d.Violation()
		if violation != "" {
			b = appendString(field("violation"), violation)
		}
		// Without this mark the line counts as one of an earlier release, which has taken a union's first branch.
		named := schema.HasOverlappingUnion(d.Schema.Schema)
		if named {
			b = append(field("named_branches"), "true"...)
		}
		decodes := !d.Schema.Guessed && !rest.IsNull(d.JSON) && violation == ""
		exact = decodes && d.Reproduces(schema.Options{FirstBranch: !named})
	} else {
		b = appendPlain(b, data)
		exact = len(b)-start >= len(data) // only JSON that has lost white space is shorter
		if id, ok := r.unverifiedID(record, p); ok {
			b = strconv.AppendInt(field("unverified_schema"), int64(id), 10)
		}
	}
	if exact {
		return b
	}
	return append(base64.StdEncoding.AppendEncode(append(field("bytes"), '"'), data), '"')
}

// decode reports false for data that is to be shown as it is.
func (r *renderer) decode(record *kgo.Record, p serde.Part) (*serde.Decoded, bool) {
	if r.raw {
		return nil, false
	}
	record.Topic = r.topic
	read := r.reader.Read(r.Context(), record, p)
	if read.Err != nil {
		return nil, false
	}
	size := read.ResponseBytes()
	err := r.covering.Grow(size)
	if err != nil && r.mayWait {
		r.reader.Forget() // the text is not kept while the request waits
		if err = r.covering.Await(r.Context(), size); err == nil {
			read = r.reader.Read(r.Context(), record, p)
		}
	}
	r.err = cmp.Or(r.err, err)
	return &read.Decoded, err == nil && read.Err == nil
}

// unverifiedID returns the id that undecoded data names, if the registry has neither shown that schema nor denied that
// it exists. A GUID needs no such mark, since it means one schema everywhere.
func (r *renderer) unverifiedID(record *kgo.Record, p serde.Part) (id int32, ok bool) {
	if r.raw {
		return 0, false
	}
	read := r.reader.Read(r.Context(), record, p)
	answered := read.Found != nil || errors.Is(read.Err, serde.ErrNoSchema) || errors.Is(read.Err, serde.ErrUnknownSchema)
	return read.Frame.Ref.ID, !answered && !read.Frame.Ref.ByGUID
}

// appendValue shows JSON as JSON, unless serde.ParseData would take it for something else: a string, null, or the form
// for binary data.
func appendValue(b, data []byte) []byte {
	valid, compact := document.Check(data)
	if !valid || !utf8.Valid(data) {
		return appendText(b, data)
	}
	trimmed := data
	if !compact {
		trimmed = bytes.TrimLeft(data, " \t\r\n")
	}
	switch {
	case trimmed[0] == '"' || trimmed[0] == 'n' || base64Field(trimmed) != nil:
		return appendText(b, data)
	case compact:
		return append(b, data...)
	}
	return document.AppendCompact(b, trimmed)
}

// appendKey keeps every byte, since they decide the partition, and keeps keys such as 42 and a42 of one JSON type.
func appendKey(b, key []byte) []byte {
	if len(key) > 0 && (key[0] == '{' || key[0] == '[') {
		if out := appendValue(b, key); bytes.Equal(out[len(b):], key) {
			return out
		}
	}
	return appendText(b, key)
}

// appendText appends null, a string, or {"base64":…} for data that is not UTF-8 or has control characters other than white space.
// It also does so if the escapes of a string would take too much memory.
func appendText(b, data []byte) []byte {
	if data == nil {
		return append(b, "null"...)
	}
	if !utf8.Valid(data) || slices.ContainsFunc(data, func(c byte) bool { return c < ' ' && c != '\t' && c != '\r' && c != '\n' }) {
		return appendBase64Object(b, data)
	}
	if !bytes.ContainsAny(data, "\"\\\t\r\n") {
		return append(append(append(b, '"'), data...), '"')
	}
	if !schema.FitsAsStrings(data) {
		return appendBase64Object(b, data)
	}
	return appendString(b, data)
}

func appendBase64Object(b, data []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(b, `{"base64":"`...), data), `"}`...)
}

func appendString[T string | []byte](b []byte, s T) []byte {
	b, _ = document.AppendQuoted(b, s, document.HTMLSafe)
	return b
}

// appendHeaders appends an object, in which a repeated name has an array.
func appendHeaders(b []byte, headers []kgo.RecordHeader) []byte {
	if len(headers) == 0 {
		return append(b, "{}"...)
	}
	values := map[string][][]byte{}
	for _, h := range headers {
		values[h.Key] = append(values[h.Key], h.Value)
	}
	b = append(b, '{')
	for i, h := range headers {
		list := values[h.Key]
		if list == nil {
			continue
		}
		delete(values, h.Key)
		if i > 0 {
			b = append(b, ',')
		}
		b = append(appendString(b, h.Key), ':')
		if len(list) == 1 {
			b = appendText(b, list[0])
			continue
		}
		b = append(b, '[')
		for _, v := range list {
			b = append(appendText(b, v), ',')
		}
		b[len(b)-1] = ']'
	}
	return append(b, '}')
}
