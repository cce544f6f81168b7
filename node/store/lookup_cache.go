package store

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/shard"
)

// LookupCache remembers the last successful Lookup of one partition. The zero value is empty.
type LookupCache struct {
	topic      *catalog.Topic
	generation shard.Generation
	found      Partition
}

// LookupCached is Lookup for a caller that asks for the same partition again and again. t is from the caller's current image.
func (s *Set) LookupCached(c *LookupCache, t *catalog.Topic, index int32) (Partition, wire.ErrorCode) {
	var before shard.Generation
	was := c.found.Shard
	if was != nil {
		if before = was.Generation(); c.topic == t && c.generation == before && c.found.Log.Whole() {
			return c.found, wire.ErrNone
		}
	}
	found, code := s.Lookup(t.ID, index)
	*c = LookupCache{}
	if code == wire.ErrNone {
		c.found = found
		// A generation vouches only for a lookup that came after it, so the first lookup in a shard just finds the shard.
		if found.Shard == was {
			c.topic, c.generation = t, before
		}
	}
	return found, code
}
