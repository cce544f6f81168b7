package recordapi

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/httpmember"
)

// partitionRun is how many jobs in a row a worker takes from one partition on average. Staying lets the accept and the
// next lock share a write, but a backlog must not keep the worker from other partitions.
const partitionRun = 16

// earlierJob is the job that a receive accepts first.
type earlierJob struct {
	receipt
	// accepted is set once that is durable, and uncertain after an attempt that may have taken effect.
	accepted, uncertain bool
}

func (e *earlierJob) pending() bool { return e != nil && !e.accepted }

// acceptEarlier accepts the job of the parameter accept, if possible in a fetch that also locks the next jobs.
// After an error the receive has none.
func (r *receiver) acceptEarlier() error {
	id, err := r.parseReceipt(r.query.Get("accept"))
	if err != nil {
		return err
	}
	r.earlier = &earlierJob{receipt: id}
	if s, ok := r.sourceOf(id.partition); ok && rand.N(partitionRun) > 0 {
		_ = r.fetchOnce(s) // the next steps meet an error that persists
	}
	if r.earlier.accepted {
		return nil
	}
	s := &settlement{receipt: id}
	r.settleTogether(r.Context(), []*settlement{s}, ackAccept)
	if r.earlier.uncertain && isStale(s.err) {
		return unconfirmed(id.partition, kerr.RequestTimedOut)
	}
	r.earlier.accepted = s.err == nil
	return s.err
}

// sourceOf returns the source that has a partition, if a fetch from it can carry an accept now.
func (r *receiver) sourceOf(partition int32) (source, bool) {
	if r.subscription == nil {
		return source{}, false
	}
	for leader, partitions := range r.subscription.partitionsByLeader() {
		if slices.Contains(partitions, partition) {
			return source{leader, partitions}, leader >= 0
		}
	}
	return source{}, false
}

// addTo adds the accept to a fetch whose first partition is the job's.
func (e *earlierJob) addTo(q *kmsg.ShareFetchRequest) {
	compactLength := binary.AppendUvarint(nil, uint64(len(e.member)+1))
	q.UnknownTags.Set(httpmember.TagHolder, append(compactLength, e.member...))
	q.Topics[0].Partitions[0].AcknowledgementBatches = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
		{FirstOffset: e.offset, LastOffset: e.offset, AcknowledgeTypes: []int8{int8(ackAccept)}},
	}
}

// readOutcome takes the accept's outcome from the response to that fetch, which is nil if none came.
func (e *earlierJob) readOutcome(a *kmsg.ShareFetchResponse) {
	if a == nil {
		e.uncertain = true
		return
	}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			if p.Partition == e.partition {
				e.accepted = p.AcknowledgeErrorCode == 0
				e.uncertain = p.AcknowledgeErrorCode == kerr.RequestTimedOut.Code
			}
		}
	}
}

// annotate adds to the error of a receive that its accept has succeeded, if it has.
func (e *earlierJob) annotate(err error) error {
	if err == nil || e == nil || !e.accepted {
		return err
	}
	f := *explain(err)
	f.Accepted = true
	return &f
}
