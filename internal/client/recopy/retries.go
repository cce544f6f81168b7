package recopy

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/system/ctxtime"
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
	for next := x.start; next < x.end; {
		batches, err := x.readBatches(ctx, next)
		if err != nil {
			return fmt.Errorf("read offset %d of %s:%d: %w", next, x.topic, x.partition, err)
		}
		// A message from before Kafka 0.11 has no batch header.
		next++
		_ = batch.Batches(batches, func(h *batch.Header, _ []byte) error { // a response may end within a batch
			next = max(next, h.LastOffset()+1)
			if h.Idempotent() && !h.Transactional() && h.BaseOffset < x.end {
				id := batchID{h.ProducerID, h.BaseTimestamp, h.ProducerEpoch, h.BaseSequence, h.LastOffsetDelta}
				visit(id, h.BaseOffset)
			}
			return nil
		})
	}
	return nil
}

// readBatches returns at least one batch. It waits for elections, quotas and downloads from remote storage.
func (x logRange) readBatches(ctx context.Context, offset int64) (batches []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	err = ctxtime.Poll(ctx, 100*time.Millisecond, func() (bool, error) {
		batches, err = x.fetch(ctx, offset)
		return len(batches) > 0, err
	})
	return batches, err
}

func (x logRange) fetch(ctx context.Context, offset int64) ([]byte, error) {
	topics, err := x.cluster.Admin.ListTopics(ctx, x.topic)
	if err != nil {
		return nil, err
	}
	t, p, q := topics[x.topic], kmsg.NewFetchRequestTopicPartition(), kmsg.NewPtrFetchRequest()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = x.partition, offset, 4<<20
	q.MinBytes, q.MaxWaitMillis = 1, 2000
	q.Topics = []kmsg.FetchRequestTopic{{Topic: x.topic, TopicID: t.ID}}
	q.Topics[0].Partitions = []kmsg.FetchRequestTopicPartition{p}
	a, err := q.RequestWith(ctx, x.cluster.Kafka.Broker(int(t.Partitions[x.partition].Leader)))
	if err != nil || len(a.Topics) == 0 || len(a.Topics[0].Partitions) == 0 {
		return nil, err
	}
	data := &a.Topics[0].Partitions[0]
	return data.RecordBatches, kerr.ErrorForCode(data.ErrorCode)
}
