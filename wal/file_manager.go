package wal

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"millrace/internal/storage/iosched"
	"millrace/node/host"
)

// fileManager is the task that creates, retires and reuses files and reads records for relocation, so that this I/O
// does not delay the writer. It owns the spares.
type fileManager struct {
	host           host.Host
	o              Options
	waiter         host.Waiter
	requests       *host.Queue[fileRequest]
	events         *host.Queue[event]
	ended          *host.Future[error]
	waitingForFile *host.Counter // positive while the writer is blocked on switching files
	writtenBytes   *host.Counter // see Pressure.Written
	usableBytes    *host.Counter // see Pressure.Usable; never exceeds the size of the files on disk
	spares         []spareFile
	lastNumber     uint64 // the highest file number used so far
	reader         cursor
	now            time.Duration // the last argument of Log.Erase
	failed         bool          // an operation has failed; no more files are prepared, retired or read
}

// spareFile is a file kept for reuse. Recovery ignores its contents.
type spareFile struct {
	name      string
	size      int64
	handle    host.File
	contents  contents
	needsSync bool // found by Open: the process that created it may have crashed before syncing it
}

// fileRequest is a request to the file manager. At most one of prepare, retire, unreferenced, copy and now is set.
type fileRequest struct {
	prepare      int64         // prepare the next log file with this size in bytes
	minSize      int64         // with prepare: the smallest acceptable size if the disk is nearly full
	unused       bool          // with prepare: create the file even if there is a spare
	retire       *logFile      // rename this file to a spare
	unreferenced *logFile      // this retired file has no readers left, and can be reused or deleted
	copy         []liveRecord  // read these records for relocation
	from         *logFile      // with copy: the file that contains the records
	now          time.Duration // see Log.Erase
}

// event is a message to the writer: a result of the file manager, a finished group write, or a call of Log.Erase.
type event struct {
	ready    *logFile
	written  *groupWrite
	copied   []recordCopy  // the records read for a fileRequest.copy
	diskFull bool          // there is no space for the next file
	now      time.Duration // see Log.Erase
	err      error
}

// recordCopy is a record that has been read into memory for relocation.
type recordCopy struct {
	liveRecord
	header  recordHeader
	body    []byte
	payload []byte
	// buffer is the pooled buffer that backs payload. It is nil for a payload shorter than a block, which is kept on
	// the heap instead: there may be thousands, and each pooled buffer occupies at least a block.
	buffer *host.Buffer
}

func (c *recordCopy) release() {
	if c.buffer != nil {
		c.buffer.Release()
	}
}

// spareLimit returns the maximum number of spares: half of MaxBytes in files, and at least two. A checkpoint frees many
// files at once that are soon needed again, and creating and deleting files is expensive.
func (o *Options) spareLimit() int { return int(max(2, o.MaxBytes/2/o.FileSize)) }

// run serves requests until the queue is closed. It prepares a file only when no other request is waiting, because
// those may yield a spare to reuse.
func (fm *fileManager) run() {
	var requests []fileRequest
	wanted, minSize, deadline := int64(0), int64(0), host.Instant(0)
	unused := false
	for {
		var more bool
		requests, more = fm.requests.Drain(requests[:0])
		if !more {
			break
		}
		for _, request := range requests {
			wanted, minSize = max(wanted, request.prepare), max(minSize, request.minSize)
			unused = unused || request.unused
			fm.serve(request)
		}
		if fm.failed {
			wanted = 0
		}
		if len(requests) > 0 {
			deadline = 0 // these requests may have freed space, so retry without delay
			continue
		}
		if wanted == 0 {
			fm.waiter.Wait()
			continue
		}
		if deadline > fm.host.Clock.Now() {
			fm.waiter.WaitUntil(deadline)
			continue
		}
		f, err := fm.prepare(wanted, minSize, unused)
		if errors.Is(err, host.ErrNoSpace) {
			// A full disk is not fatal: checkpoints and retention may free space.
			fm.host.Log.Error("no space for the next WAL file; retrying",
				slog.Int64("bytes", wanted), slog.Any("error", err))
			fm.events.Post(event{diskFull: true})
			unused = false // a spare needs no space, and the writer may come to wait for this file
			deadline = fm.host.Clock.Now().Add(retryAfter)
			continue
		}
		fm.failed = err != nil
		fm.events.Post(event{ready: f, err: err})
		wanted, minSize, unused = 0, 0, false
	}
	fm.close()
	fm.ended.Set(nil)
}

// retryAfter is the delay between attempts to create a file on a full disk.
const retryAfter = time.Second

// serve handles any request except prepare. After a failure it only takes back unreferenced files. In particular it
// retires no more files: an earlier rename may not be durable, so a power failure could leave a gap in the log.
func (fm *fileManager) serve(request fileRequest) {
	switch {
	case fm.failed && request.unreferenced == nil:
	case request.retire != nil:
		if err := fm.retire(request.retire); err != nil {
			fm.failed = true
			fm.events.Post(event{err: err})
		}
	case request.unreferenced != nil:
		f := request.unreferenced
		name := fileName(fm.o.Dir, f.header.number, spareSuffix)
		fm.keepSpare(spareFile{name: name, size: f.header.size, handle: f.handle, contents: f.contents})
	case request.now > 0:
		fm.now = request.now
		fm.removeOldSpares()
	case request.copy != nil:
		records, err := fm.readRecords(request.from, request.copy)
		fm.failed = err != nil
		fm.events.Post(event{copied: records, err: err})
	}
}

func (fm *fileManager) close() {
	for _, s := range fm.spares {
		s.handle.Close()
	}
	if fm.reader.buffer != nil {
		fm.reader.buffer.Release()
	}
}

// prepare turns a spare or a newly created file into the next log file, with a durable header and name. The file has at
// least size bytes, or at least minSize if the disk is nearly full. If unused is set, it is never a spare.
func (fm *fileManager) prepare(size, minSize int64, unused bool) (*logFile, error) {
	s, err := fm.takeSpare(size, minSize, unused)
	if err != nil {
		return nil, err
	}
	contents, err := fm.reuse(s)
	if err != nil {
		return nil, err
	}
	header := fileHeader{directory: fm.o.Directory, number: fm.lastNumber + 1, size: s.size}
	if header.generation, err = newGeneration(fm.host); err != nil {
		return nil, err
	}
	// Write the header, durably, before the rename. Otherwise a crash could leave a .wal file with a missing or stale
	// header, which Open rejects as corrupt.
	block := fm.host.Buffers.Get(headerBlock)
	clear(block.Bytes())
	header.put(block.Bytes())
	err = s.handle.WriteAt(0, block.Bytes())
	block.Release()
	if err != nil {
		return nil, fmt.Errorf("wal: writing the header of %s: %w", s.name, err)
	}
	name := fileName(fm.o.Dir, header.number, logSuffix)
	if err := fm.host.Disk.Rename(s.name, name); err != nil {
		return nil, fmt.Errorf("wal: renaming to %s: %w", name, err)
	}
	// Sync the rename before any group is written. Otherwise a power failure could turn a file with acknowledged groups
	// back into a spare.
	if err := fm.host.Disk.SyncDir(fm.o.Dir); err != nil {
		return nil, fmt.Errorf("wal: syncing the directory of %s: %w", name, err)
	}
	fm.lastNumber++
	f := fm.newLogFile(header, name, s.handle)
	f.contents = contents
	return f, nil
}

// newLogFile returns a logFile with one reference. Releasing the last reference hands the file back to the file
// manager, or closes it if the manager has stopped.
func (fm *fileManager) newLogFile(header fileHeader, name string, handle host.File) *logFile {
	f := &logFile{header: header, name: name, handle: handle}
	f.ref = host.NewRef(fm.host.Tasks, func() {
		if !fm.requests.Post(fileRequest{unreferenced: f}) {
			f.handle.Close()
		}
	})
	return f
}

// newGeneration returns a random file generation. It uses the secure source so that clients cannot predict it and forge
// a group inside a payload.
func newGeneration(h host.Host) (uint64, error) {
	var b [8]byte
	if _, err := h.Secure.Read(b[:]); err != nil {
		return 0, fmt.Errorf("wal: generating a file generation: %w", err)
	}
	return uint64(b[0]) | uint64(b[1])<<8 | uint64(b[2])<<16 | uint64(b[3])<<24 |
		uint64(b[4])<<32 | uint64(b[5])<<40 | uint64(b[6])<<48 | uint64(b[7])<<56, nil
}

// A new file takes at most 1/freeSpaceDivisor of the free disk space, unless its minimum size is larger.
const freeSpaceDivisor = 8

// fitToDisk returns the size for a new file: size, reduced as far as minSize if the disk is nearly full, so that the
// log can still write the checkpoints that free older files.
func (fm *fileManager) fitToDisk(size, minSize int64) int64 {
	usage, err := fm.host.Disk.Usage()
	if err != nil {
		return size // if the disk is faulty, creating the file will report it
	}
	return max(min(size, usage.Free/freeSpaceDivisor&^(host.Align-1)), min(size, max(minSize, minFileSize)))
}

// takeSpare removes a spare of at least size bytes from the list and returns it. If there is none, or unused is
// set, it creates one, which on a nearly full disk may be as small as minSize.
func (fm *fileManager) takeSpare(size, minSize int64, unused bool) (spareFile, error) {
	for i, s := range fm.spares {
		if s.size < size || unused || fm.isLinked(s) {
			continue
		}
		if s.needsSync {
			if err := s.handle.Sync(); err != nil {
				return s, fmt.Errorf("wal: syncing %s: %w", s.name, err)
			}
		}
		fm.spares = append(fm.spares[:i], fm.spares[i+1:]...)
		return s, nil
	}
	if n := len(fm.spares); n > 0 {
		// Delete an unsuitable spare first: on a full disk its blocks may be the only free space.
		fm.usableBytes.Add(-fm.spares[n-1].size)
		fm.remove(fm.spares[n-1])
		fm.spares = fm.spares[:n-1]
	}
	// The new name cannot collide with a file in use, because all of those have numbers <= lastNumber.
	size = fm.fitToDisk(size, minSize)
	s := spareFile{name: fileName(fm.o.Dir, fm.lastNumber+1, spareSuffix), size: size}
	s.contents = contents{changed: never, stale: never}
	if err := fm.create(&s); err != nil {
		return s, fmt.Errorf("wal: creating %s of %d bytes: %w", s.name, size, err)
	}
	return s, nil
}

// isLinked reports whether a spare is known to have another hard link, whose contents a reuse would change.
func (fm *fileManager) isLinked(s spareFile) bool {
	linker, ok := fm.host.Disk.(host.Linker)
	if !ok {
		return false
	}
	names, err := linker.Names(s.name)
	return err == nil && names > 1
}

// create creates the file s.name, fills it with zeros and sets s.handle. Zeroing speeds up later group writes, because
// the first synchronous write to a block also commits the file system's journal.
func (fm *fileManager) create(s *spareFile) error {
	err := fm.host.Disk.Remove(s.name) // an earlier attempt may have left the file
	if err != nil && !errors.Is(err, host.ErrNotExist) {
		return err
	}
	f, err := fm.host.Disk.Create(s.name, s.size, host.Mode{Direct: true})
	if err == nil {
		err = fm.zeroFill(f, s.size)
		if err == nil {
			err = f.Sync()
		}
		closeErr := f.Close()
		if err == nil {
			err = closeErr
		}
		if err == nil {
			s.handle, err = fm.host.Disk.Open(s.name, logFileMode)
		}
		if err == nil {
			fm.usableBytes.Add(s.size)
		}
		if err != nil {
			fm.host.Disk.Remove(s.name) // best effort; the original error is reported
		}
	}
	return err
}

// fillBytes is the size of the writes that zero a new file.
const fillBytes = 256 << 10

// zeroFill writes zeros to a new file. It stops early if the writer is waiting for the file or is writing faster than
// the zeroing proceeds: at that rate, journal commits cost less than writing every block twice. So they do on a
// volume that is short of bytes.
func (fm *fileManager) zeroFill(f host.File, size int64) error {
	zeros := fm.host.Buffers.Get(int(min(fillBytes, size)))
	defer zeros.Release()
	clear(zeros.Bytes())
	before := fm.writtenBytes.Load()
	awaited := func() bool { return fm.waitingForFile.Load() > 0 }
	for at := int64(0); at < size && !awaited() && fm.writtenBytes.Load()-before <= at; at += fillBytes {
		if !fm.o.IgnoreSaturation && fm.o.Scheduler.Shortage().Bytes > 0 {
			break
		}
		n := min(fillBytes, size-at)
		grant, ok := fm.o.Scheduler.AcquireUnless(iosched.Prepare, n, fm.waiter, awaited)
		if !ok {
			break
		}
		err := f.WriteAt(at, zeros.Bytes()[:n])
		grant.Done()
		if err != nil {
			return err
		}
	}
	return nil
}

// retire renames a log file to a spare and drops the log's reference to it. Files with groups are retired oldest first,
// and each rename is synced before the next, so that a crash cannot leave a gap in the log.
func (fm *fileManager) retire(f *logFile) error {
	name := fileName(fm.o.Dir, f.header.number, spareSuffix)
	if err := fm.host.Disk.Rename(f.name, name); err != nil {
		return fmt.Errorf("wal: retiring %s: %w", f.name, err)
	}
	if err := fm.host.Disk.SyncDir(fm.o.Dir); err != nil {
		return fmt.Errorf("wal: retiring %s: %w", f.name, err)
	}
	// Allow reuse only after the sync. Otherwise a power failure could restore the old .wal name of a file that already
	// has a new header.
	f.ref.Release()
	return nil
}

// keepSpare adds a file to the spares. It deletes the file instead if there are enough spares, its size is not
// Options.FileSize, or it has reached closeAge.
func (fm *fileManager) keepSpare(s spareFile) {
	reusable := s.size == fm.o.FileSize && s.contents.age(fm.now) < closeAge(fm.host)
	if reusable && len(fm.spares) < fm.o.spareLimit() {
		fm.spares = append(fm.spares, s)
		fm.usableBytes.Add(s.size)
		return
	}
	fm.remove(s)
}

func (fm *fileManager) remove(s spareFile) {
	s.handle.Close()
	if err := fm.host.Disk.Remove(s.name); err != nil {
		fm.host.Log.Warn("cannot remove a spare WAL file", slog.String("file", s.name), slog.Any("error", err))
	}
}

// readRecords reads the listed records from a file for relocation, and verifies their checksums.
func (fm *fileManager) readRecords(from *logFile, list []liveRecord) ([]recordCopy, error) {
	if fm.reader.buffer == nil {
		fm.reader.buffer = fm.host.Buffers.Get(fm.o.readBufferBytes())
	}
	fm.reader.reset(from.handle, from.name, from.header.size)
	records := make([]recordCopy, 0, len(list))
	for _, m := range list {
		c := recordCopy{liveRecord: m}
		var err error
		if c.header, c.body, c.buffer, err = fm.reader.fetch(fm.host.Buffers, m.at, true); err != nil {
			for _, c := range records {
				c.release()
			}
			return nil, err
		}
		c.payload = c.buffer.Bytes()
		if len(c.payload) < host.Align {
			c.payload = bytes.Clone(c.payload)
			c.buffer.Release()
			c.buffer = nil
		}
		records = append(records, c)
	}
	return records, nil
}
