package recordapi

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/registry"
	"millrace/internal/schema"
	"millrace/internal/web/rest"
	"millrace/node/schemas"
)

// renderer converts records to JSON, in the form that parseLine reads back.
type renderer struct {
	ctx      context.Context
	registry *registry.Service // nil for raw
	// found has the results of lookups, also the failed ones, which cost a request to the registry's leader.
	found map[schemaRef]foundSchema
	// highest is the registry's highest id once a lookup has failed. Binary data often looks as if it had a higher one.
	highest *int32
}

// schemaRef has an id or a GUID.
type schemaRef struct {
	id   int32
	guid schemas.GUID
}

type foundSchema struct {
	id int32
	schema.Schema
}

func (c *call) newRenderer() (*renderer, error) {
	r := &renderer{ctx: c.Context(), found: map[schemaRef]foundSchema{}}
	raw, err := c.flag("raw")
	if !raw {
		r.registry = c.registry
	}
	return r, err
}

// forget drops the lookups, so that a stream sees new schemas.
func (r *renderer) forget() {
	clear(r.found)
	r.highest = nil
}

func (r *renderer) appendRecord(b []byte, record *kgo.Record) []byte {
	b = strconv.AppendInt(append(b, `{"partition":`...), int64(record.Partition), 10)
	b = strconv.AppendInt(append(b, `,"offset":`...), record.Offset, 10)
	b = strconv.AppendInt(append(b, `,"timestamp":`...), record.Timestamp.UnixMilli(), 10)
	b = append(b, `,"key":`...)
	if decoded, id := r.decode(record, record.Key, "__key_schema_id"); decoded != nil {
		b = strconv.AppendInt(append(appendCompact(b, decoded), `,"key_schema":`...), int64(id), 10)
	} else {
		b = appendKey(b, record.Key)
	}
	b = append(b, `,"value":`...)
	if decoded, id := r.decode(record, record.Value, "__value_schema_id"); decoded != nil {
		b = strconv.AppendInt(append(appendCompact(b, decoded), `,"schema":`...), int64(id), 10)
	} else {
		b = appendValue(b, record.Value)
	}
	return append(appendHeaders(append(b, `,"headers":`...), record.Headers), '}')
}

// decode returns the JSON of data that was written with a registered schema, or nil.
func (r *renderer) decode(record *kgo.Record, data []byte, guidHeader string) (decoded []byte, id int32) {
	if r.registry == nil || data == nil {
		return nil, 0
	}
	id, payload, _ := schema.Split(data)
	ref := schemaRef{id: id}
	for _, h := range record.Headers {
		// The byte 1, the GUID, and for Protobuf the message indexes.
		if n := 1 + len(ref.guid); h.Key == guidHeader && len(h.Value) >= n && h.Value[0] == 1 {
			ref, payload = schemaRef{guid: schemas.GUID(h.Value[1:n])}, slices.Concat(h.Value[n:], data)
		}
	}
	if ref == (schemaRef{}) || ref.id < 0 || r.highest != nil && ref.id > *r.highest {
		return nil, 0
	}
	s, known := r.found[ref]
	if !known {
		s = r.lookUp(ref)
		r.found[ref] = s
	}
	if s.Schema == nil {
		return nil, 0
	}
	decoded, err := s.Decode(payload, schema.Options{})
	if err != nil {
		return nil, 0
	}
	return decoded, s.id
}

func (r *renderer) lookUp(ref schemaRef) foundSchema {
	var stored registry.Registered
	var err error
	if ref.id > 0 {
		stored, err = r.registry.ByID(r.ctx, ref.id, "")
	} else if list, failed := r.registry.ByGUID(r.ctx, ref.guid); failed != nil {
		err = failed
	} else {
		stored = list[0]
	}
	if err == nil {
		parsed, _ := r.registry.Parse(stored) // without a schema the data is shown as it is
		return foundSchema{stored.ID, parsed}
	}
	if r.highest == nil {
		r.highest = new(r.registry.HighestID(r.ctx, schemas.DefaultContext))
	}
	return foundSchema{}
}

// appendValue shows JSON as JSON, unless parseData would take it for something else: a string, null, or the form for binary data.
func appendValue(b, data []byte) []byte {
	trimmed := bytes.TrimLeft(data, " \t\r\n")
	if len(trimmed) > 0 && trimmed[0] != '"' && trimmed[0] != 'n' && rest.ValidJSON(trimmed) && base64Field(trimmed) == nil {
		return appendCompact(b, trimmed)
	}
	return appendText(b, data)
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

// appendCompact appends valid JSON on one line.
func appendCompact(b, valid []byte) []byte {
	if !bytes.ContainsAny(valid, " \t\r\n") {
		return append(b, valid...)
	}
	out := bytes.NewBuffer(b)
	_ = json.Compact(out, valid) // it fails only for invalid JSON
	return out.Bytes()
}

// appendText appends null, a string, or {"base64":…} for data that is not UTF-8 or has control characters other than white space.
func appendText(b, data []byte) []byte {
	if data == nil {
		return append(b, "null"...)
	}
	if !utf8.Valid(data) || slices.ContainsFunc(data, func(c byte) bool { return c < ' ' && c != '\t' && c != '\r' && c != '\n' }) {
		return append(base64.StdEncoding.AppendEncode(append(b, `{"base64":"`...), data), `"}`...)
	}
	if !bytes.ContainsAny(data, "\"\\\t\r\n") {
		return append(append(append(b, '"'), data...), '"')
	}
	return appendString(b, string(data))
}

func appendString(b []byte, s string) []byte {
	quoted, _ := json.Marshal(s) // a string always marshals
	return append(b, quoted...)
}

// appendHeaders appends an object, in which a repeated name has an array.
func appendHeaders(b []byte, headers []kgo.RecordHeader) []byte {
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
		if delete(values, h.Key); i > 0 {
			b = append(b, ',')
		}
		if b = append(appendString(b, h.Key), ':'); len(list) == 1 {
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
