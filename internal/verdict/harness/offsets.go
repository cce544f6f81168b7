//go:build unix

package harness

import (
	"cmp"
	"slices"

	"millrace/internal/faultrule"
	"millrace/internal/verdict"
	"millrace/net/wire"
)

// offsetLog is the part of the recorder that knows when offsets were committed, and which transactions hold offsets.
// It uses the times at which requests began, because those of two connections are observed in any order.
type offsetLog struct {
	advances     map[verdict.Partition][]verdict.Advance
	advanceCount int
	// sent and ended are by transactional id.
	sent  map[string]verdict.PendingOffsets
	ended map[string]verdict.Time
}

func newOffsetLog() offsetLog {
	return offsetLog{advances: map[verdict.Partition][]verdict.Advance{},
		sent: map[string]verdict.PendingOffsets{}, ended: map[string]verdict.Time{}}
}

func (r *recorder) began(e faultrule.Exchange) verdict.Time {
	return verdict.Time(e.Began.Sub(r.start))
}

func (r *recorder) advance(e faultrule.Exchange, p verdict.Partition, offset int64) {
	if r.advanceCount++; r.advanceCount <= verdict.MaxRecords {
		put(r.advances, p, append(r.advances[p], verdict.Advance{At: r.began(e), Offset: offset}))
	}
}

func (r *recorder) txnOffsetCommit(e faultrule.Exchange, q *wire.TxnOffsetCommitRequest) {
	r.useGroup(q.GroupId)
	a, ok := e.Response.(*wire.TxnOffsetCommitResponse)
	if !ok || !slices.ContainsFunc(a.Topics, func(t wire.TxnOffsetCommitResponseTopic) bool {
		return len(t.Partitions) > 0 && t.Partitions[0].ErrorCode == 0
	}) {
		return
	}
	// An id whose end could not be remembered would look open forever.
	if ended, known := r.ended[q.TransactionalId]; known && r.sent[q.TransactionalId].At <= ended {
		r.sent[q.TransactionalId] = verdict.PendingOffsets{At: r.began(e), ID: q.TransactionalId, Group: q.GroupId,
			Client: e.ClientID, Producer: q.ProducerId}
	}
}

// endTransaction notes a commit, an abort, or a registration of the id.
func (r *recorder) endTransaction(e faultrule.Exchange, id string) {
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
