package hosted

import (
	"millrace/internal/base/crc"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/batchorder"
	"millrace/node/shard/internal/entry"
	"millrace/partition/batch"
)

// Admitter validates the requests that a leader receives, and packs the accepted ones into Raft entries. It belongs to
// the shard's task.
type Admitter struct {
	host       host.Host
	o          *Options
	partitions *Partitions
	inflight   *InflightBytes
	tickets    ticketTable
	// backlog are the requests that wait to be put into entries.
	backlog []*Request
	// held are the batches of unknown producers that wait until the other brokers have been asked about them; see
	// batch_order.go.
	held map[batchorder.Key][]*Request
	// elected is when this replica last became the leader.
	elected host.Instant
	future  futureProducers

	// Inputs of the current call of Build, sampled once at its start.
	term   uint64
	quorum Quorum
	wall   int64
	space  Space
	// roundBatches lists the batches that this call has admitted, so that they can be undone if Raft rejects them.
	roundBatches []admittedBatch
	// refusals is Round.Refusals of this call.
	refusals []Refusal
}

// Round is the result of one call of Build.
type Round struct {
	// Proposals are the entries to propose, all or none.
	Proposals []*Proposal
	// Duplicates repeat batches or markers that may not be applied yet, and must wait for the last entry of the log. If
	// there are Proposals, such requests wait for one of those instead.
	Duplicates []Waiter
	// Refusals are to be delivered once a majority has confirmed the leadership.
	Refusals []Refusal
}

// admittedBatch is a batch that was admitted to a partition.
type admittedBatch struct {
	p *hostedPartition
	admissionDecision
}

// begin samples the inputs of a call of Build: the term, the quorum, the wall clock and the free disk space.
func (a *Admitter) begin() {
	clear(a.roundBatches)
	a.roundBatches = a.roundBatches[:0]
	a.term, a.quorum = a.partitions.replica.State().Term, a.partitions.replica.Quorum()
	a.wall, a.refusals = a.host.Clock.Wall().UnixMilli(), nil
	a.future.latestWall = max(a.future.latestWall, a.wall)
	a.space = Space{Produce: true, Coordinate: true, Grow: true}
	if a.o.Space != nil {
		a.space = *a.o.Space.Load()
	}
}

// Build packs up to so many requests from the front of the backlog into entries, until the limit on in-flight bytes is
// reached. The replica must be serving.
func (a *Admitter) Build(requests int) Round {
	a.begin()
	var built []*Proposal
	var duplicates []Waiter
	p := a.newProposal(a.backlog)
	taken := 0
	for ; taken < requests && !a.inflight.Full(); taken++ {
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
		built[len(built)-1].Waits = append(built[len(built)-1].Waits, p.Waits...)
	default:
		duplicates = p.Waits
	}
	for _, p := range built {
		entry.End(p.Data, p.records)
	}
	return Round{Proposals: built, Duplicates: duplicates, Refusals: a.refusals}
}

// Undo takes back the offsets and sequences that the last call of Build has assigned, after Raft has rejected its
// proposals. Reject must follow.
func (a *Admitter) Undo() {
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
}

// Reject fails the requests of proposals that Raft has rejected, and reopens the partitions that they would have
// sealed.
func (a *Admitter) Reject(built []*Proposal, reason error) {
	for _, p := range built {
		a.partitions.endSeals(p.seals)
		a.inflight.Add(-p.Bytes)
		p.Payload.Release()
		for _, w := range p.Waits {
			w.Pending.Set(Result{Error: wire.ErrNotLeaderOrFollower, Message: reason.Error()})
		}
	}
	a.partitions.PublishPlaces()
}

// admit adds a request to the entry p, unless the request is rejected or needs no record.
func (a *Admitter) admit(q *Request, p *Proposal) {
	if refusal, refused := a.refuse(q); refused {
		a.noteRejection(q)
		q.answer(refusal)
		return
	}
	switch q.kind {
	case entry.KindBatch:
		if q.marker != nil {
			p.hasMarker = true
			a.admitMarker(q, p)
		} else {
			a.admitBatch(q, p)
		}
		return
	case entry.KindCopy:
		a.admitCopy(q, p)
		return
	case entry.KindQueue:
		a.admitQueue(q, p)
		return
	case entry.KindRemote:
		a.admitRemote(q, p)
		return
	case entry.KindImport:
		if len(q.batch.Bytes) == 0 || !a.refuseState(q, ProducerState, AbortedState) {
			a.admitImport(q, p)
		}
		return
	case entry.KindRoll:
		// The roll for a migration is exempt, since a migration may be the remedy for too much state.
		if q.number == 0 && a.refuseState(q, ExtentState) {
			return
		}
	case entry.KindExpire:
		q.value += a.wall - a.o.deletionTime(a.wall) // apply subtracts it from the entry time
	case entry.KindEvictFuture:
		q.number = max(q.number, uint64(a.future.cutoff())) // the clock may have jumped while the request waited
	case entry.KindExpect:
		a.rollBefore(q, p)
	case entry.KindSeal:
		a.partitions.beginSeal(q.partition)
		p.seals++
	case entry.KindLogStart:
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
	rec := entry.Record{
		Kind: q.kind, Partition: q.partition, Value: q.value, Body: q.command, Epoch: int32(q.value),
		IsEpochBase: q.isEpochBase, Number: q.number, Last: q.last, KeepExpired: a.keepExpired(q.kind),
	}
	p.Data = rec.AppendTo(p.Data)
	if q.pending != nil {
		p.Waits = append(p.Waits, Waiter{Pending: q.pending, record: p.records, Acks: -1})
	}
	p.records++
}

// refuse reports whether a request must complete without being proposed, and with what result. It checks the
// partition's state, the ISR size and the free disk space. It deducts the batches of non-internal topics, except
// transaction markers, from Options.Allowance.
func (a *Admitter) refuse(q *Request) (Result, bool) {
	space := a.space
	switch q.kind {
	case entry.KindBatch, entry.KindLogStart, entry.KindRoll, entry.KindQueue, entry.KindRemote, entry.KindImport:
		if p := a.partitions.byID[q.partition]; p == nil {
			return Result{Error: wire.ErrUnknownTopicOrPartition}, true
		} else if !p.acceptsRequests() {
			return Result{Error: wire.ErrNotLeaderOrFollower, Message: "the partition is being reassigned"}, true
		} else if refusal, refused := a.refuseImported(q, p); refused {
			return refusal, true
		}
		grows := q.kind == entry.KindBatch || len(q.batch.Bytes) > 0
		if grows && q.acks == -1 && a.quorum.minInSync(a.partitions.byID[q.partition]) > a.quorum.InSync {
			return Result{
				Error:   wire.ErrNotEnoughReplicas,
				Message: "there are fewer in-sync replicas than min.insync.replicas requires",
			}, true
		}
		if q.marker != nil {
			// Allowed on a full disk: an open transaction pins more space than the marker that ends it.
			return Result{}, false
		}
		if q.kind == entry.KindBatch && a.partitions.settings[q.partition].Internal {
			return space.refusal(), !space.Coordinate
		}
		if grows && (!space.Produce || !a.o.Allowance.Take(len(q.batch.Bytes))) {
			return space.refusal(), true
		}
		if grows && a.quorum.LacksSpace {
			return Result{
				Error: wire.ErrKafkaStorageError,
				Message: "the disks of too many replicas are nearly full to reach a quorum: " +
					"`millrace cluster health` names the volumes, and how to free them",
			}, true
		}
	case entry.KindPrepare, entry.KindState:
		return Result{Error: wire.ErrNotLeaderOrFollower}, q.term != 0 && q.term != a.term
	case entry.KindCommand: // kindAdopt is exempt: its topic already passed this check, and startup waits for it
		if !space.Grow && !a.partitions.machine.Frees(q.command, space.Coordinate) {
			return space.refusal(), true
		}
	}
	return Result{}, false
}

// addPayload adds batches to an entry's payload. The request's buffer reference passes to the entry.
func (a *Admitter) addPayload(q *Request, into *Proposal, b []byte) {
	if len(b) == 0 {
		q.drop()
		return
	}
	into.Payload.Parts, into.Payload.Sums = append(into.Payload.Parts, b), append(into.Payload.Sums, crc.Checksum(b))
	if q.hold != nil {
		into.Payload.Holds = append(into.Payload.Holds, q.hold)
		q.hold = nil
	}
	into.Bytes += len(b)
	a.inflight.Add(len(b))
}
