package tables

import (
	"slices"
	"time"

	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/tables/commit"
)

// minCacheIdle is how long a partition's cache is unused before another may have its memory. Rounds visit partitions in
// turn, so evicting the least recently used at once would make every read a miss.
const minCacheIdle = 10 * time.Minute

// fileCaches shares a limit among the commit.FileCache of all partitions. What does not fit is read again when needed.
type fileCaches struct {
	clock host.Clock
	lock  tasks.Lock
	free  int64
	// idle has the caches that no conversion is using, the longest unused first.
	idle []idleCache
}

type cacheKey struct {
	topic     catalog.ID
	partition int32
}

type idleCache struct {
	cacheKey
	cache *commit.FileCache
	since host.Instant
}

// take returns a cache that belongs to the caller until put.
func (c *fileCaches) take(key cacheKey) *commit.FileCache {
	cache := &commit.FileCache{Reserve: c.reserve}
	c.lock.Do(func() {
		if i := slices.IndexFunc(c.idle, func(e idleCache) bool { return e.cacheKey == key }); i >= 0 {
			cache = c.idle[i].cache
			c.idle = slices.Delete(c.idle, i, i+1)
		}
	})
	return cache
}

func (c *fileCaches) put(key cacheKey, cache *commit.FileCache) {
	now := c.clock.Now()
	if cache.Bytes() > 0 {
		c.lock.Do(func() { c.idle = append(c.idle, idleCache{key, cache, now}) })
	}
}

func (c *fileCaches) reserve(bytes int64) (granted bool) {
	now := c.clock.Now()
	c.lock.Do(func() {
		for bytes > c.free && len(c.idle) > 0 && now.Sub(c.idle[0].since) >= minCacheIdle {
			c.free += c.idle[0].cache.Bytes()
			c.idle = slices.Delete(c.idle, 0, 1)
		}
		if granted = bytes <= c.free; granted {
			c.free -= bytes
		}
	})
	return granted
}
