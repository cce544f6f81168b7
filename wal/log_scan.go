package wal

import (
	"errors"
	"fmt"
	"log/slog"
	"path"

	"millrace/node/host"
)

// logScan is the I/O side of recovery: it reads the files in order and passes their valid groups to the embedded
// recovery.
type logScan struct {
	w       *writer
	manager *fileManager
	*recovery
	scanner scanner

	// endName and endOffset are the file and offset just after the last valid group so far, for use in messages.
	endName   string
	endOffset int64
	lastFile  *logFile // the file with the last valid group; nil if there is none
	// unproven lists the final groups of lastFile, which no later group proves to be durable.
	unproven []groupHeader
	oldest   uint64       // number of the file with the first replayed group
	empty    []uint64     // numbers of the files without replayed groups, which become spares
	tails    []unreadTail // one for lastFile and for each later file
	gapErr   error        // describes a gap in the group sequence; returned if files before the gap are needed

	truncated []uint64 // IDs of the shards that lost entries in truncateIncomplete
	dropped   droppedWrites
}

// unreadTail is the part of a file after its last valid group, from offset to the end.
type unreadTail struct {
	file   *logFile
	offset int64
}

// scanFile opens a log file, adds it to the writer and the ledger, and replays its groups up to the first invalid one.
func (r *logScan) scanFile(number uint64) error {
	name := fileName(r.w.o.Dir, number, logSuffix)
	f, err := r.openFile(name, number)
	if err != nil {
		return err
	}
	r.scanner.header = f.header
	r.scanner.reset(f.handle, name, f.header.size)
	r.w.ledger.addFile(number, f.header.size)
	r.w.files = append(r.w.files, f)
	r.w.totalBytes += f.header.size
	offset, groups := int64(headerBlock), 0
	for {
		next, err := r.scanGroup(offset)
		if err != nil {
			return fmt.Errorf("%w: %s at offset %d", err, name, offset)
		}
		if next == offset {
			break
		}
		offset = next
		groups++
	}
	if groups == 0 {
		r.empty = append(r.empty, number)
	} else {
		if r.lastFile == nil {
			r.oldest = number
		}
		r.lastFile, r.tails = f, r.tails[:0]
	}
	r.tails = append(r.tails, unreadTail{f, offset})
	if groups > 0 || r.endName == "" {
		r.endName, r.endOffset = name, offset
	}
	return nil
}

// openFile opens a file of the log and checks its header.
func (r *logScan) openFile(name string, number uint64) (*logFile, error) {
	handle, err := r.w.host.Disk.Open(name, logFileMode)
	if err != nil {
		return nil, fmt.Errorf("wal: opening %s: %w", name, err)
	}
	size, err := handle.Size()
	if err != nil {
		handle.Close()
		return nil, fmt.Errorf("wal: getting the size of %s: %w", name, err)
	}
	if size < headerBlock {
		handle.Close()
		return nil, fmt.Errorf("%w: %s has only %d bytes", ErrCorrupt, name, size)
	}
	block := r.scanner.buffer.Bytes()[:headerBlock]
	if _, err = handle.ReadAt(block, 0); err != nil {
		handle.Close()
		return nil, fmt.Errorf("wal: reading %s: %w", name, err)
	}
	header, err := parseFileHeader(block, name, r.w.o.Directory, number)
	if err == nil && header.size != size {
		err = fmt.Errorf("%w: %s has %d bytes, but was created with %d", ErrCorrupt, name, size, header.size)
	}
	if err != nil {
		handle.Close()
		return nil, err
	}
	r.manager.usableBytes.Add(size)
	return r.manager.newLogFile(header, name, handle), nil
}

// scanGroup verifies and replays the group at offset, and returns the offset of the next group. If there is no valid
// group, it returns offset unchanged.
func (r *logScan) scanGroup(offset int64) (int64, error) {
	g, ok, err := r.scanner.groupAt(offset)
	if err != nil || !ok {
		return offset, err
	}
	if !r.follows(g) {
		if offset != headerBlock || r.endName == "" {
			// No crash explains this. Within a file, a valid group always has the next sequence number, and leftovers
			// from an earlier use of the file have another generation.
			return 0, fmt.Errorf("%w: group %d follows group %d", ErrCorrupt, g.sequence, r.sequence)
		}
		r.restartAt(g)
	}
	// An invalid group ends the scan of this file without an error. If it is a torn write, it was never acknowledged
	// and may be dropped. If it was durable, checkTails or the gap before the next file shows that.
	valid, err := r.scanner.read(g, verifyValues)
	if err != nil || !valid {
		return offset, err
	}
	// A group that is proven durable cannot be torn, so skip its entries' payloads; ReadPayload verifies them later.
	// Any other group may be torn inside a payload, and is verified in full.
	proven, err := r.provenDurable(g)
	if err != nil {
		return 0, err
	}
	if !proven {
		if valid, err = r.scanner.read(g, verifyPayloads); err != nil || !valid {
			return offset, err
		}
	}
	if err := r.add(g, r.scanner.records); err != nil {
		return 0, err
	}
	for len(r.unproven) > 0 && r.unproven[0].sequence <= g.durableThrough() {
		r.unproven = append(r.unproven[:0], r.unproven[1:]...)
	}
	r.unproven = append(r.unproven, g)
	return offset + roundUp(g.length), nil
}

// provenDurable reports whether the header of one of the next groups in the same file shows that g was durable.
func (r *logScan) provenDurable(g groupHeader) (bool, error) {
	next := g
	for range maxInFlightLimit {
		after, found, err := r.scanner.groupAt(next.offset + roundUp(next.length))
		if err != nil || !found || after.sequence != next.sequence+1 {
			return false, err
		}
		if after.durableThrough() >= g.sequence {
			return true, nil
		}
		next = after
	}
	return false, nil
}

// restartAt discards everything replayed so far, because g, the first group of a file, does not continue the sequence.
// The gap is harmless if the earlier files are obsolete: after a failed directory sync, any subset of the retired files
// can reappear. If the last group turns out to need them, finish returns gapErr.
func (r *logScan) restartAt(g groupHeader) {
	r.gapErr = fmt.Errorf("%w: group %d should be in %s at offset %d and cannot be read, "+
		"though group %d was written after it: %s at offset %d",
		ErrCorrupt, r.sequence+1, r.endName, r.endOffset, g.sequence, r.scanner.name, headerBlock)
	r.recovery = newRecovery()
	r.deleted = r.w.o.OnDeleted
	r.lastFile = nil
	r.empty = r.empty[:0]
	r.unproven = nil
	for _, f := range r.w.files[:len(r.w.files)-1] {
		r.empty = append(r.empty, f.header.number)
	}
}

// checkTails distinguishes a torn write from corruption at the end of the log. If a later group header shows that the
// first unreadable group was durable, it returns ErrCorrupt. Groups that were in flight together with a torn one were
// never acknowledged, and are dropped. Files before lastFile need no such search, because a group lost there leaves a
// gap in the sequence numbers.
func (r *logScan) checkTails() error {
	for _, tail := range r.tails {
		r.scanner.header = tail.file.header
		r.scanner.reset(tail.file.handle, tail.file.name, tail.file.header.size)
		later, found, err := r.scanner.findProof(tail.offset+host.Align, r.sequence+1)
		if err != nil {
			return err
		}
		if found {
			return fmt.Errorf("%w: %s has a corrupt group at offset %d, followed by a valid one at offset %d: "+
				"acknowledged records are lost, restore them from a replica or a backup",
				ErrCorrupt, tail.file.name, tail.offset, later)
		}
		if err := r.findDroppedGroup(tail); err != nil {
			return err
		}
	}
	return nil
}

// finish verifies that no needed group is missing, makes the recovered records durable, fills the ledger and returns
// the shards. It retires the files without groups, unless no file has any.
func (r *logScan) finish() ([]RecoveredShard, error) {
	w := r.w
	// The checks for missing groups come first, so that no log file is rewritten or recycled if one of them fails.
	if err := r.checkTails(); err != nil {
		return nil, err
	}
	if r.gapErr != nil && (r.lastFile == nil || r.oldest > r.firstFile) {
		return nil, r.gapErr
	}
	if r.sequence < w.o.MinSequence {
		return nil, fmt.Errorf("%w: at group %d, not %d or later", ErrOutdated, r.sequence, w.o.MinSequence)
	}
	w.lastSequence = r.sequence
	w.durable.Add(int64(r.sequence))
	if r.lastFile != nil {
		if r.oldest > r.firstFile {
			// Every group names the oldest file that it needs. That file was not replayed, so live records are missing.
			return nil, fmt.Errorf("%w: %s is missing or has no valid group",
				ErrCorrupt, fileName(w.o.Dir, r.firstFile, logSuffix))
		}
		if err := r.rewriteUnproven(); err != nil {
			return nil, err
		}
	}
	if err := r.truncateIncomplete(); err != nil {
		return nil, err
	}
	shards, err := r.recovery.finish(w.ledger)
	if err != nil {
		return nil, err
	}
	if len(w.files) > 0 {
		w.host.Log.Info("WAL recovered", slog.Int("files", len(w.files)), slog.Uint64("groups to", r.sequence),
			slog.String("end", r.endName), slog.Int64("offset", r.endOffset))
	}
	if r.lastFile == nil {
		return shards, nil
	}
	return shards, r.dropEmpty()
}

// rewriteUnproven makes the last groups durable. A killed process may have left them readable but only in a cache, so a
// power failure could lose records that Open has returned. An fsync alone is not enough: after a failed fsync, a second
// one can succeed without writing the data. So the same bytes are written again.
func (r *logScan) rewriteUnproven() error {
	f := r.lastFile
	for _, g := range r.unproven {
		if err := r.rewriteGroup(f, g); err != nil {
			return err
		}
	}
	if err := f.handle.Sync(); err != nil {
		return fmt.Errorf("wal: syncing %s: %w", f.name, err)
	}
	return nil
}

func (r *logScan) rewriteGroup(f *logFile, g groupHeader) error {
	group := r.w.host.Buffers.Get(int(roundUp(g.length)))
	defer group.Release()
	if _, err := f.handle.ReadAt(group.Bytes(), g.offset); err != nil {
		return fmt.Errorf("wal: reading the last groups of %s: %w", f.name, err)
	}
	if err := f.handle.WriteAt(g.offset, group.Bytes()); err != nil {
		return fmt.Errorf("wal: rewriting the last groups of %s: %w", f.name, err)
	}
	return nil
}

// dropEmpty retires the files that contributed no group to recovery, and removes them from the writer and the ledger.
func (r *logScan) dropEmpty() error {
	w := r.w
	var err error
	for _, number := range r.empty {
		f := w.files.find(number)
		name := fileName(w.o.Dir, number, spareSuffix)
		err = errors.Join(err, w.host.Disk.Rename(f.name, name))
		w.totalBytes -= f.header.size
		f.name = name
	}
	// Sync the renames before the files are reused, so that a power failure cannot restore the old name of a file with
	// a new header.
	if err == nil && len(r.empty) > 0 {
		err = w.host.Disk.SyncDir(w.o.Dir)
	}
	if err != nil {
		return fmt.Errorf("wal: recycling unused files in %s: %w", w.o.Dir, err)
	}
	var open fileList
	var usages []*fileUsage
	for i, f := range w.files {
		if path.Ext(f.name) == spareSuffix {
			w.usableBytes.Add(-f.header.size)
			r.manager.keepSpare(spareFile{name: f.name, size: f.header.size, handle: f.handle})
			continue
		}
		open, usages = append(open, f), append(usages, w.ledger.files[i])
	}
	w.files, w.ledger.files = open, usages
	return nil
}
