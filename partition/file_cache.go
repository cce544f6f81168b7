package partition

import (
	"errors"
	"fmt"
	"time"

	"millrace/internal/base/tasks"
	"millrace/node/host"
)

// handle is a segment file and its index, open for buffered reads. The file cache and each reader hold a reference; the
// last release closes the files.
type handle struct {
	file host.File
	// index is nil when the segment has no index file yet.
	index host.File
	// indexBytes is the size that the index file had when it was opened.
	indexBytes int64
	// checked has a counter for each Shared.verifiedBytes of segment.unverifiedBytes. It is non-zero once they are
	// verified.
	checked []*host.Counter
	ref     *host.Ref
	uses    *host.Counter
	// loading is held while pages are loaded, so that a reader waits for a prefetch instead of repeating it.
	loading tasks.Lock
}

// filesOp is a request to the file cache task. Exactly one of open and evict is set.
type filesOp struct {
	open *segment
	// withIndex has a cached handle reopened if it was opened before the index file existed.
	withIndex bool
	opened    *host.Future[openResult]
	evict     *segment
}

type openResult struct {
	handle *handle
	err    error
}

// fileCache is the task that opens segments for reading. It caches at most Options.OpenFiles handles.
type fileCache struct {
	shared *Shared
	queue  *host.Queue[filesOp]
	// open holds the cached handles; the first is the next candidate for eviction.
	open []openRead
	// handles counts the open handles, including evicted ones that readers still hold.
	handles *host.Counter
	// nextLog is the earliest time at which a failure to open is logged again.
	nextLog host.Instant
}

type openRead struct {
	seg    *segment
	handle *handle
	// lastUses is the value of handle.uses when closeOne last examined the handle.
	lastUses int64
}

func (f *fileCache) post(op filesOp) {
	if !f.queue.Post(op) && op.opened != nil {
		op.opened.Set(openResult{err: ErrDropped})
	}
}

func (f *fileCache) run() {
	var ops []filesOp
	for {
		more := true
		ops, more = f.queue.Take(ops[:0])
		if !more {
			break
		}
		for i := range ops {
			f.execute(&ops[i])
		}
		clear(ops)
	}
	for len(f.open) > 0 {
		f.close(0)
	}
}

func (f *fileCache) execute(op *filesOp) {
	if op.evict != nil {
		f.evict(op.evict)
		return
	}
	h := op.open.handle.Load()
	if h != nil && op.withIndex && h.index == nil {
		f.evict(op.open)
		h = nil
	}
	if h == nil {
		var err error
		if h, err = f.openHandle(op.open); err != nil {
			f.logFailure(err)
			op.opened.Set(openResult{err: err})
			return
		}
	}
	h.ref.Acquire() // the reader's reference; cannot fail while the handle is cached
	op.opened.Set(openResult{handle: h})
}

// logFailure logs at most once a minute, since clients retry at once. A missing file may belong to a partition that is being dropped.
func (f *fileCache) logFailure(err error) {
	h := f.shared.host
	now := h.Clock.Now()
	if errors.Is(err, host.ErrNotExist) || now < f.nextLog {
		return
	}
	f.nextLog = now.Add(time.Minute)
	h.Log.Error("cannot open a segment for reading", "error", err, "open segments", f.handles.Load())
}

func (f *fileCache) openHandle(g *segment) (*handle, error) {
	for len(f.open) >= f.shared.o.OpenFiles {
		f.closeOne()
	}
	disk := f.shared.host.Disk
	file, err := disk.Open(g.name+logSuffix, host.Mode{ReadOnly: true})
	if err != nil {
		return nil, fmt.Errorf("open segment %s: %w", g.name, err)
	}
	h := &handle{file: file, uses: host.NewCounter(f.shared.host.Tasks), loading: tasks.NewLock(f.shared.host.Tasks)}
	for range (g.unverifiedBytes + f.shared.verifiedBytes - 1) / f.shared.verifiedBytes {
		h.checked = append(h.checked, host.NewCounter(f.shared.host.Tasks))
	}
	h.index, err = disk.Open(g.name+indexSuffix, host.Mode{ReadOnly: true})
	if err == nil {
		h.indexBytes, err = h.index.Size()
	}
	if err != nil && !errors.Is(err, host.ErrNotExist) {
		file.Close()
		return nil, fmt.Errorf("open index of segment %s: %w", g.name, err)
	}
	f.handles.Add(1)
	h.ref = host.NewRef(f.shared.host.Tasks, func() {
		h.close()
		f.handles.Add(-1)
	})
	g.handle.Store(h)
	f.open = append(f.open, openRead{seg: g, handle: h})
	return h, nil
}

func (h *handle) close() {
	h.file.Close()
	if h.index != nil {
		h.index.Close()
	}
}

// closeOne evicts one handle by the second-chance algorithm: a handle that was used since it was last examined moves to
// the back of the queue.
func (f *fileCache) closeOne() {
	for range f.open {
		o := f.open[0]
		uses := o.handle.uses.Load()
		if uses == o.lastUses {
			break
		}
		o.lastUses = uses
		f.open = append(f.open[1:], o)
	}
	f.close(0)
}

func (f *fileCache) close(i int) {
	o := f.open[i]
	f.open = append(f.open[:i], f.open[i+1:]...)
	o.seg.handle.Store(nil)
	o.handle.ref.Release()
}

func (f *fileCache) evict(g *segment) {
	for i := range f.open {
		if f.open[i].seg == g {
			f.close(i)
			return
		}
	}
}

// acquireHandle returns the segment's file, open for reading. The caller must have pinned g, and must release the
// handle.
func (s *Shared) acquireHandle(g *segment, withIndex bool) (*handle, error) {
	h := g.handle.Load()
	if h != nil && (!withIndex || h.index != nil) && h.ref.Acquire() {
		h.uses.Add(1)
		return h, nil
	}
	result := host.NewFuture[openResult](s.host.Tasks)
	s.files.post(filesOp{open: g, withIndex: withIndex, opened: result})
	o := result.Get()
	return o.handle, o.err
}
