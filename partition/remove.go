package partition

import (
	"errors"
	"fmt"
	"strings"

	"millrace/internal/storage/iosched"
	"millrace/node/host"
)

// removal is a request to delete a segment's files, a spare file or a directory. Exactly one of them is set.
type removal struct {
	seg       *segment
	file, dir string
	// save, if not nil, must succeed before dir is deleted.
	save func() error
}

// A large file is truncated in scheduled steps of removedChunks*Options.LargestChunk bytes before it is unlinked. Steps
// grow with the rate of writes, or the disk of a fast broker would fill with expired segments.
const removedChunks = 4

// runRemovals is the task that deletes files, so that slow deletions block neither writers nor readers.
func (s *Shared) runRemovals() {
	var todo []removal
	for {
		more := true
		todo, more = s.removals.Take(todo[:0])
		if !more {
			return
		}
		for _, r := range todo {
			var err error
			switch {
			case r.file != "":
				err = s.removeLarge(r.file)
			case r.save != nil:
				if err = r.save(); err == nil {
					err = s.RemoveDir(r.dir)
				}
			case r.seg == nil:
				err = s.RemoveDir(r.dir)
			default:
				if !s.keepAsSpare(r.seg) {
					err = s.removeLarge(r.seg.name + logSuffix)
				}
				err = errors.Join(err, s.remove(r.seg.name+indexSuffix))
				r.seg.charge.release()
				r.seg.dirRef.Release()
			}
			if err != nil {
				// Not fatal: it only wastes space until the next start deletes the files that no checkpoint lists.
				s.host.Log.Error("cannot delete segment files", "error", err)
			}
		}
		clear(todo)
	}
}

// removeLarge deletes a file that may be large.
func (s *Shared) removeLarge(name string) error {
	if err := s.shrink(name); err != nil {
		return err
	}
	return s.remove(name)
}

// shrink truncates an unused file step by step, and stops early at shutdown. It skips a file that has another hard
// link, or whose pages may still be queued on a socket, where truncation would zero bytes of a fetch response.
func (s *Shared) shrink(name string) error {
	f, err := s.host.Disk.Open(name, host.Mode{})
	if errors.Is(err, host.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if !s.hasOneName(name) {
		return f.Close()
	}
	piece := removedChunks * int64(s.o.LargestChunk)
	size, err := f.Size()
	if size <= piece || !host.Detach(f) {
		return errors.Join(err, f.Close())
	}
	for step := piece; size > step && err == nil && s.closing.Load() == 0; {
		size -= step
		before := s.written.Peek()
		grant := s.acquire(iosched.Delete, 0)
		err = f.Truncate(size)
		grant.Done()
		step = max(piece, (s.written.Peek()-before)*5/4)
	}
	return errors.Join(err, f.Close())
}

// remove deletes files; those that do not exist are no error.
func (s *Shared) remove(names ...string) error {
	for _, name := range names {
		if err := s.host.Disk.Remove(name); err != nil && !errors.Is(err, host.ErrNotExist) {
			return err
		}
	}
	return nil
}

// RemoveDir deletes a directory and its files. No durable checkpoint may refer to it. A missing directory is not an
// error, but a subdirectory is. Failure to remove the emptied directory is only logged, unless it is an I/O error.
func (s *Shared) RemoveDir(dir string) error {
	err := s.emptyDir(dir, nil)
	if err == nil {
		if err = s.host.Disk.Remove(dir); err != nil && !errors.Is(err, host.ErrNotExist) && !errors.Is(err, host.ErrIO) {
			// The directory may be a mount point, for example.
			s.host.Log.Warn("cannot remove the empty directory of a deleted partition", "directory", dir, "reason", err)
			return nil
		}
	}
	if err != nil && !errors.Is(err, host.ErrNotExist) {
		return fmt.Errorf("remove directory %s: %w", dir, err)
	}
	return nil
}

// emptyDir deletes the files of a directory, except those whose paths are in keep.
func (s *Shared) emptyDir(dir string, keep map[string]bool) error {
	names, err := s.host.Disk.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if strings.HasSuffix(name, "/") {
			return fmt.Errorf("%s contains the unexpected directory %s", dir, name)
		}
		if keep[dir+"/"+name] {
			continue
		}
		if err := s.remove(dir + "/" + name); err != nil {
			return err
		}
	}
	return nil
}
