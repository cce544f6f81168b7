package wal

import (
	"fmt"
	"math"
	"slices"
	"time"

	"millrace/internal/base/limits"
	"millrace/internal/storage/iosched"
	"millrace/node/host"
)

// Obsolete records stay in a file until it is overwritten or deleted. A busy log overwrites its files within minutes.
// This file makes a quiet one delete them by their age (decision 102).

// closeAge returns the age from which a file takes no more groups, and is not reused: 8 minutes.
func closeAge(h host.Host) time.Duration { return limits.ErasureTime(h) * 8 / 20 }

// expiryAge returns the age at which a file's entries must be compacted, and its other live records copied: 15 minutes.
func expiryAge(h host.Host) time.Duration { return limits.ErasureTime(h) * 15 / 20 }

// never is the time of something that has not happened.
const never = time.Duration(math.MaxInt64)

// contents tells since when a file may have had obsolete records. Its times are arguments of Log.Erase, so the zero
// value describes a file that Open has found. It belongs to the writer while the file is in the log, and otherwise to
// the file manager.
type contents struct {
	// changed is when the first append since the file became the tail was durable, apart from hard states. Until then
	// the file has only copies of live records, which is why an idle log comes to rest.
	changed time.Duration
	// stale is that time for the bytes from earlier uses of the file. They follow end, the offset after the last group.
	stale time.Duration
	end   int64
}

func (c *contents) age(now time.Duration) time.Duration { return now - min(c.changed, c.stale) }

// erasure is the writer's part of the erasure.
type erasure struct {
	// now is the last argument of Log.Erase.
	now time.Duration
	// The files with numbers below expiredBelow have reached expiryAge. Those below relocateBelow had done so at the
	// previous call of Log.Erase, so a checkpoint has compacted their committed entries.
	expiredBelow, relocateBelow uint64
	// closesTail makes the next group start the next file.
	closesTail bool
	// smallFileSize, if not 0, takes the place of Options.FileSize for new files. A quiet log would otherwise fill a
	// large file with zeros for a few groups.
	smallFileSize int64
}

// Erase advances the removal of obsolete records from the files, without waiting. now is the time since Open. The
// caller calls it after checkpoints that have compacted the entries for which Pressure.Expired is true. With a call
// every half minute, a record is in no file 17 minutes after it became obsolete, or after Open.
func (l *Log) Erase(now time.Duration) {
	l.fileRequests.Post(fileRequest{now: now})
	l.events.Post(event{now: now})
}

// HasExpired reports whether the log has a file that waits for its entries to be compacted.
func (p Pressure) HasExpired() bool { return p.expiredBelow > 0 }

// Expired reports whether an entry must be compacted once it is applied, even if a follower lacks it.
func (p Pressure) Expired(at Location) bool { return !at.IsZero() && at.file < p.expiredBelow }

// noteChanges records that a durable group may have made records obsolete, in any file of the log.
func (w *writer) noteChanges(g *groupWrite) {
	g.file.contents.end = g.offset + g.staging.size
	changes := func(a Append) bool { return len(a.Entries) > 0 || len(a.State) > 0 || a.Compact > 0 || a.Forget }
	if !slices.ContainsFunc(g.group, changes) {
		return
	}
	for _, f := range w.files {
		f.contents.changed = min(f.contents.changed, w.now)
	}
}

// inheritAge gives the tail the age of the file from which it gets a copy of an entry, whose records may have been
// deleted already. The entries of an expired file are not applied yet. Passing its age on would copy them forever.
func (w *writer) inheritAge() {
	if from := w.files[0]; from.header.number >= w.relocateBelow {
		w.tail.contents.changed = min(w.tail.contents.changed, from.contents.changed)
	}
}

// erase handles a call of Log.Erase.
func (w *writer) erase(now time.Duration) {
	w.now = now
	if len(w.files) == 0 || w.closing {
		return
	}
	w.relocateBelow = w.expiredBelow
	newest := w.files[len(w.files)-1]
	for _, f := range w.files {
		if f != newest && f.contents.age(now) >= expiryAge(w.host) {
			w.expiredBelow, w.pressureStale = max(w.expiredBelow, f.header.number+1), true
		}
	}
	w.publishPressure()
	if w.files[0].header.number < w.relocateBelow {
		w.needsMark = true // reclaim runs after each group
	}
	nextIsOld := w.nextFile != nil && w.nextFile.contents.age(now) >= closeAge(w.host)
	if nextIsOld || newest.contents.age(now) >= closeAge(w.host) {
		w.closeTail()
	}
}

// closeTail takes a step towards continuing the log in a new file. No append waits for that file: the tail stays open
// until it is ready. The file must have no stale bytes, and space for a copy of the keyed records. A full disk, on
// which files are smaller than requested, thus delays the erasure and never the log.
func (w *writer) closeTail() {
	needed := min(w.o.FileSize, max(w.o.FirstFileSize, w.stateFootprint()))
	w.smallFileSize = min(w.o.FileSize, roundUp(max(w.o.FirstFileSize, 2*w.stateFootprint(), 2*w.tailOffset)))
	if next := w.nextFile; next != nil && next.contents.stale == never && next.header.size >= needed {
		limits.ErasureMillis.Reach(w.host)
		w.closesTail, w.needsMark = true, true
		return
	}
	if w.nextFile != nil {
		w.discardNextFile()
	}
	if w.requestedSize == 0 {
		w.requestedSize = w.smallFileSize
		w.fileRequests.Post(fileRequest{prepare: w.requestedSize, unused: true})
	}
}

// endTail is called when the log continues in the next file. Files grow again if they are filled.
func (w *writer) endTail() {
	if !w.closesTail {
		w.smallFileSize = min(w.o.FileSize, 4*w.smallFileSize)
	}
	w.closesTail = false
}

// removeOldSpares deletes the spares that have reached closeAge. It never overwrites them, so other hard links to the
// files keep their contents.
func (fm *fileManager) removeOldSpares() {
	fm.spares = slices.DeleteFunc(fm.spares, func(s spareFile) bool {
		if s.contents.age(fm.now) < closeAge(fm.host) {
			return false
		}
		fm.usableBytes.Add(-s.size)
		fm.remove(s)
		return true
	})
}

// reuse returns the contents of a spare as the next log file. The groups of a file end before the file does, so its
// last blocks could keep their stale bytes through any number of uses. They are zeroed once they are some minutes old,
// which spares a busy log the replacement of its files.
func (fm *fileManager) reuse(s spareFile) (contents, error) {
	c := s.contents
	if c.end > 0 && fm.now-c.stale >= closeAge(fm.host)/2 {
		if err := fm.zeroFrom(s, c.end); err != nil {
			return c, fmt.Errorf("wal: zeroing the end of %s: %w", s.name, err)
		}
		c.stale = never
	}
	return contents{changed: never, stale: min(c.changed, c.stale)}, nil
}

// zeroFrom overwrites a spare with zeros from an offset on. The writer may be waiting for the file.
func (fm *fileManager) zeroFrom(s spareFile, offset int64) error {
	zeros := fm.host.Buffers.Get(fillBytes)
	defer zeros.Release()
	clear(zeros.Bytes())
	for at := offset; at < s.size; at += fillBytes {
		n := min(fillBytes, s.size-at)
		grant := fm.o.Scheduler.Urgent(iosched.Prepare, n)
		err := s.handle.WriteAt(at, zeros.Bytes()[:n])
		grant.Done()
		if err != nil {
			return err
		}
	}
	return nil
}
