package remote

import (
	"errors"

	"millrace/internal/base/tasks"
	"millrace/node/host"
)

// maxAhead is the number of blocks up to which the read-ahead of a sequential reader grows.
const maxAhead = 24

// ErrNoStore is the error of a remote read on a broker without an object store.
var ErrNoStore = errors.New("the records are in remote storage, but this broker has no remote.storage.url")

// Index returns the index of an extent, or a *Loading error. The cache may be nil.
func (c *Cache) Index(dir string, extent *Extent) (x *Index, err error) {
	if c == nil {
		return nil, ErrNoStore
	}
	c.lock.Do(func() {
		e := c.want(dir, extent, nil, -1)
		if e.in != &c.ready {
			err = &Loading{e.done, e.failure}
			return
		}
		x = e.index
		c.markRead(e)
	})
	return x, err
}

// Pin keeps a verified block in memory until Release.
type Pin struct {
	Bytes []byte
	// Finished tells Release that the reader will not come back for the rest of the block.
	Finished bool
	cache    *Cache
	entry    *entry
}

// Block returns a block of the first of some consecutive extents, whose index is x, or a *Loading error. With sequential it also
// downloads the blocks that follow.
func (c *Cache) Block(dir string, extents []Extent, x *Index, number int, sequential bool) (p *Pin, err error) {
	c.lock.Do(func() {
		e := c.want(dir, &extents[0], x, number)
		if e.in == &c.ready {
			e.pins++
			p = &Pin{Bytes: e.data.Bytes(), cache: c, entry: e}
		} else {
			err = &Loading{e.done, e.failure}
		}
		if sequential && e.failure == nil {
			c.prefetch(dir, extents, x, number+1, e.ahead)
		}
	})
	return p, err
}

// prefetch starts the downloads of n blocks. It uses at most half of the budget, and nothing that a reader waits for.
func (c *Cache) prefetch(dir string, extents []Extent, x *Index, number, n int) {
	for left := n; left > 0 && c.waiting.Len() == 0 && c.unread < c.budget/2; {
		if number < len(x.Blocks) {
			e := c.want(dir, &extents[0], x, number)
			e.ahead = max(e.ahead, min(4*n, maxAhead))
			number, left = number+1, left-1
			if left == 0 && n == maxAhead && len(extents) > 1 { // or the read-ahead would stall at each extent's end
				c.want(dir, &extents[1], nil, -1)
			}
			continue
		}
		if extents = extents[1:]; len(extents) == 0 {
			return
		}
		if e := c.want(dir, &extents[0], nil, -1); e.in == &c.ready {
			x, number = e.index, 0
		} else {
			left -= 1 + int(extents[0].Bytes)/c.client.blockBytes
		}
	}
}

// Release ends the use of Bytes.
func (p *Pin) Release() {
	c := p.cache
	c.lock.Do(func() {
		p.entry.pins--
		if p.Finished {
			c.markRead(p.entry)
		}
		if p.entry.pins == 0 && c.client.Tasks.Stopped() {
			c.remove(p.entry)
		}
		c.startDownloads()
	})
}

// Await repeats a read while it returns a *Loading error, until the deadline or a permanent failure.
func (c *Cache) Await(deadline host.Instant, read func() error) error {
	for {
		err := read()
		loading, ok := errors.AsType[*Loading](err)
		if !ok {
			return err
		}
		left := deadline.Sub(c.client.host.Clock.Now())
		if left <= 0 || loading.Permanent() || c.client.Tasks.Stopped() {
			return err
		}
		tasks.Await(c.client.Tasks, loading.Done, left)
	}
}
