package hosted

import "millrace/node/shard/internal/entry"

// This file selects the partitions that use staging: those that recently received a large batch, or a long run of small
// ones.

// batchRun measures consecutive batches of one partition in an entry.
type batchRun struct {
	partition *hostedPartition
	bytes     int
}

// add counts the batch of rec, and returns the bytes of the consecutive batches of its partition that end with it.
func (r *batchRun) add(p *hostedPartition, rec *entry.Record) int {
	if p != r.partition {
		*r = batchRun{partition: p}
	}
	if p != nil && rec.Kind == entry.KindBatch {
		r.bytes += rec.Bytes
	}
	return r.bytes
}

// minRunBytes returns the size from which a batchRun is staged. It falls as a volume's bandwidth fills up.
// Each staged run saves bytes and costs disk operations. If the volume runs out of those, less bandwidth is used, and
// only longer runs qualify.
func (s *Partitions) minRunBytes() int {
	most, least := float64(largeRunFactor*s.o.LargeBatch), float64(s.o.LargeBatch/saturatedDivisor)
	short := min(max((s.staging.use-spareUse)/(fullUse-spareUse), 0), 1)
	return max(int(most-short*(most-least)), 1)
}

// minSyncedBytes returns how much an append must stage in a segment for a sync to cost less than a copy in the WAL.
func (s *Partitions) minSyncedBytes() int {
	if s.staging.use > 0 {
		return s.minRunBytes()
	}
	if s.metrics.largePartitions.Peek() > manyLargePartitions {
		return wideFactor * s.o.LargeBatch
	}
	return s.o.LargeBatch
}

// markLarge enables staging for a partition.
func (s *Partitions) markLarge(p *hostedPartition) {
	p.staging.recent = true
	if !p.staging.large {
		p.staging.large = true
		s.staging.large++
		s.metrics.largePartitions.Add(1)
	}
}

// expireLarge disables staging for a partition that has received no large batch since the last checkpoint.
func (s *Partitions) expireLarge(p *hostedPartition) {
	if p.staging.large && !p.staging.recent {
		p.staging.large = false
		s.staging.large--
		s.metrics.largePartitions.Add(-1)
	}
	p.staging.recent = false
}
