package shard

// This file selects the partitions that use staging: those that recently received a large batch, or a long run of small
// ones.

// batchRun measures consecutive batches of one partition in an entry.
type batchRun struct {
	partition *hostedPartition
	bytes     int
}

// add extends the run by rec, or starts a new run if the partition differs. It returns the run's size in bytes.
func (r *batchRun) add(p *hostedPartition, rec *record) int {
	if p != r.partition {
		*r = batchRun{partition: p}
	}
	if p != nil && rec.kind == kindBatch {
		r.bytes += rec.bytes
	}
	return r.bytes
}

// minRunBytes returns the size of a batchRun from which its partition uses staging.
func (s *partitions) minRunBytes() int {
	if s.staging.saturated {
		return s.minSyncedBytes()
	}
	return largeRunFactor * s.o.LargeBatch
}

// minSyncedBytes returns how much an append must stage in a segment for a sync to cost less than a copy in the WAL.
func (s *partitions) minSyncedBytes() int {
	if s.staging.saturated {
		return max(s.o.LargeBatch/saturatedDivisor, 1)
	}
	return s.o.LargeBatch
}

// markLarge enables staging for a partition.
func (s *partitions) markLarge(p *hostedPartition) {
	p.staging.recent = true
	if !p.staging.large {
		p.staging.large = true
		s.staging.large++
	}
}

// expireLarge disables staging for a partition that has received no large batch since the last capture.
func (s *partitions) expireLarge(p *hostedPartition) {
	if p.staging.large && !p.staging.recent {
		p.staging.large = false
		s.staging.large--
	}
	p.staging.recent = false
}
