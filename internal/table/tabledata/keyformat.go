package tabledata

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/node/schemas"
)

// KeyFormat is one way in which the keys of an upsert table were written.
type KeyFormat struct {
	// Prefix is what each such key begins with: its schema id, or its schema. It is empty for keys with neither.
	Prefix []byte `json:"prefix,omitempty"`
	// Shape is equal in two formats if a key has the same bytes after their prefixes.
	Shape string `json:"shape"`
	// Partition and Offset locate the first record that the table met with it.
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// Same ignores where the formats were met.
func (f KeyFormat) Same(other KeyFormat) bool {
	return f.Shape == other.Shape && bytes.Equal(f.Prefix, other.Prefix)
}

func (f *KeyFormat) begins(key []byte) bool {
	return len(f.Prefix) > 0 && bytes.HasPrefix(key, f.Prefix)
}

// KeyIdentity says which keys have the same row. It needs no registry, which can change.
type KeyIdentity struct {
	// Formats are those of the table's keys, oldest first. A key counts as if it were written in the first, so recording
	// a format changes the hash of no key that the table has.
	Formats []KeyFormat
	// Payload ignores any schema id.
	Payload bool
}

// Hash identifies the row of a key, which must not be null.
func (k *KeyIdentity) Hash(key []byte) KeyHash {
	for i := 1; i < len(k.Formats); i++ {
		if f := &k.Formats[i]; f.begins(key) {
			key = slices.Concat(k.Formats[0].Prefix, key[len(f.Prefix):])
			break
		}
	}
	if k.Payload {
		key = KeyPayload(key)
	}
	return HashKey(key)
}

// NewKeyFormat returns the format of the key of the last record of Upsert, or nil if it is among the known ones.
// A key without a schema has a format only in a change event, so a stray record does not count as a migration.
func (c *Converter) NewKeyFormat(r *Record, known []KeyFormat) (*KeyFormat, error) {
	if r.Key == nil || c.key.Lookup == nil {
		return nil, nil
	}
	for i := range known {
		if known[i].begins(r.Key) {
			return nil, nil
		}
	}
	s, payload, err := c.keySchema(r.Key)
	switch {
	case err != nil:
		return nil, err
	case s != nil:
		prefix := bytes.Clone(r.Key[:len(r.Key)-len(payload)])
		return &KeyFormat{Prefix: prefix, Shape: keyShape(s, payload), Partition: r.Partition, Offset: r.Offset}, nil
	case c.value.arena.change.op == noEvent:
		return nil, nil
	}
	var complete bool
	c.scratch, complete = appendPlainShape(c.scratch[:0], r.Key)
	if !complete || bytes.Equal(c.scratch, c.plainKey) {
		return nil, nil
	}
	sum := sha256.Sum256(c.scratch)
	format := KeyFormat{Shape: shortDigest(sum[:]), Partition: r.Partition, Offset: r.Offset}
	if !slices.ContainsFunc(known, format.Same) {
		return &format, nil
	}
	c.plainKey = bytes.Clone(c.scratch)
	return nil, nil
}

// keySchema returns nil unless a key carries its schema, or begins with the id of one that is tied to the topic.
func (c *Converter) keySchema(key []byte) (_ *cachedSchema, rest []byte, _ error) {
	ref, payload, framed := unframe(key, nil, schemas.KeyHeader)
	if !framed {
		s, _ := c.key.findEmbedded(key)
		if s == nil {
			return nil, nil, nil
		}
		return s, key[len(c.key.embedded.prefix):], nil
	}
	if !c.key.HasSubject {
		return nil, nil, nil
	}
	s, err := c.key.lookup(ref)
	if err != nil || s.missing || s.Guessed {
		return nil, nil, err
	}
	return s, payload, nil
}

// keyShape gives a schema whose type is unknown a shape of its own.
func keyShape(s *cachedSchema, payload []byte) string {
	digest := sha256.New()
	if t, ok := literalType(s, payload); ok {
		fmt.Fprint(digest, s.text != "")
		writeEncoding(digest, t)
	} else {
		fmt.Fprint(digest, s.ref, s.text)
	}
	return shortDigest(digest.Sum(nil))
}

func literalType(s *cachedSchema, payload []byte) (_ SourceType, ok bool) {
	if s.Source == nil {
		return SourceType{}, false
	}
	message, _, err := s.Source.RowMessage(payload, s.MixedIndexes)
	if err != nil {
		return SourceType{}, false
	}
	d, err := literalDecoder(s.Source, message)
	return d.Type, err == nil
}

// writeEncoding must write the same in later releases. Integers of any width have the same bytes in all formats. Names
// count although Avro does not send them: a renamed column cannot be told from another one.
func writeEncoding(w io.Writer, t SourceType) {
	if t.Kind == iceberg.Int {
		t.Kind = iceberg.Long
	}
	fmt.Fprintf(w, "(%d %d %d %q %q %d", t.Kind, t.Scale, t.Length, t.Encoding, t.Logical.Name, t.Logical.Scale)
	for _, f := range t.Fields {
		fmt.Fprintf(w, " %q %d", f.Name, f.Number)
		writeEncoding(w, f.Type)
	}
	fmt.Fprint(w, ")")
}

func shortDigest(sum []byte) string { return fmt.Sprintf("%x", sum[:6]) }

// appendPlainShape appends the members of a JSON key, and which of them are strings. A null does not show that.
func appendPlainShape(shape, key []byte) (_ []byte, complete bool) {
	shape = append(shape, "plain"...)
	for name, value := range jsonMembers(key) {
		if string(value) == "null" {
			return shape, false
		}
		shape = append(append(shape, ','), name...)
		if bytes.HasPrefix(value, []byte{'"'}) {
			shape = append(shape, '"')
		}
	}
	return shape, true
}

// KeySchemas counts the schemas by which the table has decoded keys.
func (l Layout) KeySchemas() (int, error) {
	h, err := parseHistory(l)
	if err != nil {
		return 0, err
	}
	var ids []int32
	for _, f := range l.Schema.Fields {
		if column := h.Columns[f.ID]; column != nil && column.OfKey {
			for _, t := range h.usersOf(column, DecodedKeyColumn) {
				ids = append(ids, t.Schema)
			}
		}
	}
	slices.Sort(ids)
	return len(slices.Compact(ids)), nil
}
