package hosted

import (
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/wal"
)

// Staging avoids writing large batches twice. While an entry is being written to the WAL, its large batches are written
// to their segment, after the partition's visible end, and synced there. The WAL record refers to those bytes and
// stores only the rest: descriptors, small batches and partial blocks. Each replica decides independently what to
// stage.
//
// Segment bytes that the WAL refers to must not be overwritten until the WAL has durably dropped the reference:
// recovery after a crash would read the wrong payload. An entry that replaces other entries or rolls the segment
// therefore stalls the partition. Nothing is staged for it until that entry is applied; its batches go through the WAL
// instead.

const (
	// defaultLargeBatch is the default of Options.LargeBatch.
	defaultLargeBatch = 64 << 10
	// Staged ranges (see stagedRun) shorter than LargeBatch/minExternalDivisor stay in the WAL record.
	minExternalDivisor = 4
	// Consecutive small batches of a partition count as large from largeRunFactor*LargeBatch bytes. That is more than
	// the five in-flight requests of one Java producer, for which syncing the segment costs more than writing twice
	// (decision 11).
	largeRunFactor = 2
	// That size falls once spareUse of a volume's bandwidth is in use, to LargeBatch/saturatedDivisor at fullUse.
	saturatedDivisor  = 2
	spareUse, fullUse = 0.7, 0.9
	// The WAL can refer only to segments that a checkpoint lists. A partition requests a checkpoint once it has written
	// unlistedFactor*minSyncedBytes twice for that reason.
	unlistedFactor = 16
	// When more than manyLargePartitions of a node's partitions get large batches, hardly two batches share a sync. One
	// then needs wideFactor*LargeBatch bytes to pay for its own, unless the volume is short of bandwidth.
	manyLargePartitions = 64
	wideFactor          = 4
)

// shardStaging is the shard-wide state of staging.
type shardStaging struct {
	// large is the number of partitions that recently received large batches.
	large int
	// use is the used share of the volume's bandwidth (iosched.Shortage.Bytes) as of the current call of Stage.
	use float64
	// twice counts the bytes that the current call of Stage writes to both the WAL and a segment.
	twice writtenTwice
	// stalled lists the partitions whose staging is suspended until some entry is applied.
	stalled []*hostedPartition
	// superseded has the data of the entries that a new leader's entries replaced in this turn.
	superseded [][]byte
	// replayed is the index of the last entry recovered from the WAL. The first checkpoint after it is applied resets
	// it to 0.
	replayed uint64
	// used is set once the WAL has referred to bytes in a segment.
	used    bool
	created createdPartitions
	// unprepared counts the empty partitions that have received a large batch before their segment had a file.
	unprepared int
}

// partitionStaging is one partition's state of staging.
type partitionStaging struct {
	// large enables the staging of the partition's batches. recent is set if a large batch has arrived since the last
	// checkpoint.
	large, recent bool
	// stalledUntil is the index of the entry that must be applied before staging resumes, or 0.
	stalledUntil uint64
	// last is an index after which no entry has staged batches of this partition.
	last uint64
	// bytes is the amount staged by the current call of Stage. synced is the segment position up to which that call
	// syncs.
	bytes, synced int64
	// writtenTwice counts the bytes written to both WAL and segment because no checkpoint lists the segment yet.
	writtenTwice int64
	// prepared is set once the first segment has a file, or a batch that creates it.
	prepared bool
}

// stagedRun is the byte range [from, to) of an entry's payload, stored contiguously in a segment.
type stagedRun struct {
	entry     *wal.Entry
	partition *hostedPartition
	from, to  int
	position  int64
}

// Stage writes the large batches of some entries to their segments, and replaces them by references in the entries,
// which the caller is about to submit to the WAL. The entries are durable only when synced has also been called as
// often as the result says, from any task. bandwidthUse returns iosched.Shortage.Bytes of the WAL's volume.
func (s *Partitions) Stage(entries []wal.Entry, bandwidthUse func() float64, synced func(error)) (syncs int) {
	a := &s.staging
	if len(entries) == 0 {
		return 0
	}
	a.replace(s, entries[0].Index)
	if s.machine != nil {
		return 0
	}
	a.twice = writtenTwice{}
	if s.o.NoStaging {
		a.twice.report(&s.metrics.WrittenTwice, entries, TwiceNoStaging)
		return 0
	}
	a.use = bandwidthUse()
	minBytes := s.minSyncedBytes()
	var runs []stagedRun
	for i := range entries {
		e := &entries[i]
		if entry.HasRecords(e) && (a.large > 0 || e.Payload.Size() >= minBytes) {
			runs = s.stageEntry(runs, e)
		}
	}
	for i := range runs {
		runs[i].partition.staging.bytes += int64(runs[i].to - runs[i].from)
	}
	for i := range runs {
		if s.syncStaged(runs[i].partition, synced) {
			syncs++
		}
	}
	for i := range runs {
		a.twice[TwicePartialBlock] += runs[i].refer(int64(s.o.LargeBatch / minExternalDivisor))
	}
	a.twice.report(&s.metrics.WrittenTwice, entries, TwiceSmallBatch)
	for i := range runs {
		runs[i].partition.staging.synced = 0
	}
	return syncs
}

// HasStaged reports whether the WAL has ever referred to bytes in a segment of this shard.
func (s *Partitions) HasStaged() bool { return s.staging.used }

// forEachRecord calls visit for each record in an entry's data whose partition this replica hosts.
func (s *Partitions) forEachRecord(data []byte, visit func(*hostedPartition, *entry.Record)) {
	reader, err := entry.Read(data)
	var rec entry.Record
	for more := err == nil; more; {
		if more, err = reader.Next(&rec); err != nil || !more {
			return
		}
		if p := s.byID[rec.Partition]; p != nil {
			visit(p, &rec)
		}
	}
}

// stageEntry stages the batches of an entry and appends their segment positions to runs. It appends none if the entry
// also has batches that are not skippable.
func (s *Partitions) stageEntry(runs []stagedRun, e *wal.Entry) []stagedRun {
	reader, err := entry.Read(e.Data)
	if err != nil {
		return runs // apply reports the malformed entry
	}
	bytes := payloadCursor{parts: append([][]byte(nil), e.Payload.Parts...)}
	firstRun, at, inline := len(runs), 0, false
	var rec entry.Record
	var consecutive batchRun
	for {
		if more, err := reader.Next(&rec); err != nil || !more {
			break
		}
		if rec.Kind == entry.KindHistory { // it changes no segment
			continue
		}
		p := s.byID[rec.Partition]
		if consecutive.add(p, &rec) >= s.minRunBytes() {
			s.markLarge(p)
		}
		if !rec.HasPayload() {
			if p != nil && p.staging.large {
				s.staging.stall(p, e.Index)
			}
			continue
		}
		b, err := bytes.take(rec.Bytes)
		if err != nil {
			break
		}
		from := at
		at += rec.Bytes
		inline = inline || !skippable(&rec, b)
		if p == nil {
			continue
		}
		pos, ok := s.stageBatch(p, &rec, b, e.Index)
		if !ok {
			if p.staging.large {
				s.staging.twice[TwiceNewSegment] += int64(rec.Bytes)
			}
			continue
		}
		if n := len(runs); n > firstRun {
			last := &runs[n-1]
			adjacentInSegment := last.position+int64(last.to-last.from) == pos
			if last.partition == p && last.to == from && adjacentInSegment {
				last.to = at
				continue
			}
		}
		runs = append(runs, stagedRun{e, p, from, at, pos})
	}
	if inline {
		for _, run := range runs[firstRun:] {
			s.staging.twice[TwiceMarker] += int64(run.to - run.from)
		}
		return runs[:firstRun]
	}
	return runs
}

// stageBatch stages the batches of a record and returns their segment position. It returns false if staging is off or
// stalled for the partition. A batch that cannot be staged stalls the partition.
func (s *Partitions) stageBatch(p *hostedPartition, rec *entry.Record, b []byte, index uint64) (int64, bool) {
	x := &p.staging
	extends := rec.Kind == entry.KindBatch || (rec.Outlined() && rec.Number == p.Home)
	if rec.Bytes >= s.o.LargeBatch && extends {
		s.markLarge(p)
	}
	if !x.large || x.stalledUntil > 0 {
		return 0, false
	}
	if !rec.Roll && extends && !p.log.NeedsLastBlock() {
		if at, ok := stageRecord(p.log, rec, b); ok {
			x.last = index
			return at, true
		}
	}
	s.staging.stall(p, index)
	return 0, false
}

// syncStaged starts a sync of the partition's segment if the current call of Stage has staged at least minSyncedBytes
// in it and a checkpoint lists it, and reports whether it did. If none lists the segment, it counts the bytes toward a
// checkpoint request; see unlistedFactor.
func (s *Partitions) syncStaged(p *hostedPartition, synced func(error)) bool {
	x := &p.staging
	bytes, large := x.bytes, int64(s.minSyncedBytes())
	x.bytes = 0
	switch {
	case bytes < large:
	case !p.log.SegmentListed():
		s.staging.twice[TwiceNewSegment] += bytes
		s.noteUnprepared(p)
		x.writtenTwice += bytes
		if x.writtenTwice >= unlistedFactor*large && s.o.Checkpoint != nil {
			x.writtenTwice = 0
			s.o.Checkpoint()
		}
	default:
		s.staging.used = true
		// The append must wait for this sync too. Otherwise a power failure could lose acknowledged bytes that the WAL
		// only refers to.
		x.synced = p.log.SyncStaged(synced)
		return true
	}
	return false
}

// refer replaces the complete, synced blocks of a staged byte range in its WAL entry by a reference to the segment,
// unless they are shorter than minBytes. It returns the bytes that remain beside such a reference.
func (x *stagedRun) refer(minBytes int64) (remaining int64) {
	from := (x.position + host.Align - 1) &^ (host.Align - 1)
	to := min(x.position+int64(x.to-x.from), x.partition.staging.synced)
	if to-from < max(minBytes, host.Align) {
		return 0
	}
	x.entry.Payload.Refer(x.from+int(from-x.position), x.from+int(to-x.position), x.partition.log.SegmentFile(), from)
	return int64(x.to-x.from) - (to - from)
}

// releaseStaged tells the partition logs whose staged batches are all applied that they need not keep files for WAL
// replay any longer. It runs before each checkpoint.
func (s *Partitions) releaseStaged(applied uint64) {
	if a := &s.staging; a.replayed > 0 && a.replayed <= applied {
		a.replayed = 0
		for p := range s.all {
			p.log.Replayed()
			s.captureIfAwaited(p)
		}
	}
	for _, p := range s.changed {
		if !p.dropped && p.staging.last <= applied {
			p.log.ReleaseStaged()
		}
	}
}

// captureIfAwaited includes a partition in the next checkpoint if it has obsolete files that only a checkpoint can
// release.
func (s *Partitions) captureIfAwaited(p *hostedPartition) {
	if p.log.AwaitsCheckpoint() {
		s.change(p)
	}
}
