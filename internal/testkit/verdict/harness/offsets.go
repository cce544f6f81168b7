package harness

import (
	"cmp"
	"maps"
	"slices"

	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
)

// offsetLog is the part of the recorder that knows when offsets were committed, and which transactions hold offsets.
// It uses the times at which requests began, because those of two connections are observed in any order.
type offsetLog struct {
	advances     map[verdict.Partition][]verdict.Advance
	advanceCount int
	// staged, sent and ended are by transactional id.
	staged map[string]map[verdict.Partition]int64
	sent   map[string]verdict.PendingOffsets
	ended  map[string]verdict.Time
}

func newOffsetLog() offsetLog {
	return offsetLog{advances: map[verdict.Partition][]verdict.Advance{}, staged: map[string]map[verdict.Partition]int64{},
		sent: map[string]verdict.PendingOffsets{}, ended: map[string]verdict.Time{}}
}

func (r *recorder) began(e faultrule.Exchange) verdict.Time {
	return verdict.Time(e.Began.Sub(r.start))
}

// advance notes committed offsets, and reports whether one has risen.
func (r *recorder) advance(e faultrule.Exchange, offsets map[verdict.Partition]int64) (rose bool) {
	for p, offset := range offsets {
		if offset > r.committed[p] {
			rose, r.s.committedAt = true, r.began(e)
			r.read(p)
			if r.advanceCount++; r.advanceCount <= verdict.MaxRecords {
				put(r.advances, p, append(r.advances[p], verdict.Advance{At: r.began(e), Offset: offset}))
			}
		}
		put(r.committed, p, offset)
	}
	return rose
}

func (r *recorder) offsetsOf(q *wire.OffsetCommitRequest) map[verdict.Partition]int64 {
	offsets := map[verdict.Partition]int64{}
	for _, t := range q.Topics {
		for _, c := range t.Partitions {
			offsets[r.partition(t.Name, t.TopicId, c.PartitionIndex)] = c.CommittedOffset
		}
	}
	return offsets
}

func (r *recorder) offsetCommit(e faultrule.Exchange, q *wire.OffsetCommitRequest) {
	r.useGroup(q.GroupId)
	r.heardFrom(e, q.GroupId, q.MemberId)
	a, ok := e.Response.(*wire.OffsetCommitResponse)
	if !ok || !slices.ContainsFunc(a.Topics, func(t wire.OffsetCommitResponseTopic) bool {
		return len(t.Partitions) > 0 && t.Partitions[0].ErrorCode == 0
	}) {
		return
	}
	r.commit()
	r.finishUpTo(q.GroupId, r.offsetsOf(q))
	r.s.plainCommits = true
	if r.advance(e, r.offsetsOf(q)) {
		r.habits.PlainCommit = true
		r.repeat(e, request{api: offsetCommit})
	}
}

func (r *recorder) endTxn(e faultrule.Exchange, q *wire.EndTxnRequest) {
	if a, ok := e.Response.(*wire.EndTxnResponse); !ok || a.ErrorCode != 0 {
		return
	}
	r.commit()
	if q.Committed {
		r.advance(e, r.staged[q.TransactionalId])
		r.finishUpTo(r.transactionGroups[q.TransactionalId], r.staged[q.TransactionalId])
		for p, end := range r.openEnds[q.TransactionalId] {
			r.arrive(p, end)
		}
		r.repeat(e, request{api: endTxn})
	} else {
		add(&r.aborts, r.began(e))
	}
	r.endTransaction(e, q.TransactionalId)
}

func (r *recorder) txnOffsetCommit(e faultrule.Exchange, q *wire.TxnOffsetCommitRequest) {
	r.useGroup(q.GroupId)
	r.inTransaction(e, q.TransactionalId, q.ProducerId, q.ProducerEpoch)
	a, ok := e.Response.(*wire.TxnOffsetCommitResponse)
	if !ok || !slices.ContainsFunc(a.Topics, func(t wire.TxnOffsetCommitResponseTopic) bool {
		return len(t.Partitions) > 0 && t.Partitions[0].ErrorCode == 0
	}) {
		return
	}
	r.repeat(e, request{api: txnOffsetCommit})
	r.habits.OffsetsInTransaction = true
	// Older versions have no generation, and a member that is rejoining may briefly have none either.
	if e.Version >= 3 && r.s.heartbeat != "" && r.s.committedAt == 0 {
		r.habits.NoGeneration = q.GenerationIdOrMemberEpoch < 0
	}
	offsets := map[verdict.Partition]int64{}
	maps.Copy(offsets, r.staged[q.TransactionalId])
	for _, t := range q.Topics {
		for _, c := range t.Partitions {
			put(offsets, r.partition(t.Name, t.TopicId, c.PartitionIndex), c.CommittedOffset)
		}
	}
	put(r.staged, q.TransactionalId, offsets)
	put(r.transactionGroups, q.TransactionalId, q.GroupId)
	// An id whose end could not be remembered would look open forever.
	if ended, known := r.ended[q.TransactionalId]; known && r.sent[q.TransactionalId].At <= ended {
		r.sent[q.TransactionalId] = verdict.PendingOffsets{At: r.began(e), ID: q.TransactionalId, Group: q.GroupId,
			Client: e.ClientID, Producer: q.ProducerId}
	}
}

// endTransaction notes a commit, an abort, or a registration of the id.
func (r *recorder) endTransaction(e faultrule.Exchange, id string) {
	delete(r.staged, id)
	delete(r.openEnds, id)
	delete(r.transactions, id)
	put(r.ended, id, max(r.ended[id], r.began(e)))
}

func (r *recorder) pendingOffsets() (pending []verdict.PendingOffsets) {
	for id, p := range r.sent {
		if p.At > r.ended[id] {
			pending = append(pending, p)
		}
	}
	slices.SortFunc(pending, func(a, b verdict.PendingOffsets) int { return cmp.Compare(a.At, b.At) })
	return pending
}
