package sim

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"millrace/internal/storage/diskwatch"
	"millrace/node/host"
)

const (
	// maxOperationBytes is the size above which a request counts as several operations, as on cloud volumes.
	maxOperationBytes = 256 << 10
	// maxQueuedBytes is how much of one request is queued at a time, since a device's queue has a limited depth.
	maxQueuedBytes = 32 * maxOperationBytes
	// sendfileBytes is how much of a file range is read before it is sent.
	sendfileBytes = 1 << 20
)

// VolumeRequest is work for a volume of limited [Hardware]; see [Options.VolumeRequests].
type VolumeRequest struct {
	// Task names the task that caused the work. For the dirty pages of a sync, that is the file's last writer.
	Task string
	// Path is the file's name, or "" for the flush that ends a sync.
	Path              string
	Read              bool
	Bytes, Operations int64
	// The request occupies the volume from Start to End, in the time of [World.Now].
	Start, End time.Duration
}

// volume is the queue of a volume.
type volume struct {
	resource
	// The last commit of its file system's journal occupies it from commitStart to commitEnd.
	commitStart, commitEnd int64
}

// dirtyPages are the pages of a file that its next sync must write.
type dirtyPages struct {
	task, path string
	pages      map[int64]bool
}

func (h diskHandle) limited() bool { return h.d.node.hardware != nil }

func (h diskHandle) volume() *volume {
	if h.wal {
		return &h.d.walVolume
	}
	return &h.d.dataVolume
}

// occupy waits until the handle's volume has served a request for contiguous bytes.
func (h diskHandle) occupy(r VolumeRequest) {
	w, limits := h.inc.world, h.d.node.hardware
	for left := r.Bytes; left > 0 && !h.inc.dead; left -= r.Bytes {
		r.Bytes = min(left, maxQueuedBytes)
		r.Operations = (r.Bytes + maxOperationBytes - 1) / maxOperationBytes
		ns := max(timeFor(r.Bytes, limits.Bandwidth), timeFor(r.Operations, limits.IOPS))
		end := h.volume().reserve(w.now, ns)
		if report := w.options.VolumeRequests; report != nil {
			r.Start, r.End = time.Duration(end-ns), time.Duration(end)
			report(h.d.node, r)
		}
		w.sleep(end-w.now, "waits for the volume")
	}
}

// latency returns the span that begin adds to a request which the volume has served. Leaving the latency to begin
// lets the faults that slow a disk multiply it.
func (h diskHandle) latency(durable bool) [2]int64 {
	profile, ns := &h.inc.world.disk, int64(h.d.node.hardware.Latency)
	if durable {
		ns *= max(1, profile.times)
	}
	return [2]int64{profile.cached[0] + ns, profile.cached[1] + ns}
}

// chargeRead waits for the volume's part of a read, and returns the span of the remaining time.
func (f *file) chargeRead(off, n int64) [2]int64 {
	if f.direct() {
		f.disk.occupy(VolumeRequest{Task: f.world().Task(), Path: f.name, Read: true, Bytes: min(n, f.node.size-off)})
		return f.disk.latency(false)
	}
	if f.loadPages(off, n, readAheadPages) {
		return f.disk.latency(false)
	}
	return f.world().disk.cached
}

// loadPages reads the uncached pages of a range from the volume, and reports whether there were any.
func (f *file) loadPages(off, n, aheadPages int64) bool {
	d := f.disk.d
	missing := d.cache.missing(f.node, off, n, aheadPages)
	for _, run := range missing {
		f.disk.occupy(VolumeRequest{Task: f.world().Task(), Path: f.name, Read: true, Bytes: run.bytes()})
		d.cache.add(f.node, run, d.node.hardware.PageCache)
	}
	return len(missing) > 0
}

// Cached implements host.PageLoader. A disk without limits has no page cache.
func (f *file) Cached(off, n int64) bool {
	return f.disk.limited() && len(f.disk.d.cache.missing(f.node, off, n, 0)) == 0
}

// Load implements host.PageLoader.
func (f *file) Load(off, n int64) {
	span := f.world().disk.cached
	if f.disk.limited() && f.loadPages(off, n, 0) {
		span = f.disk.latency(false)
	}
	_ = f.disk.begin("disk.read", span, 0) // the later read of the range fails too
}

// chargeSend waits until the start of a range can be sent from the page cache, and returns the length of that part.
// wrapped is the sender's handle of f, whose observer sees the wait as a read.
func (f *file) chargeSend(wrapped host.File, off, n int64) int64 {
	n = min(n, sendfileBytes)
	read := diskwatch.BeginRead(wrapped)
	if f.loadPages(off, n, readAheadPages) {
		f.world().sleep(int64(f.disk.d.node.hardware.Latency), "waits for the volume")
	}
	read.End()
	return n
}

// chargeWrite waits for the volume's part of a write, and returns the span of the remaining time. A buffered write only
// marks pages as dirty.
func (f *file) chargeWrite(off, n int64) [2]int64 {
	d, w, run := f.disk.d, f.world(), pagesOf(off, n)
	if f.direct() {
		d.cache.evict(f.node, run)
	} else {
		d.cache.add(f.node, run, d.node.hardware.PageCache)
	}
	if f.direct() || f.mode.Durable {
		f.disk.occupy(VolumeRequest{Task: w.Task(), Path: f.name, Bytes: run.bytes()})
		return f.disk.latency(f.mode.Durable)
	}
	if f.node.dirty == nil {
		f.node.dirty = &dirtyPages{pages: make(map[int64]bool)}
	}
	f.node.dirty.task, f.node.dirty.path = w.Task(), f.name
	for page := run.first; page < run.end; page++ {
		f.node.dirty.pages[page] = true
	}
	return w.disk.cached
}

// chargeSync waits until the volume has written the dirty pages of the files, and one page for the file system's
// journal. It returns the span of the remaining time.
func (h diskHandle) chargeSync(files []*inode) [2]int64 {
	slices.SortFunc(files, func(a, b *inode) int { return cmp.Compare(a.id, b.id) })
	for _, f := range files {
		dirty := f.dirty
		if dirty == nil {
			continue
		}
		f.dirty = nil
		var runs []pageRun
		for _, page := range slices.Sorted(maps.Keys(dirty.pages)) {
			if page*pageBytes < f.size { // a truncation has discarded the others
				runs = appendPage(runs, page)
			}
		}
		for _, run := range runs {
			h.occupy(VolumeRequest{Task: dirty.task, Path: dirty.path, Bytes: run.bytes()})
		}
	}
	h.commitJournal()
	return h.latency(true)
}

// commitJournal waits for a commit that begins after the call. As in ext4 and XFS, all syncs that arrive until then
// share it.
func (h diskHandle) commitJournal() {
	w, v, limits := h.inc.world, h.volume(), h.d.node.hardware
	if w.now < v.commitStart {
		w.sleep(v.commitEnd-w.now, "waits for the volume")
		return
	}
	v.commitStart = max(v.busyUntil, w.now)
	v.commitEnd = v.commitStart + max(timeFor(pageBytes, limits.Bandwidth), timeFor(1, limits.IOPS))
	h.occupy(VolumeRequest{Task: w.Task(), Bytes: pageBytes})
}
