package serde

import (
	"encoding/base64"
	"encoding/json"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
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

// NewJSONRecord takes the decoded forms of the key and the value, which may be zero.
func NewJSONRecord(r *kgo.Record, key, value Decoded) JSONRecord {
	shown := JSONRecord{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset,
		Timestamp: Timestamp{r.Timestamp},
		JSONDecoded: JSONDecoded{key.Schema.ID, key.JSON, value.Schema.ID, value.JSON, key.Message, value.Message,
			key.Schema.Guessed, value.Schema.Guessed, key.Format, value.Format}}
	shown.Key, shown.KeyBase64 = textOrBase64(r.Key)
	shown.Value, shown.ValueBase64 = textOrBase64(r.Value)
	for _, h := range r.Headers {
		sh := JSONHeader{Name: h.Key}
		_, sh.NameBase64 = textOrBase64([]byte(h.Key))
		sh.Value, sh.ValueBase64 = textOrBase64(h.Value)
		shown.Headers = append(shown.Headers, sh)
	}
	return shown
}

func textOrBase64(b []byte) (*string, string) {
	if b == nil {
		return nil, ""
	}
	if !utf8.Valid(b) {
		return nil, base64.StdEncoding.EncodeToString(b)
	}
	s := string(b)
	return &s, ""
}
