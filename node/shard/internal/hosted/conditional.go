package hosted

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
)

// OffsetConflict is the error of a conditional append whose offset is not the partition's next one.
const OffsetConflict = wire.ErrOffsetOutOfRange

// Condition describes a conditional append.
type Condition struct {
	// Offset is the offset that the batch's first record must get.
	Offset int64
	// Transactional is set if the batch belongs to Transaction, as in AppendTransactional.
	Transactional bool
	Transaction   Transaction
}

// AppendAt is Append, provided that the partition's next offset is c.Offset. Otherwise the error is OffsetConflict, and
// the result's BaseOffset is the next offset. A duplicate of an idempotent producer succeeds as it does in Append.
func (h *Handle) AppendAt(p partition.ID, b batch.Info, hold *host.Buffer, acks int16, c Condition) *Pending {
	if hold != nil {
		hold.Retain()
	}
	q := &Request{
		kind: entry.KindBatch, partition: p, batch: b, hold: hold, acks: acks, conditional: true, value: c.Offset,
	}
	if c.Transactional {
		q.transaction = &c.Transaction
	}
	return h.request(q)
}

// refuseConflict refuses a conditional append. next may be stale, if this leader was deposed, and may count batches
// that are never committed. The refusal therefore waits until the leadership is confirmed and the log has reached next.
func (a *Admitter) refuseConflict(q *Request, log *partition.Log, next int64) {
	a.deferRefusal(q, Result{
		Error: OffsetConflict, BaseOffset: next,
		Message: fmt.Sprintf("expected offset %d, but the next offset of the partition is %d", q.value, next),
	}, log)
}

// AwaitsBatch reports whether this is the refusal of a conditional append that counts a batch which is not applied yet.
func (r *Refusal) AwaitsBatch() bool { return r.log != nil && r.log.End() < r.Result.BaseOffset }
