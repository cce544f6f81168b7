package hosted

import (
	"slices"

	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/wal"
)

// DiskReads is what entries or a snapshot need from the disk: payloads that were recovered from the WAL, the last
// blocks of partitions that have not grown since the node started, and the directories of partitions that arrive.
// An entry may also need space in the queues of the segment writers.
type DiskReads struct {
	shared *partition.Shared

	// queueWait is nil unless the first entry waits for the writers. first is its index, or 0 for a snapshot.
	queueWait *partition.QueueWait
	first     uint64

	locations    []wal.Location
	payloadBytes int
	payloads     map[wal.Location]payloadRead

	blocks   []blockRead
	hasBlock map[*partition.Log]bool

	dirs      []string
	leftovers map[string]*partition.Leftovers
}

type payloadRead struct {
	buffer *host.Buffer
	err    error
}

type blockRead struct {
	log   *partition.Log
	block *partition.LastBlock
}

func (s *Partitions) newDiskReads() *DiskReads {
	return &DiskReads{
		shared: s.o.Partitions, payloads: map[wal.Location]payloadRead{}, hasBlock: map[*partition.Log]bool{},
		leftovers: map[string]*partition.Leftovers{},
	}
}

// PlanReads returns what the entries from first to last need from the disk. It stops once their payloads reach
// maxBytes.
func (s *Partitions) PlanReads(first, last uint64, maxBytes int) *DiskReads {
	reads := s.newDiskReads()
	next, _ := s.replica.Entry(first)
	reads.first, reads.queueWait = first, s.queueWait(&next)
	if !s.needsRead(&next) {
		return reads // full queues hold entries back many times a second, so do not parse all later ones each time
	}
	for index := first; index <= last && reads.payloadBytes < maxBytes; index++ {
		e, _ := s.replica.Entry(index)
		reads.addEntry(s, &e)
	}
	return reads
}

// TakeReads makes finished reads available to Apply and to a PendingSnapshot, until ReleaseReads.
func (s *Partitions) TakeReads(reads *DiskReads) {
	for _, b := range reads.blocks {
		b.log.TakeLastBlock(b.block)
	}
	s.loaded = *reads
}

// ReleaseReads frees the payloads and directory listings of TakeReads. They serve one event of the shard only, because
// whatever that leaves unused may be out of date by the next.
func (s *Partitions) ReleaseReads() {
	reads := s.loaded
	s.loaded = DiskReads{}
	reads.Release()
}

// addEntry adds everything that an entry needs.
func (d *DiskReads) addEntry(hosted *Partitions, e *wal.Entry) {
	if payloadOnDisk(e) {
		d.locations = append(d.locations, e.At)
		d.payloadBytes += e.At.Size()
	}
	hosted.eachNeed(e, func(log *partition.Log) {
		if !d.hasBlock[log] {
			d.hasBlock[log] = true
			d.blocks = append(d.blocks, blockRead{log, log.BeginLastBlock()})
		}
	}, func(dir string) {
		d.dirs = append(d.dirs, dir)
	})
}

// Run waits for the writers and does the reads, outside the shard's task. An error is reported when its result is used.
func (d *DiskReads) Run(log *wal.Log) {
	if d.queueWait != nil {
		d.queueWait.Wait()
	}
	if len(d.locations) > 0 {
		reader := log.Reader()
		for _, at := range d.locations {
			buffer, err := reader.ReadPayload(at)
			d.payloads[at] = payloadRead{buffer, err}
		}
		reader.Close()
	}
	for _, b := range d.blocks {
		b.block.Read()
	}
	for _, dir := range d.dirs {
		d.leftovers[dir] = d.shared.FindLeftovers(dir)
	}
}

// Release frees the payloads of reads that Partitions.TakeReads will not get.
func (d *DiskReads) Release() {
	for _, at := range d.locations {
		if read := d.payloads[at]; read.err == nil {
			read.buffer.Release()
		}
	}
}

// payload returns the payload of an entry for which NeedsDisk is false.
func (d *DiskReads) payload(e *wal.Entry) (payloadCursor, error) {
	if !payloadOnDisk(e) {
		return payloadCursor{parts: slices.Clone(e.Payload.Parts)}, nil
	}
	read := d.payloads[e.At]
	if read.err != nil {
		return payloadCursor{}, read.err
	}
	return payloadCursor{parts: [][]byte{read.buffer.Bytes()}}, nil
}

// payloadOnDisk reports whether the entry has a payload that only the WAL holds.
func payloadOnDisk(e *wal.Entry) bool { return len(e.Payload.Parts) == 0 && e.At.Size() > 0 }

// NeedsDisk reports whether the next entry to be applied needs something that has not been read, or must wait for the
// segment writers.
func (s *Partitions) NeedsDisk(next wal.Entry) bool {
	if s.needsRead(&next) {
		return true
	}
	// An entry for which the loader has worked does not wait again. Other shards could otherwise keep taking the space
	// first, and payloads would be read many times.
	if _, read := s.loaded.payloads[next.At]; read || next.Index == s.loaded.first {
		return false
	}
	return s.queueWait(&next) != nil
}

// queueWait returns what one of an entry's partitions must wait for before it takes more batches, or nil.
func (s *Partitions) queueWait(e *wal.Entry) (wait *partition.QueueWait) {
	if s.machine != nil || !s.o.Partitions.QueueFull() || !entry.HasRecords(e) {
		return nil
	}
	// A new leader serves no client until it has applied what it inherited. Those payloads take memory already.
	replica := s.replica.State()
	planned := partition.PlannedAppend{
		Bytes: max(e.Payload.Size(), e.At.Size()), Urgent: replica.Leading && !replica.Serving && !payloadOnDisk(e),
	}
	s.forEachRecord(e.Data, func(p *hostedPartition, rec *entry.Record) {
		if wait == nil && rec.HasPayload() {
			planned.Rolls = rec.Roll || rec.Kind != entry.KindBatch // imports and copies may roll too
			wait = p.log.QueueWait(planned)
		}
	})
	return wait
}

// needsRead reports whether an entry needs something that has not been read.
func (s *Partitions) needsRead(next *wal.Entry) bool {
	if _, read := s.loaded.payloads[next.At]; !read && payloadOnDisk(next) {
		return true
	}
	needs := false
	s.eachNeed(next, func(*partition.Log) {
		needs = true
	}, func(dir string) {
		needs = needs || s.loaded.leftovers[dir] == nil
	})
	return needs
}

// eachNeed visits the logs whose last block an entry needs, and the directories in which it may install a partition.
func (s *Partitions) eachNeed(e *wal.Entry, block func(*partition.Log), directory func(string)) {
	if !entry.HasRecords(e) {
		return
	}
	reader, err := entry.Read(e.Data)
	if err != nil {
		return // apply reports the malformed entry
	}
	var rec entry.Record
	removes := false // an earlier record may remove a partition that is hosted now
	for {
		if more, err := reader.Next(&rec); err != nil || !more {
			return
		}
		switch {
		case rec.Kind == entry.KindDrop || rec.Kind == entry.KindLeave:
			removes = true
		case rec.Kind == entry.KindPrepare && (removes || !s.hosts(rec.Partition, rec.Number)):
			directory(entry.PartitionDir(rec.Partition, rec.Number))
		case rec.HasPayload():
			if p := s.byID[rec.Partition]; p != nil && p.log.NeedsLastBlock() {
				block(p.log)
			}
		}
	}
}

// hosts reports whether the partition is hosted in the directory of the given PartitionMeta.Home.
func (s *Partitions) hosts(id partition.ID, home uint64) bool {
	p := s.byID[id]
	return p != nil && p.Home == home
}

// leftovers returns what DiskReads.Run has found in the directory of a partition that is about to be installed.
func (s *Partitions) leftovers(id partition.ID, home uint64) *partition.Leftovers {
	return s.loaded.leftovers[entry.PartitionDir(id, home)]
}
