package wal

import (
	"fmt"
	"path"

	"millrace/node/host"
)

// Open recovers the log in o.Dir, on h.WAL if that is set, and starts its tasks. The returned shards are sorted by ID, and their records are
// durable.
//
// The error is ErrCorrupt if acknowledged records may be missing, ErrForeign if the files belong to another data
// directory or a newer release, and otherwise an I/O error or an invalid option.
func Open(h host.Host, o Options) (*Log, []RecoveredShard, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, nil, err
	}
	l := newLog(h, o)
	w := &writer{Log: l, ledger: newLedger(), checksInvariants: host.ChecksInvariants(h)}
	fm := &fileManager{
		host: l.host, o: l.o, waiter: h.Tasks.NewWaiter(), events: l.events,
		waitingForFile: l.waitingForFile, writtenBytes: l.writtenBytes, usableBytes: l.usableBytes, ended: l.managerEnded,
	}
	fm.requests = host.NewQueue[fileRequest](h.Tasks, 1, fm.waiter)
	l.fileRequests = fm.requests
	scan, shards, err := w.load(fm)
	if err == nil {
		w.nextFile, err = fm.prepare(o.FirstFileSize, 0, false)
	}
	// If no file has a group, retire the empty files only now that a new log file exists. Otherwise a crash in between
	// would leave no log file, and the next Open would report the log as lost (Options.Existing).
	if err == nil && scan != nil && scan.lastFile == nil {
		err = scan.dropEmpty()
	}
	if err != nil {
		for _, f := range w.files {
			f.handle.Close()
		}
		fm.close()
		return nil, nil, err
	}
	for _, id := range scan.truncated {
		w.queueTruncation(fm, w.ledger.shards[id])
	}
	w.markDroppedTails(scan, shards)
	w.assertInvariants()
	w.publishView()
	w.pressureStale = true
	w.publishPressure()
	h.Tasks.Go("wal.file-manager", fm.run)
	h.Tasks.Go("wal.writer", w.run)
	return l, shards, nil
}

// load recovers the shards from the log's directory. It gives the log files to the writer and the spares to the file
// manager.
func (w *writer) load(fm *fileManager) (*logScan, []RecoveredShard, error) {
	numbers, err := w.listFiles(fm)
	if err != nil {
		return nil, nil, err
	}
	if len(numbers) == 0 && w.o.Existing {
		return nil, nil, fmt.Errorf("%w: %s has no files, though this data directory has been in use: if it is a mount point, mount its volume",
			ErrCorrupt, w.o.Dir)
	}
	scan := &logScan{w: w, manager: fm, recovery: newRecovery()}
	scan.recovery.deleted = w.o.OnDeleted
	scan.scanner.buffer = w.host.Buffers.Get(w.o.readBufferBytes())
	defer scan.scanner.buffer.Release()
	for _, number := range numbers {
		if err := scan.scanFile(number); err != nil {
			return nil, nil, err
		}
	}
	shards, err := scan.finish()
	return scan, shards, err
}

// listFiles creates the directory if necessary, gives the spares to the file manager, and returns the numbers of the
// log files in ascending order.
func (w *writer) listFiles(fm *fileManager) ([]uint64, error) {
	if err := w.host.Disk.Mkdir(w.o.Dir); err != nil {
		return nil, fmt.Errorf("wal: creating %s: %w", w.o.Dir, err)
	}
	parent := path.Dir(w.o.Dir)
	if parent == "." {
		parent = ""
	}
	if err := w.host.Disk.SyncDir(parent); err != nil {
		return nil, fmt.Errorf("wal: syncing the directory of %s: %w", w.o.Dir, err)
	}
	// A killed process may have left renames that are not durable. Sync them before reusing a spare, or a power failure
	// could restore the .wal name of a file that has since been overwritten.
	if err := w.host.Disk.SyncDir(w.o.Dir); err != nil {
		return nil, fmt.Errorf("wal: syncing directory %s: %w", w.o.Dir, err)
	}
	names, err := w.host.Disk.List(w.o.Dir)
	if err != nil {
		return nil, fmt.Errorf("wal: listing %s: %w", w.o.Dir, err)
	}
	var numbers []uint64
	for _, base := range names {
		if number, ok := parseFileName(base, logSuffix); ok {
			numbers = append(numbers, number)
			fm.lastNumber = max(fm.lastNumber, number)
		} else if number, ok := parseFileName(base, spareSuffix); ok {
			fm.lastNumber = max(fm.lastNumber, number)
			if err := w.addSpare(fm, fileName(w.o.Dir, number, spareSuffix)); err != nil {
				return nil, err
			}
		}
	}
	return numbers, nil
}

// addSpare opens a spare found in the directory and gives it to the file manager.
func (w *writer) addSpare(fm *fileManager, name string) error {
	f, err := w.host.Disk.Open(name, logFileMode)
	if err != nil {
		return fmt.Errorf("wal: opening %s: %w", name, err)
	}
	size, err := f.Size()
	if err != nil {
		f.Close()
		return fmt.Errorf("wal: getting the size of %s: %w", name, err)
	}
	fm.keepSpare(spareFile{name: name, size: size, handle: f, needsSync: true})
	return nil
}
