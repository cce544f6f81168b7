package recopy

import (
	"cmp"
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordTraits are what decides whether one of two records with equal contents is a copy of the other.
type recordTraits struct {
	offset, origin, millis int64
	// hasOrigin means that it has the originHeader, and appendTime that a broker has set its timestamp.
	hasOrigin, appendTime, transactional bool
}

func traitsOf(r *kgo.Record) recordTraits {
	origin, hasOrigin := originOf(r)
	return recordTraits{offset: r.Offset, origin: origin, millis: r.Timestamp.UnixMilli(),
		hasOrigin: hasOrigin, appendTime: r.Attrs.TimestampType() == 1, transactional: r.Attrs.IsTransactional()}
}

// isSameRecord reports whether a header proves that two records with equal contents were one write.
func (a recordTraits) isSameRecord(b recordTraits) bool {
	sameTime := a.millis == b.millis || a.appendTime || b.appendTime
	return a.origin == b.origin && sameTime && (a.hasOrigin || b.hasOrigin)
}

// mayBeOldCopy reports whether release 0.2.0 may have produced the record. It has used transactions, and no header.
func (a recordTraits) mayBeOldCopy() bool { return a.transactional && !a.hasOrigin }

// copySearch finds the lost records that their partition already has, as copies or as the originals of lost copies.
// All lost records are added before the partition's are visited.
type copySearch struct {
	byOrigin map[recordID][]recordTraits
	byTime   map[recordID][]recordTraits
	// oldCopies has the timedID of the lost records that may be copies without a header.
	oldCopies map[recordID]bool
	// firstOrigin and firstMillis are the lowest ones of the lost records.
	firstOrigin, firstMillis int64
	// present has the offsets of the lost records that were found.
	present map[int64]bool
	// suspected has the timedID of those that equal a record of the partition without a header to prove it.
	suspected map[recordID]bool
	// producers are the idempotent ones of the lost records. retried is set if the partition has a record of one.
	producers map[int64]bool
	retried   bool
}

func newCopySearch() *copySearch {
	return &copySearch{byOrigin: map[recordID][]recordTraits{}, byTime: map[recordID][]recordTraits{}, oldCopies: map[recordID]bool{},
		firstOrigin: math.MaxInt64, firstMillis: math.MaxInt64, present: map[int64]bool{},
		suspected: map[recordID]bool{}, producers: map[int64]bool{}}
}

func (s *copySearch) add(r *kgo.Record) {
	lost, id, timed := traitsOf(r), idOf(r), timedID(r)
	s.byOrigin[id] = append(s.byOrigin[id], lost)
	s.byTime[timed] = append(s.byTime[timed], lost)
	if lost.mayBeOldCopy() {
		s.oldCopies[timed] = true
	}
	if mayBeRetried(r) {
		s.producers[r.ProducerID] = true
	}
	s.firstOrigin = min(s.firstOrigin, lost.origin)
	s.firstMillis = min(s.firstMillis, lost.millis)
}

func (s *copySearch) visit(r *kgo.Record) {
	here := traitsOf(r)
	s.retried = s.retried || s.producers[r.ProducerID]
	for _, lost := range s.byOrigin[idOf(r)] {
		if lost.isSameRecord(here) {
			s.present[lost.offset] = true
		}
	}
	timed := timedID(r)
	hasEqual := len(s.byTime[timed]) > 0
	if s.oldCopies[timed] || (hasEqual && here.mayBeOldCopy()) {
		s.suspected[timed] = true
	}
}

// unproved counts the lost records that would be restored, although the partition may have them.
func (s *copySearch) unproved() (n int) {
	for timed := range s.suspected {
		for _, lost := range s.byTime[timed] {
			if !s.present[lost.offset] {
				n++
			}
		}
	}
	return n
}

// run searches the range here for the records of lost.
func (s *copySearch) run(ctx context.Context, lost, here logRange) error {
	if _, err := lost.eachCommitted(ctx, s.add); err != nil || len(s.byOrigin) == 0 {
		return err
	}
	here, err := here.since(ctx, s.firstMillis, s.firstOrigin)
	if err != nil {
		return err
	}
	if _, err := here.eachCommitted(ctx, s.visit); err != nil || !s.retried {
		return err
	}
	return findRetries(ctx, lost, here, func(offset, _ int64) { s.present[offset] = true })
}

// since returns the part of the range that can have records, or their copies, from a timestamp and an origin on. A copy
// can have a lower offset than its original, but no earlier timestamp.
func (x logRange) since(ctx context.Context, millis, origin int64) (logRange, error) {
	if millis <= 0 {
		return x, nil
	}
	listed, err := x.cluster.Admin.ListOffsetsAfterMilli(ctx, millis, x.topic)
	first, _ := listed.Lookup(x.topic, x.partition)
	return x.from(max(x.start, min(first.Offset, origin))), cmp.Or(err, first.Err)
}
