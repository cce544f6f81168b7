package shard

import (
	"errors"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
	"millrace/node/level"
	"millrace/partition/batch"
	"millrace/wal"
)

// Large batches are written once. While their entry is on its way to the write-ahead log, they are staged behind the end of their
// partition and made durable in the segment, where they are when the entry is applied. The log has the rest: descriptors, small
// batches, and what shares a block with others. Each replica decides this for itself.
//
// Nothing may overwrite what the log refers to before it has durably forgotten it. So a partition is not staged, but appended
// when its entries are applied, from an entry on that replaces others or begins a segment, until that entry is applied: it is
// stalled.

const (
	// largeBatch is the default of Options.LargeBatch.
	largeBatch = 64 << 10
	// leastPlace is which part of it the log leaves to a segment at least.
	leastPlace = 4
	// largeRun is from how many times as much consecutive small batches of a partition count as a large one. It is more than the five
	// requests of one Java producer, for which the segment's sync costs more than the second write (decision 11).
	largeRun = 2
	// listLarge is after how many times as much a partition whose segment no checkpoint names asks for one.
	listLarge = 16
)

// ahead is what a shard knows of the batches that its partitions have staged.
type ahead struct {
	// large is how many partitions had large batches lately.
	large int
	// stalled are the partitions that wait for an entry to be applied.
	stalled []*hostedPartition
	// superseded are entries that others have replaced in this turn.
	superseded []*raftpb.Entry
	// replayed is the last entry that the write-ahead log had at the start, until it is applied.
	replayed uint64
	// used says that the write-ahead log has referred to segments. settled is the last entry before which everything is durable,
	// noted what the log was told of it.
	used           bool
	settled, noted uint64
	created        createdPartitions
}

// early is what a partition knows of its staged batches.
type early struct {
	// large says that it gets large batches, recent that one came since the last capture.
	large, recent bool
	// stalled is the entry that must be applied before anything is staged; 0 when there is none.
	stalled uint64
	// last is the entry behind which the write-ahead log has nothing that was staged.
	last uint64
	// bytes counts what one call of stage has staged; synced is the segment position up to which it makes them durable.
	bytes, synced int64
	// doubled are those that were written twice since no checkpoint names the segment.
	doubled int64
}

// run is a part of an entry's payload that lies in one piece in a segment.
type run struct {
	entry    *wal.Entry
	held     *hostedPartition
	from, to int
	at       int64
}

// stage writes large batches to their segments, and has the log refer to them there.
func (r *replica) stage(s *stored) {
	a := &r.partitions.ahead
	if len(s.entries) == 0 {
		return
	}
	a.replace(r.partitions, s.entries[0].Index)
	if r.o.level() < level.Five || r.machine != nil {
		return
	}
	var runs []run
	for i := range s.entries {
		e := &s.entries[i]
		if e.Type == uint8(raftpb.EntryNormal) && len(e.Data) > 0 && (a.large > 0 || e.Payload.Size() >= r.o.LargeBatch) {
			runs = r.partitions.stageEntry(runs, e)
		}
	}
	for i := range runs {
		runs[i].held.early.bytes += int64(runs[i].to - runs[i].from)
	}
	for i := range runs {
		r.syncStaged(s, runs[i].held)
	}
	for i := range runs {
		runs[i].refer(int64(r.o.LargeBatch / leastPlace))
	}
	for i := range runs {
		runs[i].held.early.synced = 0
	}
}

// replace notes that entries from an index on take the place of others, whose batches may lie in segments.
func (a *ahead) replace(s *partitions, index uint64) {
	for _, e := range a.superseded {
		s.batchesOf(e.GetData(), func(p *hostedPartition, rec *record) {
			p.log.ClearStaged()
			p.early.last = min(p.early.last, index)
			a.stall(p, index)
		})
	}
	clear(a.superseded)
	a.superseded = a.superseded[:0]
	a.settled, a.replayed = min(a.settled, index-1), min(a.replayed, index)
}

func (a *ahead) stall(p *hostedPartition, index uint64) {
	if p.early.stalled == 0 {
		a.stalled = append(a.stalled, p)
	}
	p.early.stalled = max(p.early.stalled, index)
}

// batchesOf visits the partitions that the records of an entry speak of and that are here.
func (s *partitions) batchesOf(data []byte, visit func(*hostedPartition, *record)) {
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

// stageEntry stages the batches of an entry, and adds where they lie to runs.
func (s *partitions) stageEntry(runs []run, e *wal.Entry) []run {
	entry, err := readEntry(e.Data)
	if err != nil {
		return runs // apply will say so
	}
	bytes := cursor{parts: append([][]byte(nil), e.Payload.Parts...)}
	was, at, copies := len(runs), 0, false
	var rec record
	var consecutive batchRun
	for {
		if more, err := entry.next(&rec); err != nil || !more {
			break
		}
		p := s.byID[rec.partition]
		if consecutive.add(p, &rec) >= largeRun*s.o.LargeBatch {
			s.markLarge(p)
		}
		if !rec.carries() {
			if p != nil && p.early.large {
				s.ahead.stall(p, e.Index)
			}
			continue
		}
		b, err := bytes.take(rec.bytes)
		if err != nil {
			break
		}
		from := at
		at += rec.bytes
		if rec.kind != kindBatch {
			copies = true
		}
		if p == nil {
			continue
		}
		pos, ok := s.stageBatch(p, &rec, b, e.Index)
		if !ok {
			continue
		}
		if n := len(runs); n > was && runs[n-1].held == p && runs[n-1].to == from && runs[n-1].at+int64(runs[n-1].to-runs[n-1].from) == pos {
			runs[n-1].to = at
			continue
		}
		runs = append(runs, run{e, p, from, at, pos})
	}
	if copies { // an entry without its payload must be one that descriptors can stand for
		return runs[:was]
	}
	return runs
}

// stageBatch stages a batch, unless its partition has small ones only, or is stalled.
func (s *partitions) stageBatch(p *hostedPartition, rec *record, b []byte, index uint64) (int64, bool) {
	x := &p.early
	if rec.bytes >= s.o.LargeBatch && rec.kind == kindBatch {
		s.markLarge(p)
	}
	if !x.large || x.stalled > 0 {
		return 0, false
	}
	if !rec.roll && rec.kind == kindBatch {
		if at, ok := p.log.Stage(b); ok {
			x.last = index
			return at, true
		}
	}
	s.ahead.stall(p, index)
	return 0, false
}

// syncStaged syncs the segment of a partition if enough was staged for it.
func (r *replica) syncStaged(s *stored, p *hostedPartition) {
	x := &p.early
	bytes, large := x.bytes, int64(r.o.LargeBatch)
	x.bytes = 0
	switch {
	case bytes < large:
	case !p.log.SegmentListed():
		if x.doubled += bytes; x.doubled >= listLarge*large && r.o.Checkpoint != nil {
			x.doubled = 0
			r.o.Checkpoint()
		}
	default:
		r.partitions.ahead.used = true
		s.open++
		x.synced = p.log.SyncStaged(func(err error) { r.inbox.Post(writeDone{s, err}) })
	}
}

// refer has the log refer to the segment for the whole blocks of a run.
func (x *run) refer(least int64) {
	from := (x.at + host.Align - 1) &^ (host.Align - 1)
	to := min(x.at+int64(x.to-x.from), x.held.early.synced)
	if to-from < max(least, host.Align) {
		return
	}
	x.entry.Payload.Refer(x.from+int(from-x.at), x.from+int(to-x.at), x.held.log.SegmentFile(), from)
}

// resumeStaging stages the pending batches of partitions that are no longer stalled.
func (r *replica) resumeStaging() {
	s := r.partitions
	if len(s.ahead.stalled) == 0 {
		return
	}
	list := s.ahead.stalled
	s.ahead.stalled = nil
	for _, p := range list {
		switch {
		case p.gone:
		case p.early.stalled > r.applied:
			s.ahead.stalled = append(s.ahead.stalled, p)
		default:
			p.early.stalled = 0
			s.changeWaiting(p)
			r.restage(p)
		}
	}
}

// restage stages the batches of a partition that are on their way, until one cannot be.
func (r *replica) restage(p *hostedPartition) {
	for index := max(r.applied+1, r.window.first); index <= r.window.last() && p.early.large && p.early.stalled == 0; index++ {
		slot := r.window.slot(index)
		if slot.entry.GetType() != raftpb.EntryNormal || len(slot.entry.GetData()) == 0 {
			continue
		}
		bytes := cursor{parts: append([][]byte(nil), slot.payload.Parts...)}
		entry, err := readEntry(slot.entry.GetData())
		var rec record
		for more := err == nil; more && p.early.stalled == 0; {
			if more, err = entry.next(&rec); err != nil || !more {
				break
			}
			var b []byte
			if rec.carries() {
				if b, err = bytes.take(rec.bytes); err != nil { // it is only on the disk, since a restart
					r.partitions.ahead.stall(p, index)
					return
				}
			}
			if rec.partition != p.id {
				continue
			}
			if !rec.carries() {
				r.partitions.ahead.stall(p, index)
				return
			}
			r.partitions.stageBatch(p, &rec, b, index)
		}
	}
}

// letGo tells the segments what the write-ahead log does not refer to any more.
func (s *partitions) letGo(applied uint64) {
	if a := &s.ahead; a.replayed > 0 && a.replayed <= applied {
		a.replayed = 0
		for p := range s.all {
			p.log.Replayed()
			s.changeWaiting(p)
		}
	}
	for _, p := range s.changed {
		if !p.gone && p.early.last <= applied {
			p.log.ReleaseStaged()
		}
	}
}

// changeWaiting has the next checkpoint capture a partition some of whose files were kept for the write-ahead log.
func (s *partitions) changeWaiting(p *hostedPartition) {
	if p.log.AwaitsCheckpoint() {
		s.change(p)
	}
}

// settle notes that an append and all before it are durable, wherever their payloads lie.
func (a *ahead) settle(s *stored) {
	if n := len(s.entries); n > 0 {
		a.settled = s.entries[n-1].Index
	}
}

// hardState is what the write-ahead log is to know beside raft's state.
func (a *ahead) hardState(hard wal.HardState) *wal.HardState {
	hard.Settled = 0
	if a.used {
		hard.Settled, a.noted = a.settled, a.settled
	}
	return &hard
}

// noteSettled tells an idle log what it does not know yet.
func (r *replica) noteSettled() {
	if a := &r.partitions.ahead; a.used && a.noted < a.settled && len(r.transit.storing) == 0 {
		r.wal.Submit(wal.Append{Shard: r.id, HardState: a.hardState(r.window.hard)})
	}
}

// lost says that the payload of an entry cannot be read any more where the log has left it.
func lost(s *slot, err error) bool {
	return s.at.Elsewhere() && (errors.Is(err, wal.ErrCorrupt) || errors.Is(err, wal.ErrGone))
}

// skip puts a hole where the batch of a record belongs whose bytes are lost here. Other replicas may have them.
func (s *partitions) skip(rec *record, term uint64, wall int64) error {
	p := s.byID[rec.partition]
	if p == nil || rec.baseOffset < p.log.End() {
		return nil
	}
	s.touch(p)
	h := batch.Header{
		BaseOffset: rec.baseOffset, LastOffsetDelta: rec.count - 1, Count: rec.count, LeaderEpoch: leaderEpoch(p.base, term),
		ProducerID: rec.producerID, ProducerEpoch: rec.producerEpoch, BaseSequence: rec.baseSequence, MaxTimestamp: rec.maxTimestamp,
	}
	if rec.transactional {
		h.Attributes = batch.TransactionalBit
	}
	return p.log.Skip(h, wall)
}

// PayloadGone reports that the payload of an entry can no longer be read. Followers that lack it get a snapshot.
func (s *Shard) PayloadGone(index uint64) { s.inbox.Post(gone(index)) }

type gone uint64

func (g gone) handle(r *replica) {
	if !r.dead {
		r.window.forget(min(uint64(g), r.applied))
	}
}
