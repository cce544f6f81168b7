package partition

import (
	"errors"
	"fmt"

	"millrace/node/host"
)

// directoryWork is what a writer does to the directory of a new log, before any of that log's writes.
type directoryWork struct {
	dir string
	// keep has the paths of the files that stay. Any other file could have the name of one that the log will create.
	keep     map[string]bool
	hasInode bool
}

// prepareDirectory asks the writer to create and clear the directory. The barrier of the first checkpoint follows in the
// same queue, so no checkpoint names the log before that is done.
func (l *Log) prepareDirectory(keep map[string]bool) {
	l.active.expectFiles(pendingFiles{log: 1}) // the directory's own inode
	work := &directoryWork{dir: l.dir, keep: keep, hasInode: l.shared.InodesLeft() >= 0}
	l.dirReady = host.NewFuture[error](l.shared.host.Tasks)
	l.writer.post(writeOp{kind: prepareDirectory, seg: l.active, directory: work, done: l.dirReady})
}

// awaitDirectory returns when a task other than the writer may create files.
func (l *Log) awaitDirectory() error {
	if l.dirReady == nil {
		return nil
	}
	return l.dirReady.Get()
}

// run runs in the writer. first is the segment whose pending files include the directory.
func (d *directoryWork) run(first *segment) error {
	s := first.shared
	exists, err := s.makeDir(d.dir, d.hasInode)
	if exists {
		first.pending.log--
		s.inodes.pending.Add(-1)
		err = s.emptyDir(d.dir, d.keep)
	}
	if err != nil {
		return fmt.Errorf("create partition directory %s: %w", d.dir, err)
	}
	return nil
}

// Leftovers are the generation 0 segments that an earlier replica left in a directory.
type Leftovers struct {
	dir string
	// files has the base offset and the size of each, in ascending order.
	files []filePosition
	err   error
}

// IgnoreLeftovers makes Install delete the files in a directory instead of salvaging their batches. Files of unknown
// origin may have other records at the same offsets and leader epochs. It must be called before any log is opened.
func (s *Shared) IgnoreLeftovers(dir string) {
	if s.ignoredLeftovers == nil {
		s.ignoredLeftovers = map[string]bool{}
	}
	s.ignoredLeftovers[dir] = true
}

// FindLeftovers reads a directory, which need not exist, for Install. That reports any error. Any task may call it.
func (s *Shared) FindLeftovers(dir string) *Leftovers {
	if s.ignoredLeftovers[dir] {
		return &Leftovers{dir: dir}
	}
	names, err := s.host.Disk.List(dir)
	if err != nil && !errors.Is(err, host.ErrNotExist) {
		return &Leftovers{err: err}
	}
	found := &Leftovers{dir: dir}
	for _, name := range names {
		base, generation, suffix, ok := parseName(name)
		if !ok {
			return &Leftovers{err: fmt.Errorf("%s/%s is not a partition file: move it out of the data directory", dir, name)}
		}
		if suffix != logSuffix || generation != 0 {
			continue
		}
		size, err := s.fileSize(dir + "/" + name)
		if err != nil {
			return &Leftovers{err: err}
		}
		found.files = append(found.files, filePosition{base, size})
	}
	return found
}

// keepLeftovers lists as corrupt the leftovers that may have offsets in the manifest's range, and returns their paths.
func (l *Log) keepLeftovers(found *Leftovers, m *Manifest) map[string]bool {
	keep := map[string]bool{}
	for i, f := range found.files {
		info := emptySegment(f.base)
		info.Bytes, info.End = min(f.bytes, maxSegmentBytes), m.End
		if i+1 < len(found.files) {
			info.End = min(m.End, found.files[i+1].base)
		}
		if f.base >= m.End || info.Bytes == 0 || info.End <= m.LogStart {
			continue
		}
		l.dirRef.Acquire() // cannot fail: the log holds a reference
		g := newSegment(l.shared, l.writer, l.dir, l.dirRef, f.base, 0, true)
		l.damaged = append(l.damaged, &rolledSegment{seg: g, info: info})
		keep[g.name+logSuffix], keep[g.name+indexSuffix] = true, true
	}
	return keep
}
