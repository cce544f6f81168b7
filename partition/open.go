package partition

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"millrace/node/host"
)

// Create creates an empty log in dir, whose parent must exist. It does not wait for the disk: the log's writer creates the
// directory, or deletes the files that a crash left there. The directory becomes durable with the log's first checkpoint.
// After an earlier crash, WAL replay calls Create again.
func Create(s *Shared, dir string, id ID, epoch int32) (*Log, error) {
	if err, failed := s.failed.Try(); failed {
		return nil, fmt.Errorf("create partition %v: %w", id, err)
	}
	l := newLog(s, dir, id)
	l.newActive()
	l.prepareDirectory(nil)
	l.StartEpoch(epoch)
	l.dirty = true
	l.Publish()
	return l, nil
}

func newLog(s *Shared, dir string, id ID) *Log {
	l := &Log{shared: s, writer: s.writerOf(id), id: id, dir: dir, producers: NewProducers(), rolledMaxTimestamp: -1}
	l.generations = host.NewCounter(s.host.Tasks)
	l.generations.Add(1)
	l.incarnation = int64(s.host.Random.Uint64("partition-log") >> 8) // random, so that it differs after a restart
	l.dirRef = host.NewRef(s.host.Tasks, l.onDirReleased)
	l.view = host.NewSnapshot(s.host.Tasks, &View{})
	l.watchers = host.NewWatchers(s.host.Tasks)
	return l
}

// onDirReleased runs once the log and all its segments have released the directory, and deletes it if the log was
// dropped.
func (l *Log) onDirReleased() {
	if l.dropped {
		l.shared.removals.Post(removal{dir: l.dir, save: l.save})
	}
}

// Open recovers a log from a durable checkpoint. It deletes the files that the checkpoint does not list, and truncates
// the active segment to its checkpointed size, or to its position in Options.ReferencedByWAL. The caller then reapplies
// the later entries. Nothing is synced, because recovery repeats these steps after another crash. A missing file, or an
// active segment that is too short, is marked as corrupt and becomes a hole.
func Open(s *Shared, dir string, c Checkpoint) (*Log, error) {
	l, err := open(s, dir, c)
	if err != nil {
		return nil, fmt.Errorf("open partition %v: %w", c.ID, err)
	}
	return l, nil
}

func open(s *Shared, dir string, c Checkpoint) (*Log, error) {
	if !c.valid() {
		return nil, fmt.Errorf("invalid checkpoint: %w", ErrCorrupt)
	}
	l := newLog(s, dir, c.ID)
	l.logStart, l.end, l.epochs = c.LogStart, c.End, slices.Clone(c.Epochs)
	l.restoreMarks(&c)
	l.setExternal(c.External)
	last := len(c.Segments) - 1
	l.info = c.Segments[last]
	var err error
	if l.producers, err = DecodeProducers(c.Producers); err != nil {
		return nil, err
	}
	l.open = l.producers.openTransactions()
	l.generations.Add(c.Generations - l.generations.Load())
	found, err := l.removeUnlisted(&c)
	if err != nil {
		return nil, err
	}
	var rolled []*rolledSegment
	for _, i := range c.Segments[:last] {
		r := l.reopen(i)
		if found[nameOf(&i)] || i.vacant() {
			r.aborted = abortedIn(c.Aborted, &i)
			rolled = append(rolled, r)
		} else {
			l.markLost(r, "its file is missing")
		}
	}
	for _, i := range c.Damaged {
		l.damaged = append(l.damaged, l.reopen(i))
	}
	l.setRolled(rolled)
	if err := l.truncateRolled(); err != nil {
		return nil, err
	}
	if err := l.openActive(found[nameOf(&l.info)]); err != nil {
		return nil, err
	}
	l.entriesFrom, l.flushedEntries = l.info.Entries, l.info.Entries
	l.checkpointEntries, l.checkpointBase = l.info.Entries, l.info.Base
	l.tail.pos, l.tail.flushed = l.info.Bytes, l.info.Bytes
	l.aborted = abortedIn(c.Aborted, &l.info)
	l.durableEnd = filePosition{l.info.Base, l.info.Bytes}
	l.pendingEnd = l.durableEnd
	l.Publish()
	return l, nil
}

// reopen returns a segment for the existing file that i describes. It does no I/O; the file is verified on first read.
func (l *Log) reopen(i SegmentInfo) *rolledSegment {
	l.dirRef.Acquire() // cannot fail: the log holds a reference
	g := newSegment(l.shared, l.writer, l.dir, l.dirRef, i.Base, i.Generation, true)
	g.requireVerification(i)
	return &rolledSegment{seg: g, info: i, entriesFrom: i.Entries}
}

// markLost records a segment as corrupt. It held acknowledged records, so this is always logged.
func (l *Log) markLost(r *rolledSegment, why string) {
	l.damaged = append(l.damaged, r)
	l.incarnation++
	l.dirty = true
	l.shared.host.Log.Error("segment is corrupt; its records are unavailable until it is repaired",
		"file", r.seg.name+logSuffix, "from", r.info.Base, "to", r.info.End, "reason", why)
}

// openActive restores the active segment. It truncates the bytes after the checkpointed size and after those that the
// WAL refers to: they may be partly written, or the deleted records of a recycled file. If the file is missing or too
// short, it marks the segment as corrupt and starts a new one at the log end.
func (l *Log) openActive(exists bool) error {
	size := int64(0)
	var err error
	if exists {
		if size, err = l.fileSize(l.info.Base, l.info.Generation); err != nil {
			return err
		}
	}
	if size < l.info.Bytes {
		why := fmt.Sprintf("it has %d bytes instead of %d", size, l.info.Bytes)
		l.markLost(l.reopen(l.info), why)
		l.newActive()
		return nil
	}
	referenced := l.referencedEnd(&l.info)
	if keep := max(l.info.Bytes, referenced); size > keep {
		if err := l.truncate(&l.info, keep); err != nil {
			return err
		}
	}
	l.dirRef.Acquire() // cannot fail: the log holds a reference
	l.active = newSegment(l.shared, l.writer, l.dir, l.dirRef, l.info.Base, l.info.Generation, exists)
	if !exists {
		l.active.expectFiles(pendingFiles{log: 1})
	}
	if l.info.Entries == 0 {
		l.active.expectFiles(pendingFiles{index: 1})
	}
	l.active.requireVerification(l.info)
	l.active.neededForReplay = exists && referenced > 0
	if l.info.Bytes > 0 {
		l.tail.stage.listed = l.active
	}
	return nil
}

// referencedEnd returns the position after the staged bytes in the segment's file that recovered WAL entries refer to,
// or 0 if there are none.
func (l *Log) referencedEnd(i *SegmentInfo) int64 {
	return l.shared.o.ReferencedByWAL[segmentName(l.dir, i.Base, i.Generation)+logSuffix]
}

// truncateRolled repeats truncations that a crash prevented or undid. It goes backwards through the rolled segments
// until it finds one without extra bytes. If the WAL refers to a file, its truncation is deferred.
func (l *Log) truncateRolled() error {
	for _, r := range slices.Backward(l.rolled) {
		if r.info.vacant() {
			return nil
		}
		size, err := l.fileSize(r.info.Base, r.info.Generation)
		if err != nil || size <= r.info.Bytes {
			return err
		}
		r.seg.overlong = true
		if l.referencedEnd(&r.info) > 0 {
			r.seg.neededForReplay = true
			l.tail.stage.truncations = append(l.tail.stage.truncations, &pendingTruncation{seg: r.seg, size: r.info.Bytes})
		} else if err := l.truncate(&r.info, r.info.Bytes); err != nil {
			return err
		}
	}
	return nil
}

// fileID identifies a segment file within a partition.
type fileID struct{ base, generation int64 }

func nameOf(s *SegmentInfo) fileID { return fileID{s.Base, s.Generation} }

// removeUnlisted deletes the segment and index files that c does not list, and returns the listed segments whose files
// exist. A file with an unrecognized name is an error, and is not deleted.
func (l *Log) removeUnlisted(c *Checkpoint) (found map[fileID]bool, err error) {
	names, err := l.shared.host.Disk.List(l.dir)
	if errors.Is(err, host.ErrNotExist) {
		_, err = l.shared.makeDir(l.dir, l.shared.claimInodes(1))
	}
	if err != nil {
		return nil, err
	}
	known := make(map[fileID]bool, len(c.Segments)+len(c.Damaged))
	for _, segments := range [][]SegmentInfo{c.Segments, c.Damaged} {
		for i := range segments {
			known[nameOf(&segments[i])] = true
		}
	}
	found = make(map[fileID]bool, len(known))
	for _, name := range names {
		base, generation, suffix, ok := parseName(name)
		id := fileID{base, generation}
		switch {
		case !ok:
			return nil, fmt.Errorf("%s/%s is not a partition file: move it out of the data directory", l.dir, name)
		case !known[id]:
			if err := l.shared.remove(l.dir + "/" + name); err != nil {
				return nil, err
			}
		case suffix == logSuffix:
			found[id] = true
		}
	}
	return found, nil
}

func compare(a, b int64) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}

// parseName parses the name of a segment or index file, without its directory.
func parseName(name string) (base, generation int64, suffix string, ok bool) {
	for _, suffix := range []string{logSuffix, indexSuffix} {
		stem, found := strings.CutSuffix(name, suffix)
		if !found {
			continue
		}
		digits, more, generated := strings.Cut(stem, "-")
		if len(digits) != 20 {
			return 0, 0, "", false
		}
		base, err := strconv.ParseInt(digits, 10, 64)
		if err == nil && generated {
			generation, err = strconv.ParseInt(more, 10, 64)
		}
		ok := err == nil && base >= 0 && generation >= 0 && generated == (generation > 0)
		return base, generation, suffix, ok
	}
	return 0, 0, "", false
}

// fileSize returns the length of a segment's file.
func (l *Log) fileSize(base, generation int64) (int64, error) {
	return l.shared.fileSize(segmentName(l.dir, base, generation) + logSuffix)
}

func (s *Shared) fileSize(name string) (int64, error) {
	file, err := s.host.Disk.Open(name, host.Mode{ReadOnly: true})
	if err != nil {
		return 0, err
	}
	size, err := file.Size()
	return size, errors.Join(err, file.Close())
}

// truncate shortens a segment's file to size.
func (l *Log) truncate(i *SegmentInfo, size int64) error {
	file, err := l.shared.host.Disk.Open(segmentName(l.dir, i.Base, i.Generation)+logSuffix, host.Mode{})
	if err != nil {
		return err
	}
	return errors.Join(file.Truncate(size), file.Close())
}
