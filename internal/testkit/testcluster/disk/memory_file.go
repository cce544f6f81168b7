package disk

import (
	"bytes"
	"errors"
	"io"
	"maps"

	"millrace/node/host"
)

const pageBytes = 4096

var (
	zeroPage    [pageBytes]byte
	errReadOnly = errors.New("the file is open for reading only")
)

// memoryFile is an open file of Memory. The disk's mutex guards it.
type memoryFile struct {
	disk                    *Memory
	entry                   *entry
	readOnly, locks, closed bool
}

func (f *memoryFile) use(writes bool, do func(*entry)) error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	switch {
	case f.closed:
		return host.ErrClosed
	case writes && f.readOnly:
		return errReadOnly
	}
	do(f.entry)
	return nil
}

func (f *memoryFile) ReadAt(p []byte, off int64) (n int, err error) {
	err = f.use(false, func(e *entry) {
		for rest := p[:max(min(int64(len(p)), e.size-off), 0)]; n < len(rest); {
			at := off + int64(n)
			page := e.pages[at/pageBytes]
			if page == nil {
				page = &zeroPage
			}
			n += copy(rest[n:], page[at%pageBytes:])
		}
	})
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return n, err
}

func (f *memoryFile) WriteAt(off int64, slices ...[]byte) error {
	return f.use(true, func(e *entry) {
		for _, s := range slices {
			for len(s) > 0 {
				n := min(int64(len(s)), pageBytes-off%pageBytes)
				e.writePage(off, s[:n])
				s, off = s[n:], off+n
				e.size = max(e.size, off)
			}
		}
	})
}

// writePage writes bytes that lie within one page.
func (e *entry) writePage(off int64, b []byte) {
	page := e.pages[off/pageBytes]
	if page == nil {
		if bytes.Equal(b, zeroPage[:len(b)]) {
			return
		}
		if e.pages == nil {
			e.pages = map[int64]*[pageBytes]byte{}
		}
		page = new([pageBytes]byte)
		e.pages[off/pageBytes] = page
	}
	copy(page[off%pageBytes:], b)
}

func (f *memoryFile) Truncate(size int64) error {
	return f.use(true, func(e *entry) {
		maps.DeleteFunc(e.pages, func(i int64, _ *[pageBytes]byte) bool { return i*pageBytes >= size })
		if last := e.pages[size/pageBytes]; last != nil {
			clear(last[size%pageBytes:])
		}
		e.size = size
	})
}

func (f *memoryFile) Size() (size int64, err error) {
	err = f.use(false, func(e *entry) { size = e.size })
	return size, err
}

func (f *memoryFile) Allocate(int64) error { return f.use(true, func(*entry) {}) }
func (f *memoryFile) Sync() error          { return f.use(false, func(*entry) {}) }

func (f *memoryFile) Close() error {
	return f.use(false, func(e *entry) { f.closed, e.locked = true, e.locked && !f.locks })
}
