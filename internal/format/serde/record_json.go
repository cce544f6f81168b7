package serde

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
)

// JSONRecord is a line that consume --json prints, the console exports, and produce reads back. Bytes that are not
// UTF-8 go to the Base64 field instead; a null has neither.
type JSONRecord struct {
	Topic       string       `json:"topic"`
	Partition   int32        `json:"partition"`
	Offset      int64        `json:"offset"`
	Timestamp   Timestamp    `json:"timestamp"`
	Key         *string      `json:"key"`
	KeyBase64   string       `json:"keyBase64,omitempty"`
	Value       *string      `json:"value"`
	ValueBase64 string       `json:"valueBase64,omitempty"`
	Headers     []JSONHeader `json:"headers,omitempty"`
	JSONDecoded
}

// JSONDecoded are the fields that a record has besides its bytes if its key or value was decoded. An id without a
// decoded form means that the bytes begin with it, but the reader could not use its schema.
type JSONDecoded struct {
	KeySchemaID   int32           `json:"keySchemaId,omitempty"`
	KeyDecoded    json.RawMessage `json:"keyDecoded,omitempty"`
	ValueSchemaID int32           `json:"valueSchemaId,omitempty"`
	ValueDecoded  json.RawMessage `json:"valueDecoded,omitempty"`
	// The Protobuf messages, unless they are the first of their schemas.
	KeyMessage   string `json:"keyMessage,omitempty"`
	ValueMessage string `json:"valueMessage,omitempty"`
	// These are set if no subject ties the schema to the topic.
	KeySchemaGuessed   bool `json:"keySchemaGuessed,omitempty"`
	ValueSchemaGuessed bool `json:"valueSchemaGuessed,omitempty"`
	// These say how the part breaks its JSON Schema.
	KeySchemaViolation   string `json:"keySchemaViolation,omitempty"`
	ValueSchemaViolation string `json:"valueSchemaViolation,omitempty"`
	// These are set if --key-format or --value-format has decoded the part.
	KeyFormat   Format `json:"keyFormat,omitempty"`
	ValueFormat Format `json:"valueFormat,omitempty"`
}

// JSONHeader is one header; their order and repetition are kept.
type JSONHeader struct {
	Name string `json:"name"`
	// NameBase64 has the exact bytes of a name that is not UTF-8.
	NameBase64  string  `json:"nameBase64,omitempty"`
	Value       *string `json:"value"`
	ValueBase64 string  `json:"valueBase64,omitempty"`
}

// JSONIncomplete is the last line of an export that has failed. It is no JSONRecord, so produce refuses it.
type JSONIncomplete struct {
	Cause string `json:"exportIncomplete"`
}

// AppendJSONRecord appends what encoding/json makes of a record's JSONRecord. The decoded forms may be zero.
func AppendJSONRecord(b []byte, r *kgo.Record, key, value *Decoded) []byte {
	b, _ = document.AppendQuoted(append(b, `{"topic":`...), r.Topic, document.HTMLSafe)
	b = strconv.AppendInt(append(b, `,"partition":`...), int64(r.Partition), 10)
	b = strconv.AppendInt(append(b, `,"offset":`...), r.Offset, 10)
	b = Timestamp{r.Timestamp}.appendJSON(append(b, `,"timestamp":`...))
	b = appendTextOrBase64(b, "key", r.Key)
	b = appendTextOrBase64(b, "value", r.Value)
	separator := `,"headers":[`
	for _, h := range r.Headers {
		var valid bool
		b, valid = document.AppendQuoted(append(append(b, separator...), `{"name":`...), h.Key, document.HTMLSafe)
		if !valid {
			b = appendBase64(b, "name", []byte(h.Key))
		}
		b, separator = append(appendTextOrBase64(b, "value", h.Value), '}'), ","
	}
	if len(r.Headers) > 0 {
		b = append(b, ']')
	}
	return append(appendDecoded(b, key, value), '}')
}

func appendName(b []byte, name, suffix string) []byte {
	return append(append(append(append(b, ',', '"'), name...), suffix...), '"', ':')
}

func appendBase64(b []byte, name string, data []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(appendName(b, name, "Base64"), '"'), data), '"')
}

func appendTextOrBase64(b []byte, name string, data []byte) []byte {
	b = appendName(b, name, "")
	switch {
	case data == nil:
		return append(b, "null"...)
	case !utf8.Valid(data):
		return appendBase64(append(b, "null"...), name, data)
	}
	b, _ = document.AppendQuoted(b, data, document.HTMLSafe)
	return b
}

// appendDecoded appends the fields of JSONDecoded.
func appendDecoded(b []byte, key, value *Decoded) []byte {
	parts, names := [2]*Decoded{key, value}, [2]string{"key", "value"}
	for i, d := range parts {
		if d.Schema.ID != 0 {
			b = strconv.AppendInt(appendName(b, names[i], "SchemaId"), int64(d.Schema.ID), 10)
		}
		if len(d.JSON) > 0 {
			b = appendHTMLSafe(appendName(b, names[i], "Decoded"), d.JSON)
		}
	}
	for i, d := range parts {
		if d.Message != "" {
			b, _ = document.AppendQuoted(appendName(b, names[i], "Message"), d.Message, document.HTMLSafe)
		}
	}
	for i, d := range parts {
		if d.Schema.Guessed {
			b = append(appendName(b, names[i], "SchemaGuessed"), "true"...)
		}
	}
	for i, d := range parts {
		if violation := d.Violation(); violation != "" {
			b, _ = document.AppendQuoted(appendName(b, names[i], "SchemaViolation"), violation, document.HTMLSafe)
		}
	}
	for i, d := range parts {
		if d.Format != "" {
			b, _ = document.AppendQuoted(appendName(b, names[i], "Format"), d.Format, document.HTMLSafe)
		}
	}
	return b
}

// appendHTMLSafe appends JSON with the further escapes of encoding/json.
func appendHTMLSafe(b, text []byte) []byte {
	for _, c := range []byte("<>&\xe2") { // the last begins U+2028 and U+2029
		if bytes.IndexByte(text, c) >= 0 {
			out := bytes.NewBuffer(b)
			json.HTMLEscape(out, text)
			return out.Bytes()
		}
	}
	return append(b, text...)
}
