package mirror

import (
	"errors"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/batch"
)

const (
	// maxForwardLag is for how long a partition may be behind its source, and still forward.
	maxForwardLag = 5 * time.Second
	// sentMemory is for how long a forwarded batch is at least expected to come back, and a failure is reported.
	sentMemory = time.Minute
)

var (
	errUnmatched = errors.New("the partition has not been compared with the source yet")
	errFarBehind = errors.New("the partition is still catching up")
)

// batchKey identifies a write by what a source leaves unchanged. Only that of an idempotent producer is unique.
type batchKey struct {
	Producer        int64
	Epoch           int16
	Sequence, Delta int32
	Timestamp       int64
}

func keyOf(h *batch.Header) batchKey {
	if h.Idempotent() {
		return batchKey{h.ProducerID, h.ProducerEpoch, h.BaseSequence, h.LastOffsetDelta, 0}
	}
	return batchKey{Producer: batch.NoProducer, Delta: h.LastOffsetDelta, Timestamp: h.BaseTimestamp}
}

// forwarding is the part of a partition's progress that all forwarders share.
type forwarding struct {
	to source.Partition
	// ledSince is when this broker was first seen to lead the partition in leaderEpoch.
	leaderEpoch int32
	ledSince    host.Instant
	// inFlight counts the batches that a cutover must wait for.
	inFlight *host.Counter
	// blocked is when a batch last had to wait for the partition to catch up, or 0.
	blocked host.Instant

	// sent counts the batches that have not come back yet. It replaces sentBefore once it has the age sentMemory.
	sent, sentBefore map[batchKey]int
	sentSince        host.Instant
	// examined is the offset up to which the imports have been compared with them.
	examined int64

	// failure is that of the last request, which ended at failed. All requests have failed since failingSince.
	failure              error
	failed, failingSince host.Instant
}

func (f *forwarding) lead(epoch int32, now host.Instant) {
	if epoch != f.leaderEpoch || f.ledSince == 0 {
		f.leaderEpoch, f.ledSince = epoch, now
	}
}

// planForwarding records where a led partition's batches go.
func (r *runner) planForwarding(at store.Partition, to source.Partition) {
	r.update(at.ID, func(p *progress) {
		if p.forwarding == nil {
			inFlight := host.NewCounter(r.broker.Host.Tasks)
			p.forwarding = &forwarding{inFlight: inFlight, examined: p.sourceEnd, sent: map[batchKey]int{}}
		}
		f, now := p.forwarding, r.now()
		f.to = to
		f.lead(at.LeaderEpoch, now)
		if now.Sub(f.sentSince) >= sentMemory && p.failure == nil {
			f.sent, f.sentBefore, f.sentSince = map[batchKey]int{}, f.sent, now
		}
	})
}

// route says where a partition's batches go, or in err why they cannot. With paused, that will not change soon.
type route struct {
	to        source.Partition
	ledSince  host.Instant
	confirmed host.Instant
	err       error
	paused    bool
}

// routeOf refuses a partition that would not import a batch soon: its producer would time out, and write it again.
func (r *runner) routeOf(at store.Partition) (found route) {
	v, clock := at.Log.View(), r.broker.Host.Clock
	r.update(at.ID, func(p *progress) {
		switch {
		case p.failure != nil:
			found.err, found.paused = p.failure, p.paused(clock.Now())
		case p.forwarding == nil || p.sourceEnd < 0 || !v.Import.Active || !v.Import.Matched:
			found.err = errUnmatched
		case p.sourceEnd > v.End && clock.Wall().Sub(p.current) > maxForwardLag:
			found.err, p.forwarding.blocked = errFarBehind, clock.Now()
		default:
			p.forwarding.lead(at.LeaderEpoch, clock.Now())
			found.to, found.ledSince = p.forwarding.to, p.forwarding.ledSince
			found.confirmed = p.confirmed
		}
	})
	return found
}

// beginFlight counts writes as sent, unless a cutover has begun. It reads the metadata under the lock, so a status
// that has seen the cutover also sees every batch that has not.
func (r *runner) beginFlight(id partition.ID, writes []*sourceWrite, t *catalog.Topic) (begun bool) {
	r.update(id, func(p *progress) {
		image := r.broker.Store.Catalog()
		l := r.rollingOf(image, t.ID)
		if p.forwarding == nil || l == nil || l.parks(t.Name) || !l.copies(image, t.ID) {
			return
		}
		begun = true
		for _, w := range writes {
			p.forwarding.sent[keyOf(&w.Header)]++
			p.forwarding.inFlight.Add(int64(len(w.parts)))
			for _, b := range w.parts {
				b.inFlight = p.forwarding.inFlight
			}
		}
	})
	return begun
}

// noteForwarded records the outcome of a batch at the source.
func (r *runner) noteForwarded(id partition.ID, size int, failure error) {
	r.forwardedBytes.Add(int64(size))
	if failure != nil {
		r.failures.Add(1)
	}
	r.update(id, func(p *progress) {
		f, now := p.forwarding, r.now()
		if f == nil {
			return
		}
		if !f.failing(now) {
			f.failingSince = now
		}
		f.failure, f.failed = failure, now
	})
}

func (f *forwarding) failing(now host.Instant) bool {
	return f.failure != nil && now.Sub(f.failed) < sentMemory
}

// findDirectWrites records a write if an imported batch was not forwarded. It ignores the batches from before this
// broker's first fetch, which another leader may have forwarded.
func (p *progress) findDirectWrites(batches []byte, now host.Instant) {
	f := p.forwarding
	if f == nil {
		return
	}
	_ = batch.Batches(batches, func(h *batch.Header, _ []byte) error { // stepOf has checked them
		if h.BaseOffset < max(f.examined, p.firstEnd) {
			return nil
		}
		f.examined = h.LastOffset() + 1
		if !takeOne(f.sentBefore, keyOf(h)) && !takeOne(f.sent, keyOf(h)) {
			p.noteWrite(now)
		}
		return nil
	})
}

func takeOne(counts map[batchKey]int, key batchKey) bool {
	n := counts[key]
	if n > 1 {
		counts[key]--
	} else {
		delete(counts, key)
	}
	return n > 0
}

// traffic is what a leader reports about the writes to a partition of a rolling mirror.
type traffic struct {
	// Observed is for how long it has watched the source, and Direct has the ages of the last direct writes.
	Observed time.Duration
	Direct   []time.Duration
	// Drained is the ID of the cutover for which it has stopped forwarding and has no batch in flight, or 0.
	Drained uint64
	// Failure is why forwarding has failed for the time FailedFor.
	Failure   string
	FailedFor time.Duration
	// Wait is the longest recent wait of a forwarded write.
	Wait time.Duration `json:",omitempty"`
}

func (p *progress) traffic(l *Link, now host.Instant) (t traffic) {
	if p.sourceEnd >= 0 {
		t.Observed = now.Sub(p.observedSince)
	}
	for _, at := range p.writes {
		t.Direct = append(t.Direct, now.Sub(at))
	}
	if len(p.writes) > 0 {
		t.Direct = append(t.Direct, now.Sub(p.lastWrite))
	}
	t.Wait = p.wait.asOf(now)
	f := p.forwarding
	if l.Attempt != nil && (f == nil || f.inFlight.Load() == 0) {
		t.Drained = l.Attempt.ID
	}
	if f != nil && f.failing(now) {
		t.Failure, t.FailedFor = f.failure.Error(), f.failed.Sub(f.failingSince)
	}
	return t
}
