package wiring

import (
	"crypto/sha256"
	"fmt"
	"sync"

	"millrace/internal/format/schema"
	"millrace/internal/format/schema/formats"
	"millrace/node"
)

// The cache of a schemaDecoder is emptied when it exceeds one of these limits.
const (
	maxDecoderSchemas = 1000
	maxDecoderBytes   = (64 << 20) / schema.ParsedBytesPerByte // of schema text
)

// schemaDecoder parses schemas for validation on produce. Connections share its results.
type schemaDecoder struct {
	mu     sync.Mutex
	parsed map[[sha256.Size]byte]func() (schema.Schema, error)
	bytes  int
	// memory is the broker's memory limit, if it is positive.
	memory int64
}

// maxBytes returns the limit on the text of the cached schemas. Parsed, they take at most a sixteenth of the memory.
func (d *schemaDecoder) maxBytes() int {
	if d.memory <= 0 {
		return maxDecoderBytes
	}
	return int(min(d.memory/16/schema.ParsedBytesPerByte, maxDecoderBytes))
}

func (d *schemaDecoder) parse(s node.SchemaSource) (node.ParsedSchema, error) {
	source, size := schema.Source{Text: s.Text, Stored: true}, len(s.Text)
	h := sha256.New()
	fmt.Fprintf(h, "%q%q", s.Type, s.Text)
	for _, i := range s.Imports {
		source.Imports = append(source.Imports, schema.Import(i))
		size += len(i.Text)
		fmt.Fprintf(h, "%q%q", i.Name, i.Text)
	}
	key := [sha256.Size]byte(h.Sum(nil))

	d.mu.Lock()
	parse, ok := d.parsed[key]
	if !ok {
		if d.parsed == nil || len(d.parsed) >= maxDecoderSchemas || d.bytes+size > d.maxBytes() {
			d.parsed, d.bytes = map[[sha256.Size]byte]func() (schema.Schema, error){}, 0
		}
		parse = sync.OnceValues(func() (schema.Schema, error) { return formats.Parse(schema.Type(s.Type), source) })
		d.parsed[key], d.bytes = parse, d.bytes+size
	}
	d.mu.Unlock()
	return parse()
}
