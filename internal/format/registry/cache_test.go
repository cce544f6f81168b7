package registry

import (
	"testing"

	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

func TestCacheFollowsTheMemoryLimit(t *testing.T) {
	const memory = 256 << 20
	c := cache{memory: func() int64 { return memory }}
	for range maxCachedBytes / entryBytes {
		c.add(new(schemas.Schema), cached{bytes: entryBytes})
	}
	if got := c.bytes * schema.ParsedBytesPerByte; got > memory/16 || got < memory/32 {
		t.Errorf("got %d bytes of parsed schemas, want about %d", got, memory/16)
	}
}
