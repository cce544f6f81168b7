package sim

import "container/list"

const (
	pageBytes = 4096
	// readAheadPages is the minimum that a sequential read takes from the volume: 128 KiB, the default of Linux.
	readAheadPages = 32
)

// pageRun is a range of a file's pages, excluding end.
type pageRun struct{ first, end int64 }

// pagesOf returns the pages that n bytes at off touch.
func pagesOf(off, n int64) pageRun {
	if n <= 0 {
		return pageRun{}
	}
	return pageRun{off / pageBytes, (off + n + pageBytes - 1) / pageBytes}
}

func (r pageRun) bytes() int64 { return (r.end - r.first) * pageBytes }

// appendPage adds a page to ascending runs.
func appendPage(runs []pageRun, page int64) []pageRun {
	last := len(runs) - 1
	if last < 0 || runs[last].end != page {
		return append(runs, pageRun{page, page + 1})
	}
	runs[last].end++
	return runs
}

// pageKey identifies a page. It has the inode's number, because a pointer would keep deleted files in memory.
type pageKey struct {
	inode uint64
	page  int64
}

// pageCache tracks which pages can be read without the volume, and evicts the least recently used. It affects only the
// time of a read: the contents are the inode's. The zero value is empty.
type pageCache struct {
	pages map[pageKey]*list.Element
	byUse list.List // of pageKey, most recent first
}

// touch reports whether a page is cached, and if so counts it as used.
func (c *pageCache) touch(key pageKey) bool {
	e, ok := c.pages[key]
	if ok {
		c.byUse.MoveToFront(e)
	}
	return ok
}

// missing returns the pages that a read of n bytes at off takes from the volume, including those that it reads ahead.
func (c *pageCache) missing(f *inode, off, n, aheadPages int64) (runs []pageRun) {
	want := pagesOf(off, min(n, f.size-off))
	for page := want.first; page < want.end; page++ {
		if c.touch(pageKey{f.id, page}) {
			continue
		}
		sequential := c.pages[pageKey{f.id, page - 1}] != nil
		if sequential && len(runs) == 0 {
			want.end = min(max(want.end, page+aheadPages), pagesOf(0, f.size).end)
		}
		runs = appendPage(runs, page)
	}
	return runs
}

// add caches pages, and evicts what then exceeds limit bytes.
func (c *pageCache) add(f *inode, run pageRun, limit int64) {
	if c.pages == nil {
		c.pages = make(map[pageKey]*list.Element)
	}
	for page := run.first; page < run.end; page++ {
		key := pageKey{f.id, page}
		if !c.touch(key) {
			c.pages[key] = c.byUse.PushFront(key)
		}
	}
	for int64(len(c.pages))*pageBytes > limit {
		delete(c.pages, c.byUse.Remove(c.byUse.Back()).(pageKey))
	}
}

// evict discards pages, as a direct write to them does.
func (c *pageCache) evict(f *inode, run pageRun) {
	for page := run.first; page < run.end; page++ {
		key := pageKey{f.id, page}
		if e, ok := c.pages[key]; ok {
			c.byUse.Remove(e)
			delete(c.pages, key)
		}
	}
}
