package client

import (
	"cmp"
	"slices"

	"millrace/net/wire"
	"millrace/partition/batch"
)

// abortedFilter leaves out what was aborted, as the Java client does with read_committed: whoever is in the answer's list is
// ignored from its first offset until its next abort marker. An entry too many loses committed records, one too few shows
// aborted ones.
type abortedFilter struct {
	waiting []wire.FetchResponseAbortedTransaction
	ignored map[int64]bool
}

// filter is that of one partition of an answer; nil for who reads everything.
func (f *Fetcher) filter(p *wire.FetchResponsePartitionData) *abortedFilter {
	if !f.o.Committed {
		return nil
	}
	x := &abortedFilter{waiting: slices.Clone(p.AbortedTransactions), ignored: make(map[int64]bool)}
	slices.SortStableFunc(x.waiting, func(a, b wire.FetchResponseAbortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return x
}

// ignores takes the next batch of the answer and says whether its records are left out.
func (f *abortedFilter) ignores(h *batch.Header, one []byte, coders *batch.Coders) bool {
	if f == nil {
		return false
	}
	for len(f.waiting) > 0 && f.waiting[0].FirstOffset <= h.LastOffset() {
		f.ignored[f.waiting[0].ProducerId] = true
		f.waiting = f.waiting[1:]
	}
	if h.Control() {
		if m, ok := batch.Marker(one, coders); ok && !m.Commit {
			delete(f.ignored, h.ProducerID)
		}
		return true
	}
	return h.Transactional() && f.ignored[h.ProducerID]
}
