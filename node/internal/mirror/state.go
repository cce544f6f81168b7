package mirror

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"millrace/internal/base/tasks"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
	"millrace/partition/batch"
)

// scanner calls do for the batches of a partition from one offset to another.
type scanner func(from, to int64, do func(*batch.Header, []byte) error) error

func scanLog(log *partition.Log) scanner {
	return func(from, to int64, do func(*batch.Header, []byte) error) error {
		return log.Scan(from, to, func(batches []byte, _ []partition.AbortedTransaction) error { return batch.Batches(batches, do) })
	}
}

// sourceLog reads a partition of the source within the rate limit of its runner, if it has one.
type sourceLog struct {
	runner *runner
	client *source.Client
	from   source.Partition
}

func (s sourceLog) offset(which int64) (int64, error) {
	offsets, err := s.client.Offsets(which, s.from)
	if err != nil {
		return 0, err
	}
	return offsets[0], nil
}

// read returns at least one batch.
func (s sourceLog) read(offset int64) ([]byte, error) {
	size := int64(1 << 20)
	if s.runner != nil && s.runner.limit() > 0 {
		size = min(size, s.runner.limit()/4+1)
	}
	batches, err := s.client.Read(s.from, offset, int(size))
	switch {
	case err != nil:
		return nil, err
	case len(batches) == 0:
		return nil, fmt.Errorf("the source returns nothing at offset %d", offset)
	case s.runner != nil && !s.runner.rate.Take(len(batches)):
		return nil, tasks.ErrStopped
	}
	return batches, nil
}

func (s sourceLog) scan(from, to int64, do func(*batch.Header, []byte) error) error {
	for from < to {
		batches, err := s.read(from)
		if err != nil {
			return err
		}
		if err := batch.Batches(batches, func(h *batch.Header, one []byte) error {
			from = h.LastOffset() + 1
			if h.BaseOffset >= to {
				return nil
			}
			return do(h, one)
		}); err != nil {
			return err
		}
	}
	return nil
}

// maxKeys limits the keys in a table. A partition with more is compared in several passes.
const maxKeys = 1 << 19

var errTooManyKeys = errors.New("the partition has too many keys for one pass")

// keyRange selects the keys whose hashes have a remainder.
type keyRange struct{ modulus, remainder uint64 }

// latest maps hashes of keys to their last records.
type latest map[uint64]keyVersion

type keyVersion struct {
	offset int64
	live   bool
}

// table is the state that a read_committed consumer builds from a partition.
type table struct {
	keyRange
	coders *batch.Coders
	keys   latest
	open   map[int64]*transaction
	// pending counts the keys in open.
	pending int
}

type transaction struct {
	keys             latest
	first, timestamp int64
}

func newTable(r keyRange) *table {
	return &table{keyRange: r, coders: batch.NewCoders(), keys: latest{}, open: map[int64]*transaction{}}
}

func (t *table) add(h *batch.Header, one []byte) error {
	into := t.keys
	switch {
	case h.Control():
		if m, ok := batch.Marker(one, t.coders); ok {
			t.end(h.ProducerID, m.Commit)
		}
		return nil
	case h.Count == 0:
		return nil
	case h.Transactional():
		x := cmp.Or(t.open[h.ProducerID], &transaction{latest{}, h.BaseOffset, h.MaxTimestamp})
		t.open[h.ProducerID], into = x, x.keys
		t.pending -= len(into)
		defer func() { t.pending += len(into) }()
	}
	if len(t.keys)+t.pending > maxKeys || len(into) > maxKeys {
		return errTooManyKeys
	}
	return batch.Keys(one, t.coders, func(k batch.Keyed) bool {
		sum := sha256.Sum256(k.Key)
		if hash := binary.BigEndian.Uint64(sum[:]); k.Key != nil && hash%t.modulus == t.remainder {
			into[hash] = keyVersion{k.Offset, !k.Tombstone}
		}
		return true
	})
}

func (t *table) end(producer int64, commit bool) {
	x := t.open[producer]
	if x == nil {
		return
	}
	for hash, v := range x.keys { //host:ordered each key is independent
		if commit && v.offset >= t.keys[hash].offset {
			t.keys[hash] = v
		}
	}
	t.pending -= len(x.keys)
	delete(t.open, producer)
}

// firstLacking returns the lowest offset in [start, end) of a live key that other has neither at that offset nor from
// newer on, or -1.
func (t *table) firstLacking(other *table, start, end, newer int64) int64 {
	first := int64(-1)
	for hash, v := range t.keys { //host:ordered it finds a minimum
		o, has := other.keys[hash]
		agrees := has && (o.offset == v.offset || o.offset >= max(newer, v.offset))
		if v.live && !agrees && v.offset >= start && v.offset < end && (first < 0 || v.offset < first) {
			first = v.offset
		}
	}
	return first
}

// stateComparison compares what read_committed consumers of a log and of its source would keep. The source may be ahead.
type stateComparison struct {
	source sourceLog
	log    *partition.Log
	// deleteRetention is the topic's delete.retention.ms. The source still has the markers of the last half of it.
	deleteRetention int64
	// sourceEnd is how far the source was read.
	sourceEnd int64
}

// run returns the first difference, or "".
func (x *stateComparison) run() (difference string, err error) {
	for todo := []keyRange{{1, 0}}; len(todo) > 0 && difference == "" && err == nil; todo = todo[1:] {
		r := todo[0]
		difference, err = x.pass(r)
		if errors.Is(err, errTooManyKeys) {
			todo, err = append(todo, keyRange{2 * r.modulus, r.remainder}, keyRange{2 * r.modulus, r.remainder + r.modulus}), nil
		}
	}
	return difference, err
}

func (x *stateComparison) pass(r keyRange) (difference string, _ error) {
	v, ours, theirs := x.log.View(), newTable(r), newTable(r)
	if err := scanLog(x.log)(v.LogStart, v.End, ours.add); err != nil {
		return "", err
	}
	// Compaction removes a marker only after all records of its transaction. decided has the open transactions whose next
	// marker at the source is, or is not, known to end them as they really ended.
	decided := map[int64]bool{}
	// deleted means that the source's log start has passed the end here, which removes markers of any age and outcome.
	deleted := false
	visit := func(h *batch.Header, one []byte) error {
		_, known := decided[h.ProducerID]
		if open := ours.open[h.ProducerID]; open != nil && !known && h.BaseOffset >= open.first && h.Count > 0 {
			m, isMarker := batch.Marker(one, theirs.coders)
			endsIt := isMarker && markerEnds(m.Commit, m.First, open.first, deleted)
			decided[h.ProducerID] = h.BaseOffset < v.End || endsIt
		}
		return theirs.add(h, one)
	}
	x.sourceEnd = v.LogStart
	for range 3 { // compaction may replace a record with one beyond the end while the source is read
		start, err := x.source.offset(source.Earliest)
		if err != nil {
			return "", err
		}
		deleted = start > v.End
		from := max(start, x.sourceEnd)
		x.sourceEnd, err = x.source.offset(source.Latest)
		if err == nil {
			err = x.source.scan(from, x.sourceEnd, visit)
		}
		if err != nil {
			return "", err
		}
		if difference = ours.differs(theirs, max(start, v.LogStart), v); difference == "" {
			break
		}
	}
	for _, producer := range slices.Sorted(maps.Keys(ours.open)) {
		open := ours.open[producer]
		_, continues := decided[producer]
		age := x.source.runner.wall() - open.timestamp
		recent := continues && !deleted && age >= 0 && age < x.deleteRetention/2
		if open.first >= v.LastStable && !decided[producer] && !recent {
			return fmt.Sprintf("the source no longer shows how the transaction at offset %d has ended", open.first), nil
		}
	}
	return difference, nil
}

// markerEnds reports whether a producer's next marker at the source proves the outcome of its transaction that is open here
// from openAt. A marker that names that offset does. So does any abort, unless the source has deleted offsets in between:
// compaction would have kept the records of a commit.
func markerEnds(commit bool, markerFirst, openAt int64, deleted bool) bool {
	if markerFirst == openAt {
		return true
	}
	return !commit && !deleted
}

func (t *table) differs(theirs *table, start int64, v *partition.View) string {
	if offset := t.firstLacking(theirs, start, v.End, v.LastStable); offset >= 0 {
		return fmt.Sprintf("the record at offset %d is current here, but deleted or aborted at the source", offset)
	}
	if offset := theirs.firstLacking(t, start, v.LastStable, v.End); offset >= 0 {
		return fmt.Sprintf("the record at offset %d is current at the source, but not here", offset)
	}
	return ""
}
