package registry

import (
	"crypto/sha256"
	"fmt"
	"sync"

	"millrace/internal/format/schema"
	"millrace/internal/format/schema/formats"
	"millrace/node/schemas"
)

const (
	// maxCachedBytes limits the texts of the cached schemas.
	maxCachedBytes = (64 << 20) / schema.ParsedBytesPerByte
	// entryBytes is the least that a cached schema counts for.
	entryBytes = 512
)

type digest = [sha256.Size]byte

// cache holds what parsing a stored schema gives. Its keys are the schemas of the image, which are immutable; a version that is
// referred to cannot be deleted, so their imports do not change either.
type cache struct {
	// memory is Options.Memory.
	memory func() int64

	mu     sync.RWMutex
	parsed map[*schemas.Schema]cached
	bytes  int
	// identities outlive parsed, since a lookup compares a schema with all versions of its subject.
	identities map[*schemas.Schema]digest
}

type cached struct {
	schema schema.Schema
	err    error
	bytes  int
}

// source resolves a schema's references, and returns the size of all texts.
func source(m *schemas.Image, context string, c schemas.Content, stored bool) (src schema.Source, bytes int, err error) {
	imports, err := m.Imports(context, c.References)
	src, bytes = schema.Source{Text: c.Text, Stored: stored}, len(c.Text)
	for _, i := range imports {
		src.Imports = append(src.Imports, schema.Import{Name: i.Name, Text: i.Text, Fallback: i.Fallback})
		bytes += len(i.Text)
	}
	return src, bytes, err
}

func (c *cache) parse(m *schemas.Image, s *schemas.Schema) (schema.Schema, error) {
	c.mu.RLock()
	entry, ok := c.parsed[s]
	c.mu.RUnlock()
	if ok {
		return entry.schema, entry.err
	}
	src, bytes, err := source(m, s.Context, s.Content, true)
	if err != nil {
		return nil, err // not cached: the missing reference may still arrive
	}
	entry.bytes = bytes + entryBytes
	entry.schema, entry.err = formats.Parse(schema.Type(s.Type), src)
	c.add(s, entry)
	return entry.schema, entry.err
}

// limit returns the limit on the texts. Parsed, they take at most a sixteenth of the broker's memory.
func (c *cache) limit() int {
	if c.memory == nil || c.memory() <= 0 {
		return maxCachedBytes
	}
	return int(min(c.memory()/16/schema.ParsedBytesPerByte, maxCachedBytes))
}

// add evicts entries at random.
func (c *cache) add(s *schemas.Schema, entry cached) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.parsed == nil {
		c.parsed = map[*schemas.Schema]cached{}
	}
	for old, e := range c.parsed {
		if c.bytes+entry.bytes <= c.limit() {
			break
		}
		c.bytes -= e.bytes
		delete(c.parsed, old)
	}
	c.bytes += entry.bytes - c.parsed[s].bytes
	c.parsed[s] = entry
}

func identityOf(s schema.Schema) digest { return sha256.Sum256([]byte(s.Identity())) }

// identity is zero for a schema that cannot be parsed.
func (c *cache) identity(m *schemas.Image, s *schemas.Schema) digest {
	c.mu.RLock()
	id, ok := c.identities[s]
	c.mu.RUnlock()
	if ok {
		return id
	}
	parsed, err := c.parse(m, s)
	if err != nil {
		return id
	}
	id = identityOf(parsed)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.identities == nil || len(c.identities) > 2*m.Len()+100 { // mostly deleted schemas
		c.identities = map[*schemas.Schema]digest{}
	}
	c.identities[s] = id
	return id
}

func unparsable(s *schemas.Schema, err error) string {
	return fmt.Sprintf("the stored schema with id %d cannot be parsed: %v", s.ID, err)
}
