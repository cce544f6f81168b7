package harness

import (
	"slices"
	"strings"

	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
	"millrace/partition/batch"
)

// position is where an input record is. The topic is empty until the record is acknowledged.
type position struct {
	verdict.Partition
	offset int64
}

// traceLog is the part of the recorder that notices commits which precede their output, as those of a worker pool or an outbox
// do. It only aims a kill, which shows whether the output survives, so it may guess: output belongs to the input whose id it contains.
type traceLog struct {
	// unanswered has the input without output, by id.
	unanswered map[string]position
	coders     *batch.Coders
	// carried has the possible ids in the writes that the current fault has hit.
	carried   map[string]bool
	carriedAt verdict.Time
}

// expectOutput is called before an input record is sent.
func (r *recorder) expectOutput(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if id != "" && r.expect.Pipeline() {
		put(r.unanswered, id, position{})
	}
}

func (r *recorder) locate(id string, at position) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.arrive(at.Partition, at.offset+1)
	if _, ok := r.unanswered[id]; ok {
		r.unanswered[id] = at
	}
}

// traceOutput reads a batch of output that was appended.
func (r *recorder) traceOutput(data []byte) {
	if len(r.unanswered) == 0 || r.period == afterFaults {
		return
	}
	records, err := batch.Read(data, r.coders, maxBytes)
	for record := new(batch.Record); err == nil && records.Next(record); {
		for _, id := range possibleIDs(record) {
			if in, ok := r.unanswered[id]; ok {
				r.s.commitsEarly = r.s.commitsEarly || in.offset < r.committed[in.Partition]
				delete(r.unanswered, id)
			}
		}
	}
}

func possibleIDs(record *batch.Record) []string {
	ids := slices.Concat([]string{string(record.Key)}, verdict.Words(string(record.Key)), verdict.Words(string(record.Value)))
	for _, h := range record.Headers {
		ids = append(ids, string(h.Value))
	}
	return ids
}

// noteCarried remembers the records for a topic in a request that a fault hits.
func (r *recorder) noteCarried(m wire.Message, topic string) {
	q, ok := m.(*wire.ProduceRequest)
	if !ok {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.carried == nil {
		r.carried, r.carriedAt = map[string]bool{}, r.now()
	}
	for _, t := range q.TopicData {
		if r.partition(t.Name, t.TopicId, 0).Topic != topic {
			continue
		}
		for _, data := range t.PartitionData {
			records, err := batch.Read(data.Records, r.coders, maxBytes)
			for record := new(batch.Record); err == nil && records.Next(record); {
				for _, id := range possibleIDs(record) {
					if len(id) <= maxID {
						put(r.carried, strings.Clone(id), true)
					}
				}
			}
		}
	}
}

func (r *recorder) takeCarried() (map[string]bool, verdict.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	carried, at := r.carried, r.carriedAt
	r.carried, r.carriedAt = nil, 0
	return carried, at
}

// isEarly reports whether a request commits input that has no output yet.
func (r *recorder) isEarly(m wire.Message) bool {
	q, ok := m.(*wire.OffsetCommitRequest)
	if !ok {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	offsets := r.offsetsOf(q)
	for _, in := range r.unanswered {
		if r.committed[in.Partition] <= in.offset && in.offset < offsets[in.Partition] {
			return true
		}
	}
	return false
}
