package wal

import "millrace/node/host"

// relocation is the progress of copying the oldest file's live records to the tail.
type relocation struct {
	from      *logFile
	remaining []liveRecord // records not yet requested from the file manager
	readDone  bool         // no read request to the file manager is outstanding
}

// maxRelocationBytes limits the records read in one step of a relocation, so that writing them does not delay appends
// for long. A step is also limited to FileSize/4, but always includes at least one record.
const maxRelocationBytes = 1 << 20

// reclaim frees files without live records, oldest first. At the first file that has some, it starts or continues a
// relocation if that is worthwhile. It never frees the tail.
func (w *writer) reclaim() {
	if w.copying() {
		return // freeing a file would direct readers to copies that are not on disk yet
	}
	for len(w.files) > 1 && !w.closing {
		oldest := w.ledger.files[0]
		if w.relocation != nil {
			if w.relocation.readDone {
				w.continueRelocation()
			}
			if w.relocation != nil {
				return
			}
		}
		if oldest.entries == 0 && oldest.liveBytes == 0 && oldest.shardRecords == 0 {
			// The ledger may be ahead of the disk: what made these records obsolete can still be in flight. That is
			// safe, because the file keeps its name until a group that does not need it is durable (retireFreed).
			w.freeOldest()
			continue
		}
		if len(w.dirty) > 0 || !w.shouldRelocate(oldest) {
			return
		}
		w.startRelocation(oldest)
	}
}

// shouldRelocate reports whether copying the live records of the oldest file is worthwhile. A checkpoint discards
// entries without copying, so a file with live entries is relocated only if the log exceeds 3/4 of MaxBytes and at most
// half of the file is live.
//
// A full log also relocates a mostly live file, if at most half of the whole log is live. No checkpoint discards an
// uncommitted entry, so a shard without a quorum would otherwise keep the log full, and stop all other shards.
//
// An expired file is always relocated, so that its obsolete records are erased.
func (w *writer) shouldRelocate(oldest *fileUsage) bool {
	if oldest.number < w.relocateBelow {
		return true
	}
	if w.totalBytes >= w.limit() && w.ledger.liveBytes() <= w.totalBytes/2 {
		return true
	}
	if oldest.entries > 0 {
		return w.totalBytes > w.limit()-w.o.MaxBytes/4 && oldest.liveBytes <= oldest.size/2
	}
	// Relocating a log that is no larger than its copy may be could go on forever.
	state, closed := w.ledger.stateBytes, w.totalBytes-w.o.FileSize
	long := w.totalBytes > w.o.MaxBytes/2 && closed > w.stateFootprint()
	return long || state <= closed/8 || oldest.liveBytes <= oldest.size/8
}

// limit returns the size at which the log is full. No checkpoint frees the live keyed records, so the limit rises once
// they exceed a quarter of MaxBytes. Half of MaxBytes then remains for entries, including those that shrink the state.
func (w *writer) limit() int64 { return max(w.o.MaxBytes, w.stateFootprint()+w.o.MaxBytes/2) }

// stateFootprint returns the size of the files that a copy of the live keyed records may need. A record that does not
// fit can leave half of a file unused, apart from the header and the padding.
func (w *writer) stateFootprint() int64 {
	usable := w.o.FileSize - min(4*host.Align, w.o.FileSize/4)
	return int64(2 * float64(w.ledger.stateBytes) * float64(w.o.FileSize) / float64(usable))
}

// startRelocation lists the live entries and keyed records of the oldest file for copying, and queues its shard records
// to be rewritten from memory with the next group.
func (w *writer) startRelocation(oldest *fileUsage) {
	for _, s := range w.ledger.shardsWithRecordIn(oldest.number) {
		if !s.dirty {
			s.dirty = true
			w.dirty = append(w.dirty, s)
		}
	}
	if list := w.ledger.liveRecords(oldest.number); len(list) > 0 {
		w.relocation = &relocation{from: w.files[0], remaining: list, readDone: true}
	}
}

// continueRelocation asks the file manager to read the next batch of records, or ends the relocation if all have been
// read.
func (w *writer) continueRelocation() {
	m := w.relocation
	if len(m.remaining) == 0 {
		w.relocation = nil
		return
	}
	n, bytes, limit := 0, int64(0), min(maxRelocationBytes, w.o.FileSize/4)
	for n < len(m.remaining) && (n == 0 || bytes+m.remaining[n].at.recordSize() <= limit) {
		bytes += m.remaining[n].at.recordSize()
		n++
	}
	m.readDone = false
	w.fileRequests.Post(fileRequest{copy: m.remaining[:n], from: m.from})
	m.remaining = m.remaining[n:]
}

// freeOldest removes the oldest file from the ledger and the readers' view. The file cannot be retired yet: the last
// durable group still names it as needed, so after a crash Open would report it as missing.
func (w *writer) freeOldest() {
	f := w.files[0]
	f.contents.changed = min(f.contents.changed, w.now) // noteChanges no longer reaches it
	w.files = append(w.files[:0], w.files[1:]...)
	w.ledger.files = append(w.ledger.files[:0], w.ledger.files[1:]...)
	w.totalBytes -= f.header.size
	w.usableBytes.Add(-f.header.size)
	w.freed = append(w.freed, f)
	w.publishView()
	w.pressureStale = true
}

// retireFreed asks the file manager to retire the freed files with number < first. first is the oldest file needed by a
// group that has just become durable.
func (w *writer) retireFreed(first uint64) {
	n := 0
	for n < len(w.freed) && w.freed[n].header.number < first {
		w.fileRequests.Post(fileRequest{retire: w.freed[n]})
		n++
	}
	rest := copy(w.freed, w.freed[n:])
	clear(w.freed[rest:])
	w.freed = w.freed[:rest]
}

// publishPressure updates the value that Log.Pressure returns, if it is out of date.
func (w *writer) publishPressure() {
	limit := w.limit()
	if !w.pressureStale && limit == w.pressure.Peek().Limit {
		return
	}
	w.pressureStale = false
	p := Pressure{Bytes: w.totalBytes, Limit: limit, Full: w.totalBytes >= limit}
	if len(w.files) > 1 {
		p.Oldest = w.ledger.pinningShards(w.ledger.files[0].number)
	}
	if len(w.files) > 0 && w.files[0].header.number < w.expiredBelow {
		p.expiredBelow = w.expiredBelow
	}
	w.pressure.Store(&p)
}
