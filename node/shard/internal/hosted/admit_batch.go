package hosted

import (
	"millrace/net/wire"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/wal"
)

// admissionFor returns a partition's appended state, which it initializes from the applied state on first use in a
// term.
func (a *Admitter) admissionFor(p *hostedPartition, term uint64) *admission {
	if p.admission.term != term {
		p.admission = admission{term: term, next: p.log.End(), tail: p.log.Tail(), applied: p.log.Producers()}
	}
	return &p.admission
}

// admitBatch checks a batch's sequence, expected offset and transaction, in that order, and adds the batch to the entry
// unless it fails a check or is a duplicate.
func (a *Admitter) admitBatch(q *Request, into *Proposal) {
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

// addBatch stamps an admitted batch and adds it to an entry, which takes over its buffer reference. With acks=0 the
// request completes now; otherwise it waits on the entry.
func (a *Admitter) addBatch(q *Request, into *Proposal, p *hostedPartition, d admissionDecision) {
	b, base := &q.batch, d.next
	if !p.admission.hasSpan {
		a.beginSpan(p, base, into)
		d.beginsSpan, p.admission.hasSpan = true, true
	}
	a.roundBatches = append(a.roundBatches, admittedBatch{p, d})
	epoch := leaderEpoch(p.Base, a.term)
	batch.StampOffset(b.Bytes, base, epoch)
	rec := entry.Record{
		Kind: entry.KindBatch, Partition: q.partition, Roll: d.roll, BaseOffset: base, Count: b.LastOffsetDelta + 1,
		Bytes: len(b.Bytes),
		CRC:   b.CRC, ProducerID: b.ProducerID, ProducerEpoch: b.ProducerEpoch, BaseSequence: b.BaseSequence,
		MaxTimestamp: b.MaxTimestamp, Transactional: b.Transactional(),
	}
	into.Data = rec.AppendTo(into.Data)
	sum := uint32(0)
	if len(b.Bytes) >= wal.MinSummedPart {
		sum = batch.WholeSum(b.Bytes)
	}
	into.Payload.Parts, into.Payload.Sums = append(into.Payload.Parts, b.Bytes), append(into.Payload.Sums, sum)
	if q.hold != nil {
		into.Payload.Holds = append(into.Payload.Holds, q.hold)
		q.hold = nil
	}
	into.Bytes += len(b.Bytes)
	a.inflight.Add(len(b.Bytes))

	result := Result{BaseOffset: base, LogAppendTime: -1, LogStart: p.log.View().LogStart}
	if b.LogAppendTime() {
		result.LogAppendTime = b.MaxTimestamp
	}
	acks := q.acks
	if a.quorum.Peers == 0 {
		acks = min(acks, -acks) // single replica: treat acks=1 as acks=all, so that an acknowledged batch is readable
	}
	if acks == 0 {
		q.pending.Set(result)
	} else {
		w := Waiter{Pending: q.pending, record: into.records, Acks: acks, IsBatch: true, Result: result}
		if acks == -1 {
			w.Copies = a.quorum.requiredCopies(p)
		}
		into.Waits = append(into.Waits, w)
	}
	into.records++
}

// checkTicket validates and consumes the [Ticket] of a batch that would open a transaction in the partition. Other
// batches always pass.
func (a *Admitter) checkTicket(q *Request, p *hostedPartition, known *partition.Producers) (Result, bool) {
	b := &q.batch
	if !b.Transactional() || known.OpenIn(b.ProducerID, b.ProducerEpoch) {
		return Result{}, true
	}
	return a.tickets.forTerm(a.term).open(p.ticketKey(b.ProducerID), b.ProducerEpoch, q.transaction)
}

// duplicate completes a retried batch with the offset of the original. If the original is not applied yet, it may still
// be lost, so the response waits for it (except with acks=0). The original's index is not kept, so the copies that
// min.insync.replicas requires are counted for an entry at or after it.
func (a *Admitter) duplicate(q *Request, into *Proposal, p *hostedPartition, base, timestamp int64) {
	result := Result{BaseOffset: base, LogAppendTime: timestamp, LogStart: p.log.View().LogStart}
	copies := 0
	if q.acks == -1 {
		copies = a.quorum.requiredCopies(p)
	}
	// An applied original is committed, so no later leader can lose it or give it another offset.
	settled := base < p.log.End() && copies == 0
	if settled || q.acks == 0 {
		q.answer(result)
		return
	}
	q.drop()
	into.Waits = append(into.Waits, Waiter{Pending: q.pending, record: -1, Acks: -1, Copies: copies, Result: result})
}
