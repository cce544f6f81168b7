package partition

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/limits"
	"millrace/node/host"
)

// maxStaleAge returns how long the bytes of a deleted segment may stay in a spare, or in the segment that overwrites
// it: 15 minutes.
func maxStaleAge(h host.Host) time.Duration { return limits.ErasureTime(h) * 15 / 20 }

// staleContents describes the old batches in the file of a deleted segment. It determines which segments may reuse the
// file.
type staleContents struct {
	// end is the offset after the last batch, and bytes the size of the file.
	end, bytes int64
	// since is when the deletion became durable. A slow reader may keep the file from becoming a spare for much longer.
	since host.Instant
}

// markRecyclable makes the file of a segment about to be deleted eligible as a spare, and returns the segment.
func (r *rolledSegment) markRecyclable() *segment {
	r.seg.stale = staleContents{end: r.info.End, bytes: r.info.Bytes}
	return r.seg
}

// mayBecomeSpare reports whether the file of a deleted segment is worth keeping.
func (s *Shared) mayBecomeSpare(g *segment) bool {
	return g.stale.bytes >= s.o.SpareBytes && s.o.SpareDir != ""
}

// spare is the file of a deleted segment, kept in Options.SpareDir for reuse.
type spare struct {
	staleContents
	name string
}

// spares tracks one writer's spare files, and its recycled segments that still have stale bytes. Only that writer uses
// it. Both count towards Shared.spareBytes.
type spares struct {
	shared *Shared
	files  []spare
	inUse  []recycledSegment
}

// recycledSegment is a segment that overwrites a spare. The positions [pos, size) still hold stale bytes.
type recycledSegment struct {
	seg       *segment
	pos, size int64
	since     host.Instant // see staleContents
}

// AllowSpares sets the disk space that spares may occupy, which is initially 0. Call it every few seconds with a limit
// derived from the free space: each call also frees the spares that exceed the limit or maxStaleAge.
func (s *Shared) AllowSpares(bytes int64) {
	s.spareLimit.Store(&bytes)
	if s.spareBytes.Load() == 0 {
		return
	}
	for _, w := range s.writers {
		w.post(writeOp{kind: expireSpares})
	}
}

// keepAsSpare moves the file of a deleted segment to Options.SpareDir and passes it to the segment's writer. If it
// returns false, the caller must delete the file.
func (s *Shared) keepAsSpare(g *segment) bool {
	eligible := s.mayBecomeSpare(g)
	if !eligible || s.closing.Load() != 0 || s.spareBytes.Load()+g.stale.bytes > *s.spareLimit.Load() || !s.reusable(g) {
		return false
	}
	file := spare{staleContents: g.stale, name: fmt.Sprintf("%s/%d.spare", s.o.SpareDir, s.spareSequence.Add(1))}
	err := s.host.Disk.Mkdir(s.o.SpareDir)
	if err == nil {
		err = s.host.Disk.Rename(g.name+logSuffix, file.name)
	}
	if err != nil { // SpareDir may be on another file system
		return false
	}
	s.spareBytes.Add(file.bytes)
	if g.writer.queue.Post(writeOp{kind: keepSpare, spare: &file}) {
		return true
	}
	// The writer has shut down. If this deletion fails, the next start clears SpareDir.
	if err = s.removeLarge(file.name); err != nil {
		s.host.Log.Error("cannot delete segment files", "error", err)
	}
	return true
}

// reusable reports whether a file can safely be overwritten: it has no other hard link and no bytes after its batches,
// it supports direct I/O, and no socket refers to its pages.
func (s *Shared) reusable(g *segment) bool {
	f, err := s.host.Disk.Open(g.name+logSuffix, host.Mode{Direct: true})
	if err != nil {
		return false
	}
	size, err := f.Size()
	over, ok := f.(host.Overwriter)
	ok = ok && err == nil && size == g.stale.bytes && s.hasOneName(g.name+logSuffix)
	ok = ok && over.Overwrites() && host.Detach(f)
	return f.Close() == nil && ok
}

// hasOneName reports whether a file has no other hard link. It returns false if the link count cannot be read.
func (s *Shared) hasOneName(name string) bool {
	linker, ok := s.host.Disk.(host.Linker)
	if !ok {
		return true
	}
	names, err := linker.Names(name)
	return err == nil && names == 1
}

// deleteSpare schedules a spare for deletion and subtracts it from spareBytes.
func (s *Shared) deleteSpare(file *spare) {
	s.spareBytes.Add(-file.bytes)
	s.removals.Post(removal{file: file.name})
}

// take renames a suitable spare to be the file of the new segment g, and reports whether it did.
//
// It requires spare.end <= g.base, so that a stale batch exposed by a crash or a lost write cannot pass for a batch of
// g. To avoid wasting space, the spare may be at most twice as large as g's predecessor.
func (p *spares) take(g *segment) bool {
	best := -1
	for i, file := range p.files {
		if file.end <= g.base && file.bytes <= 2*g.previousBytes && (best < 0 || file.end > p.files[best].end) {
			best = i
		}
	}
	if best < 0 {
		return false
	}
	file := p.files[best]
	p.files = slices.Delete(p.files, best, best+1)
	if err := p.shared.host.Disk.Rename(file.name, g.name+logSuffix); err != nil { // SpareDir may be on another file system
		p.shared.deleteSpare(&file)
		return false
	}
	p.inUse = append(p.inUse, recycledSegment{seg: g, size: file.bytes, since: file.since})
	return true
}

func (p *spares) find(g *segment) int {
	return slices.IndexFunc(p.inUse, func(r recycledSegment) bool { return r.seg == g })
}

// wrote records that a recycled segment has been overwritten up to pos. It ignores other segments.
func (p *spares) wrote(g *segment, pos int64) {
	i := p.find(g)
	if i < 0 || pos <= p.inUse[i].pos {
		return
	}
	r := &p.inUse[i]
	p.shared.spareBytes.Add(r.pos - min(pos, r.size))
	r.pos = pos
	if pos >= r.size {
		p.inUse = slices.Delete(p.inUse, i, i+1)
	}
}

// untrack stops counting the stale bytes of a recycled segment that was truncated or closed.
func (p *spares) untrack(g *segment) {
	if i := p.find(g); i >= 0 {
		p.shared.spareBytes.Add(p.inUse[i].pos - p.inUse[i].size)
		p.inUse = slices.Delete(p.inUse, i, i+1)
	}
}

// expireSpares deletes spares and truncates the stale bytes of recycled segments, if they exceed the space limit or
// maxStaleAge.
func (w *writer) expireSpares() error {
	s, now := w.shared, w.shared.host.Clock.Now()
	expired := func(since host.Instant) bool {
		return s.spareBytes.Load() > *s.spareLimit.Load() || now.Sub(since) > maxStaleAge(s.host)
	}
	w.spares.files = slices.DeleteFunc(w.spares.files, func(file spare) bool {
		if !expired(file.since) {
			return false
		}
		s.deleteSpare(&file)
		return true
	})
	for _, r := range slices.Clone(w.spares.inUse) {
		if expired(r.since) {
			if err := w.trimSpare(r.seg); err != nil {
				return err
			}
		}
	}
	return nil
}

// releaseSpares deletes all spares and truncates all stale bytes at shutdown.
func (w *writer) releaseSpares() {
	for i := range w.spares.files {
		w.shared.deleteSpare(&w.spares.files[i])
	}
	for _, r := range slices.Clone(w.spares.inUse) {
		if w.err == nil {
			w.err = w.trimSpare(r.seg)
		}
	}
}

// trimSpare truncates a recycled segment's file after the last written block. It ignores other segments.
func (w *writer) trimSpare(g *segment) error {
	i := w.spares.find(g)
	if i < 0 {
		return nil
	}
	if err := w.truncate(g, w.spares.inUse[i].pos); err != nil {
		return fmt.Errorf("truncate recycled segment %s: %w", g.name, err)
	}
	return nil
}
