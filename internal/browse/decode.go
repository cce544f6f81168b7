package browse

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/schema"
)

// Format is how a key or value is shown.
type Format string

// Auto, Text and Hex can be asked for. Content has one of the others, or the schema.Type that decoded it.
const (
	Auto Format = ""
	Null Format = "null"
	JSON Format = "json"
	Text Format = "text"
	Hex  Format = "hex"
)

// Content is a decoded key or value. Text is untrusted, and may have control characters.
type Content struct {
	Format Format `json:"format"`
	Text   string `json:"text"`
	// Truncated means that Text is only the beginning.
	Truncated bool  `json:"truncated,omitempty"`
	Bytes     int   `json:"bytes"`
	SchemaID  int32 `json:"schemaId,omitempty"`
	// Problem says why data that begins like Confluent's wire format was not decoded.
	Problem string `json:"problem,omitempty"`
}

// Match is a record in a list, with the beginnings of its key and value.
type Match struct {
	Partition int32     `json:"partition"`
	Offset    int64     `json:"offset"`
	Timestamp time.Time `json:"timestamp"`
	Key       Content   `json:"key"`
	Value     Content   `json:"value"`
	Headers   int       `json:"headers"`

	// after is the number of records that its window had before it, in the direction of the search.
	after int64
}

const (
	keyPreview   = 120
	valuePreview = 400
	// maxUnknownIDs bounds the lookups for binary data that only looks like the wire format.
	maxUnknownIDs = 100
)

// Decoder decodes the keys and values of one topic. It is safe for concurrent use, and remembers its lookups.
type Decoder struct {
	// Lookup returns the schema with an id, for a key or for a value.
	Lookup func(ctx context.Context, id int32, key bool) (schema.Schema, error)

	mu      sync.Mutex
	schemas map[schemaUse]lookedUp
	unknown int
}

type schemaUse struct {
	id  int32
	key bool
}

type lookedUp struct {
	schema schema.Schema
	err    error
}

var errUnknownIDs = errors.New("too many unknown schema ids")

func (d *Decoder) schema(ctx context.Context, use schemaUse) (schema.Schema, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	found, ok := d.schemas[use]
	if ok {
		return found.schema, found.err
	}
	if d.unknown >= maxUnknownIDs {
		return nil, errUnknownIDs
	}
	if found.schema, found.err = d.Lookup(ctx, use.id, use.key); found.err != nil {
		d.unknown++
	}
	if d.schemas == nil {
		d.schemas = map[schemaUse]lookedUp{}
	}
	d.schemas[use] = found
	return found.schema, found.err
}

// bySchema converts data in Confluent's wire format to JSON. For other data, id is 0.
func (d *Decoder) bySchema(ctx context.Context, data []byte, key bool) (text []byte, id int32, _ schema.Type, _ error) {
	id, payload, ok := schema.Split(data)
	if !ok || id <= 0 {
		return nil, 0, "", nil
	}
	s, err := d.schema(ctx, schemaUse{id, key})
	if err != nil {
		return nil, id, "", err
	}
	text, err = s.Decode(payload, schema.Options{})
	return text, id, s.Type(), err
}

// Decode returns a key or value with at most limit bytes of text.
func (d *Decoder) Decode(ctx context.Context, data []byte, key bool, as Format, limit int) Content {
	if as != Auto {
		return Plain(data, as, limit)
	}
	text, id, format, err := d.bySchema(ctx, data, key)
	if id == 0 || err != nil {
		c := Plain(data, Auto, limit)
		if err != nil {
			c.Problem = fmt.Sprintf("it begins with schema id %d, but was not decoded: %v", id, err)
		}
		return c
	}
	c := Plain(text, Text, limit)
	c.Format, c.Bytes, c.SchemaID = Format(format), len(data), id
	return c
}

// Plain is Decode without the registry.
func Plain(data []byte, as Format, limit int) Content {
	c := Content{Format: as, Bytes: len(data)}
	switch {
	case data == nil:
		c.Format = Null
	case as != Auto:
	case structured(data) && utf8.Valid(data) && json.Valid(data):
		var compact bytes.Buffer
		json.Compact(&compact, data) // it is valid
		c.Format, data = JSON, compact.Bytes()
	case readable(data):
		c.Format = Text
	default:
		c.Format = Hex
	}
	if c.Format == Hex {
		c.Text, c.Truncated = fmt.Sprintf("% x", data[:min(len(data), limit/3)]), len(data) > limit/3
		return c
	}
	if c.Truncated = len(data) > limit; c.Truncated {
		for least := max(limit-utf8.UTFMax, 0); limit > least && !utf8.RuneStart(data[limit]); {
			limit--
		}
		data = data[:limit]
	}
	c.Text = string(data)
	return c
}

// structured reports whether data begins like a JSON object or array. Other JSON is taken as text: the key 42 is "42".
func structured(data []byte) bool {
	data = skipSpace(data)
	return len(data) > 0 && (data[0] == '{' || data[0] == '[')
}

// readable tells text from binary data. Binary integers are often valid UTF-8, but begin with 0 or are mostly control characters.
func readable(data []byte) bool {
	controls := 0
	for _, b := range data {
		if b < ' ' && b != '\t' && b != '\n' && b != '\r' {
			controls++
		}
	}
	return len(data) == 0 || data[0] != 0 && controls <= len(data)/2 && utf8.Valid(data)
}

// maxIndentDepth keeps the indented form from growing with the square of the nesting.
const maxIndentDepth = 32

// Indented returns the text, with JSON on several lines.
func (c Content) Indented() string {
	if c.Format != JSON && c.SchemaID == 0 {
		return c.Text
	}
	if _, depth := skipValue([]byte(c.Text)); depth > maxIndentDepth {
		return c.Text
	}
	var out bytes.Buffer
	if json.Indent(&out, []byte(c.Text), "", "  ") != nil {
		return c.Text
	}
	return out.String()
}

func (d *Decoder) match(ctx context.Context, r *kgo.Record, as Format) Match {
	return Match{Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UTC(), Headers: len(r.Headers),
		Key: d.Decode(ctx, r.Key, true, as, keyPreview), Value: d.Decode(ctx, r.Value, false, as, valuePreview)}
}
