package shard

import (
	"millrace/internal/base/crc"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/batchorder"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/wal"
)

// admitter validates the requests that a leader receives, and packs the accepted ones into Raft entries.
type admitter struct {
	host       host.Host
	o          *Options
	partitions *partitions
	tracker    *replicaTracker
	machine    Machine
	inflight   *inflightBytes
	reads      *reads
	inbox      *host.Queue[event]
	tickets    ticketTable
	// backlog are the requests that wait to be put into entries.
	backlog []*request
	// held are the batches of unknown producers that wait for an inquiry; see batch_order.go.
	held map[batchorder.Key][]*request
	// elected is when this replica last became the leader.
	elected host.Instant
	future  futureProducers

	// Inputs of the current round (one call of build), sampled once at its start.
	term  uint64
	tick  int
	wall  int64
	space Space
	// roundBatches lists the batches admitted in this round, so that they can be undone if Raft rejects the proposal.
	roundBatches []admittedBatch
}

// admittedBatch is a batch that was admitted to a partition.
type admittedBatch struct {
	p *hostedPartition
	admissionDecision
}

// begin starts an admission round: it samples the wall clock and the free disk space.
func (a *admitter) begin(term uint64, tick int) {
	clear(a.roundBatches)
	a.roundBatches = a.roundBatches[:0]
	a.term, a.tick, a.wall = term, tick, a.host.Clock.Wall().UnixMilli()
	a.future.latestWall = max(a.future.latestWall, a.wall)
	a.space = Space{Produce: true, Coordinate: true, Grow: true}
	if a.o.Space != nil {
		a.space = *a.o.Space.Load()
	}
}

// refuseAll fails every waiting request with result.
func (a *admitter) refuseAll(result Result) {
	a.releaseHeld()
	for _, q := range a.backlog {
		a.noteRejection(q)
		q.answer(result)
	}
	clear(a.backlog)
	a.backlog = a.backlog[:0]
}

// drop releases the buffers of all waiting requests without completing the requests.
func (a *admitter) drop() {
	a.releaseHeld()
	for _, q := range a.backlog {
		q.drop()
	}
	a.backlog = nil
}

// backlogReaches reports whether the backlog has at least so many bytes.
func (a *admitter) backlogReaches(bytes int) bool {
	for _, q := range a.backlog {
		bytes -= len(q.batch.Bytes) + len(q.command)
		if bytes <= 0 {
			return true
		}
	}
	return false
}

// build packs the first requests of the backlog into entries, until the limit on in-flight bytes is reached. Duplicates
// of unapplied batches wait on a new entry. If no entry is built, they are returned for the caller to
// attach to an earlier one.
func (a *admitter) build(requests int, term uint64, tick int) (built []*proposal, duplicates []entryWaiter) {
	a.begin(term, tick)
	p := a.newProposal(a.backlog)
	taken := 0
	for ; taken < requests && !a.inflight.full(); taken++ {
		q := a.backlog[taken]
		if a.dropIfAbandoned(q) {
			continue
		}
		q.dequeued()
		if a.holdBehindInquiry(q) {
			continue
		}
		if !p.fits(q) || p.mixesMarker(q, a.o.LargeBatch) {
			built, p = append(built, p), a.newProposal(a.backlog[taken:])
		}
		a.admit(q, p)
	}
	n := copy(a.backlog, a.backlog[taken:])
	clear(a.backlog[n:])
	a.backlog = a.backlog[:n]
	switch {
	case p.records > 0:
		built = append(built, p)
	case len(built) > 0:
		built[len(built)-1].waits = append(built[len(built)-1].waits, p.waits...)
	default:
		duplicates = p.waits
	}
	return built, duplicates
}

// newProposal starts an entry with capacity for those of the requests that fit, if they are batches.
func (a *admitter) newProposal(requests []*request) *proposal {
	records := 0
	for bytes := 0; records < min(len(requests), maxRecords) && bytes < a.o.EntryBytes; records++ {
		if records > 0 && requests[records].kind == kindCommand {
			break
		}
		bytes += len(requests[records].batch.Bytes)
	}
	return &proposal{
		maxBytes: a.o.EntryBytes,
		data:     beginEntry(make([]byte, 0, entryHeaderSize+batchSize*records), a.wall),
		waits:    make([]entryWaiter, 0, records),
		payload: wal.Payload{
			Parts: make([][]byte, 0, records), Sums: make([]uint32, 0, records), Holds: make([]*host.Buffer, 0, records),
		},
	}
}

// undo reverts this round's admissions and fails their requests, after Raft has rejected the proposal.
func (a *admitter) undo(built []*proposal, reason error) {
	for i := len(a.roundBatches) - 1; i >= 0; i-- {
		d := &a.roundBatches[i]
		d.p.admission.undo(&d.admissionDecision)
		if s := d.sequence; s.ProducerID > batch.NoProducer && s.First != batch.NoSequence {
			key := batchorder.Key{Partition: d.p.id, Producer: s.ProducerID, Epoch: s.Epoch}
			a.o.Rejections.Note(batchorder.Batch{Key: key, Sequence: s.First})
		}
	}
	clear(a.roundBatches)
	a.roundBatches = a.roundBatches[:0]
	a.reads.withdrawIf((*request).awaitsConflictingBatch) // the batch that they wait for may have been undone
	for _, p := range built {
		a.partitions.endSeals(p.seals)
		a.inflight.add(-p.bytes)
		p.payload.Release()
		for _, w := range p.waits {
			w.pending.Set(Result{Error: wire.ErrNotLeaderOrFollower, Message: reason.Error()})
		}
	}
}

// admit adds a request to the entry p, unless the request is rejected or needs no record.
func (a *admitter) admit(q *request, p *proposal) {
	if refusal, refused := a.refuse(q); refused {
		a.noteRejection(q)
		q.answer(refusal)
		return
	}
	switch q.kind {
	case kindBatch:
		if q.marker != nil {
			p.hasMarker = true
			a.admitMarker(q, p)
		} else {
			a.admitBatch(q, p)
		}
		return
	case kindCopy:
		a.admitCopy(q, p)
		return
	case kindQueue:
		a.admitQueue(q, p)
		return
	case kindRemote:
		a.admitRemote(q, p)
		return
	case kindImport:
		if len(q.batch.Bytes) == 0 || !a.refuseState(q, ProducerState, AbortedState) {
			a.admitImport(q, p)
		}
		return
	case kindRoll:
		if q.number == 0 && a.refuseState(q, ExtentState) { // a move may be the remedy for too much state
			return
		}
	case kindExpire:
		q.value += a.wall - a.o.deletionTime(a.wall) // apply subtracts it from the entry time
	case kindEvictFuture:
		q.number = max(q.number, uint64(a.future.cutoff())) // the clock may have jumped while the request waited
	case kindExpect:
		a.rollBefore(q, p)
	case kindSeal:
		a.partitions.beginSeal(q.partition)
		p.seals++
	case kindLogStart:
		log := a.partitions.byID[q.partition].log
		if q.value < 0 {
			q.value = log.End()
		}
		if start := log.View().LogStart; q.value <= start {
			q.answer(Result{LogStart: start})
			return
		}
		if q.value > log.End() {
			a.refuseAsLeader(q, Result{Error: wire.ErrOffsetOutOfRange})
			return
		}
	}
	rec := record{
		kind: q.kind, partition: q.partition, value: q.value, command: q.command, epoch: int32(q.value),
		isEpochBase: q.isEpochBase, number: q.number, last: q.last, keepExpired: a.keepExpired(q.kind),
	}
	p.data = rec.put(p.data)
	if q.pending != nil {
		p.waits = append(p.waits, entryWaiter{pending: q.pending, record: p.records, acks: -1})
	}
	p.records++
}

// rollBefore adds a roll record before an expect record if the partition accepts requests and its active segment has
// reached the rollFrom of Shard.Expect; 0 disables the roll. The appended state keeps counting the old segment's bytes.
// That is correct if Raft rejects the entry, and otherwise only makes the next roll earlier.
func (a *admitter) rollBefore(q *request, into *proposal) {
	rollFrom := q.value
	q.value = 0
	if p := a.partitions.byID[q.partition]; p != nil && p.acceptsRequests() && rollFrom > 0 &&
		p.log.Tail().Bytes >= rollFrom {
		roll := record{kind: kindRoll, partition: q.partition}
		into.data = roll.put(into.data)
		into.records++
	}
}

// refuse reports whether a request must complete without being proposed, and with what result. It checks the
// partition's state, the ISR size and the free disk space. It deducts the batches of non-internal topics, except
// markers, from Options.Allowance.
func (a *admitter) refuse(q *request) (Result, bool) {
	space := a.space
	switch q.kind {
	case kindBatch, kindLogStart, kindRoll, kindQueue, kindRemote, kindImport:
		if p := a.partitions.byID[q.partition]; p == nil {
			return Result{Error: wire.ErrUnknownTopicOrPartition}, true
		} else if !p.acceptsRequests() {
			return Result{Error: wire.ErrNotLeaderOrFollower, Message: "the partition is being reassigned"}, true
		} else if refusal, refused := a.refuseImported(q, p); refused {
			return refusal, true
		}
		grows := q.kind == kindBatch || len(q.batch.Bytes) > 0
		if grows && q.acks == -1 && a.tracker.minInSync(a.partitions.byID[q.partition]) > a.tracker.inSync() {
			return Result{
				Error:   wire.ErrNotEnoughReplicas,
				Message: "there are fewer in-sync replicas than min.insync.replicas requires",
			}, true
		}
		if q.marker != nil {
			return Result{}, false // allowed on a full disk: an open transaction pins more space than its marker
		}
		if q.kind == kindBatch && a.partitions.settings[q.partition].Internal {
			return space.refusal(), !space.Coordinate
		}
		if grows && (!space.Produce || !a.o.Allowance.Take(len(q.batch.Bytes))) {
			return space.refusal(), true
		}
		if grows && a.tracker.quorumDiskFull(a.tick) {
			return Result{
				Error: wire.ErrKafkaStorageError,
				Message: "the disks of too many replicas are nearly full to reach a quorum: " +
					"`millrace cluster health` names the volumes, and how to free them",
			}, true
		}
	case kindPrepare, kindState:
		return Result{Error: wire.ErrNotLeaderOrFollower}, q.term != 0 && q.term != a.term
	case kindCommand: // kindAdopt is exempt: its topic already passed this check, and startup waits for it
		if !space.Grow && !a.machine.Frees(q.command, space.Coordinate) {
			return space.refusal(), true
		}
	}
	return Result{}, false
}

// admissionFor returns a partition's appended state, which it initializes from the applied state on first use in a
// term.
func (a *admitter) admissionFor(p *hostedPartition, term uint64) *admission {
	if p.admission.term != term {
		p.admission = admission{term: term, next: p.log.End(), tail: p.log.Tail(), applied: p.log.Producers()}
	}
	return &p.admission
}

// admitBatch checks a batch's sequence, expected offset and transaction, in that order, and adds the batch to the entry
// unless it fails a check or is a duplicate.
func (a *admitter) admitBatch(q *request, into *proposal) {
	p := a.partitions.byID[q.partition]
	appended, b := a.admissionFor(p, a.term), &q.batch
	if b.Idempotent() {
		known := appended.producerTable().Knows(b.ProducerID, b.ProducerEpoch)
		verdict, base, timestamp, err := appended.check(b, q.transaction)
		if err != nil {
			a.refuseSequence(q, p, refusal(err))
			return
		}
		if verdict == partition.Duplicate {
			a.duplicate(q, into, p, base, timestamp)
			return
		}
		if a.refuseProducerState(q, p, appended.producerTable()) {
			return
		}
		if !known && !a.admitsFirstBatch(q, p) {
			return
		}
	}
	if q.conditional && q.value != appended.next {
		a.refuseConflict(q, p.log, appended.next)
		return
	}
	if b.Idempotent() {
		if refused, ok := a.checkTicket(q, p, appended.producerTable()); !ok {
			if refused.Error == wire.ErrNotLeaderOrFollower {
				a.noteRejection(q)
			}
			q.answer(refused)
			return
		}
	}
	decision := appended.admit(b, nil, p.settings.Roll, a.wall)
	if decision.roll && a.refuseRoll(q) {
		appended.undo(&decision)
		return
	}
	a.addBatch(q, into, p, decision)
}

// admitCopy adds batches of a migrating partition to an entry, keeping their offsets and leader epochs.
func (a *admitter) admitCopy(q *request, into *proposal) {
	a.addPayload(q, into, q.batch.Bytes)
	into.add(&record{
		kind: kindCopy, partition: q.partition, number: q.number, baseOffset: q.batch.BaseOffset, value: q.value,
		bytes: len(q.batch.Bytes),
	}, q)
}

// addPayload adds batches to an entry's payload. The request's buffer reference passes to the entry.
func (a *admitter) addPayload(q *request, into *proposal, b []byte) {
	if len(b) == 0 {
		q.drop()
		return
	}
	into.payload.Parts, into.payload.Sums = append(into.payload.Parts, b), append(into.payload.Sums, crc.Checksum(b))
	if q.hold != nil {
		into.payload.Holds = append(into.payload.Holds, q.hold)
		q.hold = nil
	}
	into.bytes += len(b)
	a.inflight.add(len(b))
}

// addBatch stamps an admitted batch and adds it to an entry, which takes over its buffer reference. With acks=0 the
// request completes now; otherwise it waits on the entry.
func (a *admitter) addBatch(q *request, into *proposal, p *hostedPartition, d admissionDecision) {
	b, base := &q.batch, d.next
	if !p.admission.hasSpan {
		a.beginSpan(p, base, into)
		d.beginsSpan, p.admission.hasSpan = true, true
	}
	a.roundBatches = append(a.roundBatches, admittedBatch{p, d})
	epoch := leaderEpoch(p.base, a.term)
	batch.StampOffset(b.Bytes, base, epoch)
	rec := record{
		kind: kindBatch, partition: q.partition, roll: d.roll, baseOffset: base, count: b.LastOffsetDelta + 1,
		bytes: len(b.Bytes),
		crc:   b.CRC, producerID: b.ProducerID, producerEpoch: b.ProducerEpoch, baseSequence: b.BaseSequence,
		maxTimestamp: b.MaxTimestamp, transactional: b.Transactional(),
	}
	into.data = rec.put(into.data)
	sum := uint32(0)
	if len(b.Bytes) >= wal.MinSummedPart {
		sum = batch.WholeSum(b.Bytes)
	}
	into.payload.Parts, into.payload.Sums = append(into.payload.Parts, b.Bytes), append(into.payload.Sums, sum)
	if q.hold != nil {
		into.payload.Holds = append(into.payload.Holds, q.hold)
		q.hold = nil
	}
	into.bytes += len(b.Bytes)
	a.inflight.add(len(b.Bytes))

	result := Result{BaseOffset: base, LogAppendTime: -1, LogStart: p.log.View().LogStart}
	if b.LogAppendTime() {
		result.LogAppendTime = b.MaxTimestamp
	}
	acks := q.acks
	if len(a.tracker.peers) == 0 {
		acks = min(acks, -acks) // single replica: treat acks=1 as acks=all, so that an acknowledged batch is readable
	}
	if acks == 0 {
		q.pending.Set(result)
	} else {
		w := entryWaiter{pending: q.pending, record: into.records, acks: acks, batch: true, result: result}
		if acks == -1 {
			w.copies = a.tracker.requiredCopies(p)
		}
		into.waits = append(into.waits, w)
	}
	into.records++
}

// checkTicket validates and consumes the [Ticket] of a batch that would open a transaction in the partition. Other
// batches always pass.
func (a *admitter) checkTicket(q *request, p *hostedPartition, known *partition.Producers) (Result, bool) {
	b := &q.batch
	if !b.Transactional() || known.OpenIn(b.ProducerID, b.ProducerEpoch) {
		return Result{}, true
	}
	return a.tickets.forTerm(a.term).open(p.ticketKey(b.ProducerID), b.ProducerEpoch, q.transaction)
}

// duplicate completes a retried batch with the offset of the original. If the original is not applied yet, it may still
// be lost, so the response waits for it (except with acks=0). The original's index is not kept, so the copies that
// min.insync.replicas requires are counted for an entry at or after it.
func (a *admitter) duplicate(q *request, into *proposal, p *hostedPartition, base, timestamp int64) {
	result := Result{BaseOffset: base, LogAppendTime: timestamp, LogStart: p.log.View().LogStart}
	copies := 0
	if q.acks == -1 {
		copies = a.tracker.requiredCopies(p)
	}
	// An applied original is committed, so no later leader can lose it or give it another offset.
	settled := base < p.log.End() && copies == 0
	if settled || q.acks == 0 {
		q.answer(result)
		return
	}
	q.drop()
	into.waits = append(into.waits, entryWaiter{pending: q.pending, record: -1, acks: -1, copies: copies, result: result})
}
