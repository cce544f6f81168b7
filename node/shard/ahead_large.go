package shard

// This file decides which partitions have their batches staged: those that lately got a large batch, or a long run of small ones.

// batchRun is a run of batches of one partition in an entry.
type batchRun struct {
	of    *hostedPartition
	bytes int
}

// add returns the size of the run that ends with a record.
func (r *batchRun) add(p *hostedPartition, rec *record) int {
	if p != r.of {
		*r = batchRun{of: p}
	}
	if p != nil && rec.kind == kindBatch {
		r.bytes += rec.bytes
	}
	return r.bytes
}

// markLarge has the batches of a partition staged from now on.
func (s *partitions) markLarge(p *hostedPartition) {
	if p.early.recent = true; !p.early.large {
		p.early.large = true
		s.ahead.large++
	}
}

// cool forgets that a partition gets large batches when none came since the last capture.
func (s *partitions) cool(p *hostedPartition) {
	if p.early.large && !p.early.recent {
		p.early.large = false
		s.ahead.large--
	}
	p.early.recent = false
}
