package shard

import (
	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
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
)

// shardStaging is the shard-wide state of staging.
type shardStaging struct {
	// large is the number of partitions that recently received large batches.
	large int
	// use is iosched.Shortage.Bytes as of the current call of stage.
	use float64
	// twice has what that call writes twice.
	twice writtenTwice
	// stalled lists the partitions whose staging is suspended until some entry is applied.
	stalled []*hostedPartition
	// superseded lists the entries that a new leader's entries replaced in this turn.
	superseded []*raftpb.Entry
	// replayed is the index of the last entry recovered from the WAL. The first capture after it is applied resets it
	// to 0.
	replayed uint64
	// used is set once the WAL has referred to bytes in a segment. recorded is the last wal.HardState.Settled that was
	// submitted to the WAL.
	used     bool
	recorded uint64
	created  createdPartitions
}

// partitionStaging is one partition's state of staging.
type partitionStaging struct {
	// large enables staging. recent is set if a large batch has arrived since the last capture.
	large, recent bool
	// stalledUntil is the index of the entry that must be applied before staging resumes, or 0.
	stalledUntil uint64
	// No entry with index > last has staged batches of this partition.
	last uint64
	// bytes is the amount staged by the current call of stage. synced is the segment position up to which that call
	// syncs.
	bytes, synced int64
	// writtenTwice counts the bytes written to both WAL and segment because no checkpoint lists the segment yet.
	writtenTwice int64
}

// stagedRun is the byte range [from, to) of an entry's payload, stored contiguously in a segment.
type stagedRun struct {
	entry     *wal.Entry
	partition *hostedPartition
	from, to  int
	position  int64
}

// stage writes the large batches of an append to their segments, and replaces them by references in the WAL entries. It
// stages nothing in the catalog's shard.
func (r *replica) stage(s *pendingAppend) {
	a := &r.partitions.staging
	if len(s.entries) == 0 {
		return
	}
	a.replace(r.partitions, s.entries[0].Index)
	if r.machine != nil {
		return
	}
	a.twice = writtenTwice{}
	if r.o.NoStaging {
		a.twice.report(&r.o.Metrics.WrittenTwice, s, TwiceNoStaging)
		return
	}
	a.use = r.wal.Shortage().Bytes
	minBytes := r.partitions.minSyncedBytes()
	var runs []stagedRun
	for i := range s.entries {
		e := &s.entries[i]
		if e.Type == uint8(raftpb.EntryNormal) && len(e.Data) > 0 && (a.large > 0 || e.Payload.Size() >= minBytes) {
			runs = r.partitions.stageEntry(runs, e)
		}
	}
	for i := range runs {
		runs[i].partition.staging.bytes += int64(runs[i].to - runs[i].from)
	}
	for i := range runs {
		r.syncStaged(s, runs[i].partition)
	}
	for i := range runs {
		a.twice[TwicePartialBlock] += runs[i].refer(int64(r.o.LargeBatch / minExternalDivisor))
	}
	a.twice.report(&r.o.Metrics.WrittenTwice, s, TwiceSmallBatch)
	for i := range runs {
		runs[i].partition.staging.synced = 0
	}
}

// replace discards the staged batches of superseded entries, and stalls their partitions until the replacing entry at
// index is applied.
func (a *shardStaging) replace(s *partitions, index uint64) {
	for _, e := range a.superseded {
		s.forEachRecord(e.GetData(), func(p *hostedPartition, rec *record) {
			p.log.ClearStaged()
			p.staging.last = min(p.staging.last, index)
			a.stall(p, index)
		})
	}
	clear(a.superseded)
	a.superseded = a.superseded[:0]
	a.replayed = min(a.replayed, index)
}

func (a *shardStaging) stall(p *hostedPartition, index uint64) {
	if p.staging.stalledUntil == 0 {
		a.stalled = append(a.stalled, p)
	}
	p.staging.stalledUntil = max(p.staging.stalledUntil, index)
}

// forEachRecord calls visit for each record in an entry's data whose partition this replica hosts.
func (s *partitions) forEachRecord(data []byte, visit func(*hostedPartition, *record)) {
	entry, err := readEntry(data)
	var rec record
	for more := err == nil; more; {
		if more, err = entry.next(&rec); err != nil || !more {
			return
		}
		if p := s.byID[rec.partition]; p != nil {
			visit(p, &rec)
		}
	}
}

// stageEntry stages the batches of an entry and appends their segment positions to runs. It appends none if the entry
// also has batches that are not skippable.
func (s *partitions) stageEntry(runs []stagedRun, e *wal.Entry) []stagedRun {
	entry, err := readEntry(e.Data)
	if err != nil {
		return runs // apply reports the malformed entry
	}
	bytes := payloadCursor{parts: append([][]byte(nil), e.Payload.Parts...)}
	firstRun, at, inline := len(runs), 0, false
	var rec record
	var consecutive batchRun
	for {
		if more, err := entry.next(&rec); err != nil || !more {
			break
		}
		if rec.kind == kindHistory { // it changes no segment
			continue
		}
		p := s.byID[rec.partition]
		if consecutive.add(p, &rec) >= s.minRunBytes() {
			s.markLarge(p)
		}
		if !rec.hasPayload() {
			if p != nil && p.staging.large {
				s.staging.stall(p, e.Index)
			}
			continue
		}
		b, err := bytes.take(rec.bytes)
		if err != nil {
			break
		}
		from := at
		at += rec.bytes
		inline = inline || !skippable(&rec, b)
		if p == nil {
			continue
		}
		pos, ok := s.stageBatch(p, &rec, b, e.Index)
		if !ok {
			if p.staging.large {
				s.staging.twice[TwiceNewSegment] += int64(rec.bytes)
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
func (s *partitions) stageBatch(p *hostedPartition, rec *record, b []byte, index uint64) (int64, bool) {
	x := &p.staging
	extends := rec.kind == kindBatch || (rec.outlined() && rec.number == p.home)
	if rec.bytes >= s.o.LargeBatch && extends {
		s.markLarge(p)
	}
	if !x.large || x.stalledUntil > 0 {
		return 0, false
	}
	if !rec.roll && extends && !p.log.NeedsLastBlock() {
		if at, ok := stageRecord(p.log, rec, b); ok {
			x.last = index
			return at, true
		}
	}
	s.staging.stall(p, index)
	return 0, false
}

// syncStaged starts a sync of the partition's segment if this append staged at least minSyncedBytes and a checkpoint
// lists the segment. If none lists it, it counts the bytes toward a checkpoint request; see unlistedFactor.
func (r *replica) syncStaged(s *pendingAppend, p *hostedPartition) {
	x := &p.staging
	bytes, large := x.bytes, int64(r.partitions.minSyncedBytes())
	x.bytes = 0
	switch {
	case bytes < large:
	case !p.log.SegmentListed():
		r.partitions.staging.twice[TwiceNewSegment] += bytes
		x.writtenTwice += bytes
		if x.writtenTwice >= unlistedFactor*large && r.o.Checkpoint != nil {
			x.writtenTwice = 0
			r.o.Checkpoint()
		}
	default:
		r.partitions.staging.used = true
		// The append must wait for this sync too. Otherwise a power failure could lose acknowledged bytes that the WAL
		// only refers to.
		s.unfinished++
		x.synced = p.log.SyncStaged(func(err error) { r.inbox.Post(writeDone{s, err}) })
	}
}

// refer replaces the run's complete, synced blocks in the WAL entry by a reference to the segment, unless they are
// shorter than minBytes. It returns the bytes that remain beside such a reference.
func (x *stagedRun) refer(minBytes int64) (remaining int64) {
	from := (x.position + host.Align - 1) &^ (host.Align - 1)
	to := min(x.position+int64(x.to-x.from), x.partition.staging.synced)
	if to-from < max(minBytes, host.Align) {
		return 0
	}
	x.entry.Payload.Refer(x.from+int(from-x.position), x.from+int(to-x.position), x.partition.log.SegmentFile(), from)
	return int64(x.to-x.from) - (to - from)
}

// resumeStaging stages the pending batches of partitions that are no longer stalled.
func (r *replica) resumeStaging() {
	s := r.partitions
	if len(s.staging.stalled) == 0 {
		return
	}
	list := s.staging.stalled
	s.staging.stalled = nil
	for _, p := range list {
		switch {
		case p.dropped:
		case p.staging.stalledUntil > r.applied:
			s.staging.stalled = append(s.staging.stalled, p)
		default:
			p.staging.stalledUntil = 0
			s.captureIfAwaited(p)
			r.restage(p)
		}
	}
}

// restage stages a partition's batches from the unapplied entries, in order, until one stalls the partition again.
func (r *replica) restage(p *hostedPartition) {
	for index := max(r.applied+1, r.window.first); index <= r.window.last() && p.staging.large && p.staging.stalledUntil == 0; index++ {
		slot := r.window.slot(index)
		if slot.entry.GetType() != raftpb.EntryNormal || len(slot.entry.GetData()) == 0 {
			continue
		}
		bytes := payloadCursor{parts: append([][]byte(nil), slot.payload.Parts...)}
		entry, err := readEntry(slot.entry.GetData())
		var rec record
		for more := err == nil; more && p.staging.stalledUntil == 0; {
			if more, err = entry.next(&rec); err != nil || !more {
				break
			}
			var b []byte
			if rec.hasPayload() {
				if b, err = bytes.take(rec.bytes); err != nil { // a recovered entry has no payload in memory
					r.partitions.staging.stall(p, index)
					return
				}
			}
			if rec.partition != p.id || rec.kind == kindHistory {
				continue
			}
			if !rec.hasPayload() {
				r.partitions.staging.stall(p, index)
				return
			}
			r.partitions.stageBatch(p, &rec, b, index)
		}
	}
}

// releaseStaged tells the partition logs whose staged batches are all applied that they need not keep files for WAL
// replay any longer. It runs before each capture.
func (s *partitions) releaseStaged(applied uint64) {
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
func (s *partitions) captureIfAwaited(p *hostedPartition) {
	if p.log.AwaitsCheckpoint() {
		s.change(p)
	}
}

// hardState returns Raft's hard state for a WAL append, adding the settled index if the shard has used staging.
func (r *replica) hardState(hard wal.HardState) *wal.HardState {
	hard.Settled, r.savedCommit = 0, hard.Commit
	if a := &r.partitions.staging; a.used {
		hard.Settled, a.recorded = r.pipeline.durable, r.pipeline.durable
	}
	return &hard
}

// noteSettled writes the settled index to the WAL if the shard has used staging, the index has advanced and no append
// is in flight.
func (r *replica) noteSettled() {
	if a := &r.partitions.staging; a.used && a.recorded < r.pipeline.durable && len(r.pipeline.storing) == 0 {
		r.wal.Submit(wal.Append{Shard: r.id, HardState: r.hardState(r.window.hard)})
	}
}
