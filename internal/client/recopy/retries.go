package recopy

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/logread"
	"millrace/partition/batch"
)

// An idempotent batch can be in both clusters: a rolling mirror has forwarded it during the failover without
// acknowledging it, and its producer has retried it. Only the batch headers show that, which a kgo.Record lacks.

// batchID is the same for an idempotent batch and its retry. The timestamp guards against a restored Kafka cluster,
// which assigns producer ids again.
type batchID struct {
	producer, timestamp int64
	epoch               int16
	sequence, delta     int32
}

// mayBeRetried reports whether a record is from an idempotent producer without transactions.
func mayBeRetried(r *kgo.Record) bool { return r.ProducerID >= 0 && !r.Attrs.IsTransactional() }

// findRetries calls found with both offsets of each record that one write has left in both ranges.
func findRetries(ctx context.Context, there, here logRange, found func(there, here int64)) error {
	offsets := map[batchID]int64{}
	if err := there.eachIdempotentBatch(ctx, func(id batchID, base int64) { offsets[id] = base }); err != nil {
		return err
	}
	return here.eachIdempotentBatch(ctx, func(id batchID, base int64) {
		other, both := offsets[id]
		for i := int64(0); both && i <= int64(id.delta); i++ {
			found(other+i, base+i)
		}
	})
}

func (x logRange) eachIdempotentBatch(ctx context.Context, visit func(id batchID, base int64)) error {
	o := logread.Options{Patience: logread.Patience}
	return x.readError(x.reader().ReadHeaders(ctx, x.ranges(), o, func(h *batch.Header) {
		if h.Idempotent() && !h.Transactional() {
			visit(batchID{h.ProducerID, h.BaseTimestamp, h.ProducerEpoch, h.BaseSequence, h.LastOffsetDelta}, h.BaseOffset)
		}
	}))
}
