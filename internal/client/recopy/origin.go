package recopy

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// originHeader is the header in which a restored or copied-back record has the offset at which it was first written, in decimal.
const originHeader = "millrace.origin.offset"

// originOf returns the offset at which a record was first written.
func originOf(r *kgo.Record) (offset int64, restored bool) {
	for _, h := range r.Headers {
		if h.Key != originHeader {
			continue
		}
		if offset, err := strconv.ParseInt(string(h.Value), 10, 64); err == nil {
			return offset, true
		}
	}
	return r.Offset, false
}

// withOrigin returns the headers of a record's copy.
func withOrigin(r *kgo.Record) []kgo.RecordHeader {
	if _, restored := originOf(r); restored {
		return r.Headers
	}
	return append(slices.Clip(r.Headers), kgo.RecordHeader{Key: originHeader, Value: strconv.AppendInt(nil, r.Offset, 10)})
}

type digest [16]byte

func digestOf(parts ...[]byte) digest {
	h := sha256.New()
	for _, p := range parts {
		h.Write(binary.AppendUvarint(nil, uint64(len(p))))
		h.Write(p)
	}
	return digest(h.Sum(nil))
}

// recordID is the same for a record and its restored copies. Diverged histories use the same offsets, so it includes the contents.
type recordID struct {
	origin   int64
	contents digest
}

func idOf(r *kgo.Record) recordID {
	origin, _ := originOf(r)
	return recordID{origin, digestOf(r.Key, r.Value)}
}

// timedID is a recordID with the timestamp in place of the origin, which release 0.2.0 did not record.
func timedID(r *kgo.Record) recordID {
	return recordID{r.Timestamp.UnixMilli(), digestOf(r.Key, r.Value)}
}

// notHere is the offset here of a late write that was not restored.
const notHere = math.MaxInt64

// lateWrite is a record that the source has got, or committed, after the failover.
type lateWrite struct{ there, here int64 }

// lateValue is the latest late write of a key.
type lateValue struct {
	// index is its place in lateWrites.list.
	index  int
	millis int64
	// undone is set if the key's last copy has no later timestamp.
	undone bool
}

// lateWrites are those of one partition, in the source's order. Once all are added, the records here are passed to needsCopy in
// their order.
type lateWrites struct {
	// cut is the offset of the failover.
	cut       int64
	compacted bool
	list      []lateWrite
	// byOrigin and byTime are indexes of list.
	byOrigin map[recordID]int
	byTime   map[recordID][]int
	// replaced has the keys of the late writes in a compacted topic, and whether a copy replaces their values.
	replaced map[digest]bool
	values   map[digest]*lateValue
	// present are the offsets here whose records the source already has.
	present map[int64]bool
	// retriable has the indexes of the late writes of idempotent producers by their offsets there, and retries by the
	// offsets of their retries here.
	retriable, retries map[int64]int
}

func newLateWrites(cut int64, compacted bool) *lateWrites {
	return &lateWrites{cut: cut, compacted: compacted, retriable: map[int64]int{}, retries: map[int64]int{},
		values:   map[digest]*lateValue{},
		byOrigin: map[recordID]int{}, byTime: map[recordID][]int{}, replaced: map[digest]bool{}, present: map[int64]bool{}}
}

func (l *lateWrites) add(r *kgo.Record) {
	if mayBeRetried(r) {
		l.retriable[r.Offset] = len(l.list)
	}
	l.byOrigin[idOf(r)] = len(l.list)
	l.byTime[timedID(r)] = append(l.byTime[timedID(r)], len(l.list))
	l.list = append(l.list, lateWrite{there: r.Offset, here: notHere})
	if l.compacted && r.Offset >= l.cut {
		l.replaced[digestOf(r.Key)] = false
	}
	if l.compacted && r.Offset >= l.cut && r.Key != nil {
		l.values[digestOf(r.Key)] = &lateValue{index: len(l.list) - 1, millis: r.Timestamp.UnixMilli()}
	}
}

// noteCopy takes a record that will be produced to the source.
func (l *lateWrites) noteCopy(r *kgo.Record) {
	if len(l.values) == 0 || r.Key == nil {
		return
	}
	if v := l.values[digestOf(r.Key)]; v != nil {
		v.undone = r.Timestamp.UnixMilli() <= v.millis
	}
}

// countUndone counts the keys whose late write a copy replaces although it may be older. A late write that was restored
// does not count, because its place here has settled the order.
func (l *lateWrites) countUndone() (keys int) {
	for _, v := range l.values {
		if v.undone && l.list[v.index].here == notHere {
			keys++
		}
	}
	return keys
}

// addRetry records that the record at an offset here is the retry of one there.
func (l *lateWrites) addRetry(there, here int64) {
	if index, isLate := l.retriable[there]; isLate {
		l.retries[here] = index
	}
}

// find returns the index of the late write that a record here is a copy of.
func (l *lateWrites) find(r *kgo.Record, transactional bool) (index int, found bool) {
	if index, found = l.retries[r.Offset]; found {
		return index, true
	}
	if _, restored := originOf(r); restored || r.Offset < l.cut {
		index, found = l.byOrigin[idOf(r)]
		return index, found
	}
	candidates := l.byTime[timedID(r)]
	i := slices.IndexFunc(candidates, func(index int) bool { return l.list[index].here == notHere })
	if i < 0 || !transactional { // every restore has used transactions
		return 0, false
	}
	l.byTime[timedID(r)] = candidates[i+1:]
	return candidates[i], true
}

// needsCopy reports whether a committed record here must be produced to the source. A restored late write is, only if it must
// follow another copy in order to be its key's latest value there too.
func (l *lateWrites) needsCopy(r *kgo.Record, transactional bool) bool {
	if len(l.list) == 0 {
		return r.Offset >= l.cut
	}
	index, isLate := l.find(r, transactional)
	if isLate {
		l.list[index].here = min(l.list[index].here, r.Offset)
	}
	key := digestOf(r.Key)
	replaced, hasLateValue := l.replaced[key]
	switch {
	case r.Offset < l.cut:
		return false
	case isLate && !replaced:
		l.present[r.Offset] = true
		return false
	case hasLateValue:
		l.replaced[key] = true
	}
	return true
}

// limit returns the source's offset of the first late write that a group at a position here has not processed. The group must
// not continue after it.
func (l *lateWrites) limit(position int64) int64 {
	for _, w := range l.list {
		if w.here >= position {
			return w.there
		}
	}
	return math.MaxInt64
}

// repeats returns how many late writes a group has processed here, and gets again after its limit.
func (l *lateWrites) repeats(position int64) (n int64) {
	limit := l.limit(position)
	for _, w := range l.list {
		if w.there > limit && w.here < position {
			n++
		}
	}
	return n
}

// counts returns the number of late writes that are not here, and of keys whose late values the copies replace.
func (l *lateWrites) counts() (onlyThere, replacedKeys int64) {
	for _, w := range l.list {
		if w.here == notHere {
			onlyThere++
		}
	}
	for _, replaced := range l.replaced {
		if replaced {
			replacedKeys++
		}
	}
	return onlyThere, replacedKeys
}
