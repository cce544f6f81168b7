package wiring

import (
	"hash/maphash"
	"math"
	"slices"
	"sync"

	"millrace/internal/format/schema"
	"millrace/internal/format/schema/formats"
	"millrace/node"
)

// The limits of a schemaDecoder's cache.
const (
	maxDecoderSchemas = 1000
	// defaultDecoderBytes is the limit on the texts without a memory limit.
	defaultDecoderBytes = (64 << 20) / schema.ParsedBytesPerByte
)

// schemaDecoder parses schemas for validation on produce. Connections share its results. Under a memory limit they ask
// for a large schema with each batch, so a lookup must be cheap.
type schemaDecoder struct {
	mu     sync.Mutex
	parsed map[uint64]*decodedSchema
	bytes  int
	// memory is the broker's memory limit, if it is positive.
	memory int64
}

type decodedSchema struct {
	format string
	source schema.Source
	bytes  int
	parse  func() (schema.Schema, error)
}

var decoderSeed = maphash.MakeSeed()

// AddBroker sizes the process's budgets for decoding by a broker's memory limit, until remove is called.
func AddBroker(memory int64) (remove func()) { return schema.AddBroker(memory) }

// maxBytes returns the limit on the text of the cached schemas. Parsed, they take at most an eighth of the memory.
func (d *schemaDecoder) maxBytes() int {
	if d.memory <= 0 {
		return defaultDecoderBytes
	}
	return int(min(d.memory/8/schema.ParsedBytesPerByte, math.MaxInt32))
}

func (d *schemaDecoder) parse(s node.SchemaSource) (node.ParsedSchema, error) {
	source, key := schema.Source{Text: s.Text, Stored: true}, maphash.String(decoderSeed, s.Type)
	key ^= maphash.String(decoderSeed, s.Text)
	for _, i := range s.Imports {
		source.Imports = append(source.Imports, schema.Import(i))
		key = 31*key + maphash.Comparable(decoderSeed, i)
	}
	d.mu.Lock()
	entry := d.parsed[key]
	if entry == nil || !entry.has(s.Type, source) {
		entry = &decodedSchema{format: s.Type, source: source, bytes: source.Bytes()}
		entry.parse = sync.OnceValues(func() (schema.Schema, error) { return formats.Parse(schema.Type(s.Type), source) })
		d.add(key, entry)
	}
	d.mu.Unlock()
	return entry.parse()
}

func (e *decodedSchema) has(format string, source schema.Source) bool {
	return e.format == format && e.source.Text == source.Text && slices.Equal(e.source.Imports, source.Imports)
}

// add makes room by discarding the largest schemas, so that they do not displace the small ones of others.
func (d *schemaDecoder) add(key uint64, entry *decodedSchema) {
	if d.parsed == nil || len(d.parsed) >= maxDecoderSchemas {
		d.parsed, d.bytes = map[uint64]*decodedSchema{}, 0
	}
	d.discard(key)
	// A schema that exceeds the limit by itself leaves a quarter to the others.
	room := max(d.maxBytes()-entry.bytes, d.maxBytes()/4)
	for d.bytes > room {
		largest, bytes := key, -1
		for k, e := range d.parsed {
			if e.bytes > bytes {
				largest, bytes = k, e.bytes
			}
		}
		d.discard(largest)
	}
	d.parsed[key] = entry
	d.bytes += entry.bytes
}

func (d *schemaDecoder) discard(key uint64) {
	if old := d.parsed[key]; old != nil {
		d.bytes -= old.bytes
		delete(d.parsed, key)
	}
}
