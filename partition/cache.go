package partition

import "millrace/node/host"

// cache holds a writer's chunks that are in their files and stay in memory for readers. Large chunks lie outside of the heap, and may be
// many. Small ones do not, and their number is what they cost: they have a bound of their own.
type cache struct {
	shared       *Shared
	small, large pile
}

// pile is chunks of one kind, oldest first.
type pile struct {
	chunks []*chunk
	bytes  int64
}

// add takes over a hold of a chunk. It returns false when the caches of the other writers must give up something.
func (c *cache) add(one *chunk) bool {
	p, all := c.pile(one)
	p.chunks = append(p.chunks, one)
	p.bytes += int64(len(one.mem))
	all.Add(int64(len(one.mem)))
	c.shared.cacheBudget.written.Add(int64(len(one.mem)))
	return c.trim()
}

// pile is where a chunk belongs, and what all writers have there.
func (c *cache) pile(one *chunk) (*pile, *host.Counter) {
	if one.buf.Outside() {
		return &c.large, c.shared.cacheBudget.large
	}
	return &c.small, c.shared.cacheBudget.small
}

// trim gives up the oldest chunks while the caches of the node are too large, down to this one's share. It returns false when the
// others must give up something.
func (c *cache) trim() bool {
	r, writers := c.shared.cacheBudget, int64(len(c.shared.writers))
	bound := r.limit()
	small := min(bound, max(leastCache, r.fixed))
	done := c.small.trim(r.small, small, small/writers)
	bound = max(0, bound-r.small.Load())
	return c.large.trim(r.large, bound, bound/writers) && done
}

// trim gives up the oldest chunks while all writers have more than a bound, and this one more than its share. It returns whether that
// was enough.
func (p *pile) trim(all *host.Counter, bound, share int64) bool {
	n, over := 0, all.Load() > bound
	for ; over && n < len(p.chunks) && p.bytes > share; n++ {
		over = p.giveUp(n, all) > bound
	}
	p.chunks = p.chunks[n:]
	return !over
}

// giveUp lets go of a chunk, and returns what all writers have left.
func (p *pile) giveUp(i int, all *host.Counter) int64 {
	one := p.chunks[i]
	p.chunks[i] = nil
	p.bytes -= int64(len(one.mem))
	left := all.Add(-int64(len(one.mem)))
	one.ref.Release()
	return left
}

// clear gives up everything.
func (c *cache) clear() {
	for _, p := range []*pile{&c.small, &c.large} {
		for _, one := range p.chunks {
			one.ref.Release()
		}
		p.chunks = nil
	}
}
