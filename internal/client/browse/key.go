package browse

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/serde"
)

// testKey finds a key by its bytes, or by the value that is shown for it.
func (m *matcher) testKey(r *kgo.Record) (verdict, error) {
	q := m.query
	switch chosen := serde.Format(q.Formats.Key); {
	case q.Key == nil, r.Key != nil && bytes.Equal(r.Key, q.Key):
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
	same, err := m.evaluator.Same(m.wantedKey, &read.Document)
	return verdict{matched: same}, err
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
