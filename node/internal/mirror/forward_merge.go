package mirror

import (
	"slices"
	"time"

	"millrace/node/host"
	"millrace/partition/batch"
)

const (
	// maxMergedBytes limits a merged batch before compression, if its topic permits more.
	maxMergedBytes = 1 << 20
	// recordGrowth is the most by which a record's length, timestamp delta and offset delta grow in another batch.
	recordGrowth = 13
	// maxPipelined is the number of a producer's last batches whose retries a source recognizes.
	maxPipelined = 5
	// sequenceMemory is for how long the source is trusted to remember a producer whose batch it has accepted.
	sequenceMemory = 5 * time.Second
)

// sourceWrite is a batch as the source gets it: one of a client, or several without idempotence that were merged.
type sourceWrite struct {
	batch.Info
	parts []*forwardedBatch
	// offset is the one that the source has given it. imported is set once it is found here at that offset.
	offset   int64
	imported bool
}

func writeOf(b *forwardedBatch) *sourceWrite {
	return &sourceWrite{Info: b.Batch, parts: []*forwardedBatch{b}}
}

// nextSequence is the only sequence that the source accepts from a producer, as of some time.
type nextSequence struct {
	producer int64
	epoch    int16
	sequence int32
	at       host.Instant
}

func sequenceAfter(h *batch.Header, now host.Instant) nextSequence {
	return nextSequence{h.ProducerID, h.ProducerEpoch, batch.AddSequence(h.LastSequence(), 1), now}
}

// expects reports whether a batch has that sequence, and the source still enforces it.
func (n nextSequence) expects(h *batch.Header, now host.Instant) bool {
	recent := n.at != 0 && now.Sub(n.at) < sequenceMemory
	return recent && h.Idempotent() && n == nextSequence{h.ProducerID, h.ProducerEpoch, h.BaseSequence, n.at}
}

// nextWrites returns what the lane sends in its next round trip. It has at least the first waiting batch.
func (l *lane) nextWrites(maxBytes int) []*sourceWrite {
	unsendable := func(b *forwardedBatch) bool { return b.Conditional || b.Batch.Transactional() || l.givenUp(b) }
	parts := l.queued[:max(mergeable(l.queued, maxBytes), pipelinable(l.queued, l.accepted, l.now()))]
	if i := slices.IndexFunc(parts[1:], unsendable); i >= 0 {
		parts = parts[:i+1]
	}
	if len(parts) > 1 && !parts[0].Batch.Idempotent() {
		return []*sourceWrite{l.merge(slices.Clone(parts), maxBytes)}
	}
	var all []*sourceWrite
	for _, b := range parts {
		all = append(all, writeOf(b))
	}
	return all
}

// pipelinable returns how many of the first batches may be in flight together. That is more than one only if the source
// knows their producer, because it then refuses each batch whose predecessor has failed.
func pipelinable(queued []*forwardedBatch, next nextSequence, now host.Instant) (n int) {
	for n < min(len(queued), maxPipelined) && next.expects(&queued[n].Batch.Header, now) {
		next = sequenceAfter(&queued[n].Batch.Header, now)
		n++
	}
	return max(n, 1)
}

// mergeable returns how many of the first batches fit into one.
func mergeable(queued []*forwardedBatch, maxBytes int) (n int) {
	size := batch.HeaderSize
	for _, b := range queued {
		size += b.Batch.Decompressed + recordGrowth*int(b.Batch.Count)
		alike := !b.Batch.Idempotent() && b.Batch.Attributes == queued[0].Batch.Attributes
		if !alike || b.alone || size > maxBytes {
			break
		}
		n++
	}
	return max(n, 1)
}

// merge returns one write with the records of several batches. If that is impossible, it has only the first batch.
func (l *lane) merge(parts []*forwardedBatch, maxBytes int) *sourceWrite {
	coders := l.coders.Get()
	defer l.coders.Put(coders)
	cost := 0
	for _, b := range parts {
		cost += b.Batch.Decompressed
	}
	var merged batch.Info
	var err error
	l.broker.Host.Tasks.Compute("mirror.merge", cost, func() { merged, err = mergeBatches(parts, coders) })
	if err != nil || len(merged.Bytes) > maxBytes { // compression can enlarge records
		return writeOf(parts[0])
	}
	return &sourceWrite{Info: merged, parts: parts}
}

// mergeBatches encodes the records of batches with equal attributes as one batch.
func mergeBatches(parts []*forwardedBatch, coders *batch.Coders) (merged batch.Info, err error) {
	var records []batch.Record
	for _, b := range parts {
		reader, err := batch.Read(b.Batch.Bytes, coders, maxMergedBytes)
		if err != nil {
			return merged, err
		}
		for r := (batch.Record{}); reader.Next(&r); r.Headers = nil {
			if b.Batch.Codec() != batch.None { // the next batch reuses the coders' memory
				detach(&r)
			}
			records = append(records, r)
		}
		if err := reader.Err(); err != nil {
			return merged, err
		}
	}
	merged.Bytes, err = batch.Encode(nil, parts[0].Batch.Header, records, coders)
	if err != nil {
		return merged, err
	}
	merged.Header, err = batch.Parse(merged.Bytes)
	return merged, err
}

// detach gives a record its own copies of its bytes.
func detach(r *batch.Record) {
	r.Key, r.Value = slices.Clone(r.Key), slices.Clone(r.Value)
	for i, h := range r.Headers {
		r.Headers[i] = batch.RecordHeader{Key: slices.Clone(h.Key), Value: slices.Clone(h.Value)}
	}
}

func partsOf(writes []*sourceWrite) (all []*forwardedBatch) {
	for _, w := range writes {
		all = append(all, w.parts...)
	}
	return all
}
