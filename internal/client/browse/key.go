package browse

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
)

// testKey finds a key by its bytes, by the value that is shown for it, or by the JSON with which it was produced.
func (m *matcher) testKey(r *kgo.Record) (verdict, error) {
	q := m.query
	switch chosen := serde.Format(q.Formats.Key); {
	case q.Key == nil, r.Key != nil && bytes.Equal(r.Key, q.Key):
		return verdict{matched: true}, nil
	case m.hexKey != nil && bytes.Equal(r.Key, m.hexKey) && (q.Formats.Key == Hex || !readable(r.Key)):
		return verdict{matched: true}, nil
	case chosen == serde.UUID && r.Key != nil: // it has two forms
		decoded, err := chosen.Decode(r, serde.Key)
		return verdict{matched: err == nil && bytes.Equal(decoded.Text(), q.Key)}, nil
	case r.Key == nil, q.ExactKey, chosen != "" && chosen.Known():
		return verdict{}, nil
	}
	read, doubt := m.read(r, serde.Key)
	if read == nil {
		return verdict{matched: doubt == nil && m.isPlainKey(r.Key), doubt: doubt}, nil
	}
	// A string may be given without its quotes.
	if root := read.Document.Root(); root.Kind() >= document.String && bytes.Equal(root.Unquoted(), q.Key) {
		return verdict{matched: true}, nil
	}
	if m.wantedKey == nil {
		return verdict{}, nil
	}
	if same, err := m.evaluator.Same(m.wantedKey, &read.Document); same || err != nil {
		return verdict{matched: same}, err
	}
	if shown := m.otherwiseShown(r, serde.Key); shown != nil && serde.SameJSON(shown, q.Key) {
		return verdict{matched: true}, nil
	}
	// The texts are compared, since only they have the names of branches.
	return verdict{matched: bytes.Equal(m.encodeKey(r.Topic, read), read.JSON)}, nil
}

// keySchema identifies the schema of a key, and its Protobuf message. The topic selects the context of the id.
type keySchema struct {
	topic, message string
	id             int32
}

// maxEncodedKeyBytes limits the memory of a matcher's encodedKeys.
const maxEncodedKeyBytes = 1 << 20

// encodeKey returns what is shown for the query's key after it is written with the schema of a record's key, which adds
// the defaults. It returns nil if the schema refuses the key, or would add nothing.
func (m *matcher) encodeKey(topic string, read *serde.Reading) []byte {
	s := read.Schema
	if s.Type() == schema.JSON {
		return nil
	}
	id := keySchema{topic, read.Message, s.ID}
	if encoded, known := m.encodedKeys[id]; known {
		return encoded
	}
	if m.encodedKeys == nil || m.encodedKeyBytes > maxEncodedKeyBytes {
		m.encodedKeys, m.encodedKeyBytes = map[keySchema][]byte{}, 0
	}
	var encoded []byte
	if payload, err := s.Encode(m.query.Key, schema.Options{Message: read.Message}); err == nil {
		encoded, _ = s.Decode(payload, schema.Options{}) // no record shows a key that cannot be decoded
	}
	const entryBytes = 64
	m.encodedKeyBytes += entryBytes + cap(encoded)
	m.encodedKeys[id] = encoded
	return encoded
}

// isPlainKey compares JSON without a schema, which a list shows without white space, and a record's page indented.
func (m *matcher) isPlainKey(key []byte) bool {
	if m.wantedKey == nil || !serde.Structured(key) {
		return false
	}
	if valid, _ := document.Check(key); !valid {
		return false
	}
	m.scratch[0] = document.AppendCompact(m.scratch[0][:0], key)
	m.scratch[1] = document.AppendCompact(m.scratch[1][:0], m.query.Key)
	return bytes.Equal(m.scratch[0], m.scratch[1])
}

// ParseKey converts the key that a user looks for to a Query's Key.
func ParseKey(text string, as Format) ([]byte, error) {
	if format := serde.Format(as); format.Known() {
		return format.Encode(strings.TrimSpace(text))
	}
	return []byte(text), nil
}

// ParseHex parses hex digits, which may have spaces and the prefix 0x. The result is not nil.
func ParseHex(text string) ([]byte, error) {
	data, err := hex.AppendDecode([]byte{}, []byte(strings.TrimPrefix(strings.Join(strings.Fields(text), ""), "0x")))
	if err != nil {
		return nil, errors.New("enter pairs of hex digits, such as `00 ff 1a`")
	}
	return data, nil
}
