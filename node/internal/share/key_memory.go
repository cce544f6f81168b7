package share

import (
	"math"
	"slices"

	"millrace/node/host"
)

// The memory of an index is estimated from these sizes. They include the spare capacity of slices and maps, and a
// key's entries in the schedule and in a pass.
const (
	bytesPerRecord = 32
	bytesPerKey    = 128
)

// MinKeyBytes is the memory that each index may have whatever the budget, so that its queue progresses.
const MinKeyBytes = 4 << 10

// KeyAllowance returns the Config.MaxKeyBytes that keeps indexes with these demands within a budget. Small demands are
// met, and the others share the rest equally. It sorts demands.
func KeyAllowance(budget int64, demands []int64) int64 {
	slices.Sort(demands)
	for len(demands) > 1 && demands[0] <= budget/int64(len(demands)) {
		budget -= demands[0]
		demands = demands[1:]
	}
	return max(budget/int64(max(len(demands), 1)), MinKeyBytes)
}

// KeyDemand returns the allowance that an open, ordered queue needs. An index that has reached its allowance would use
// any. If only its size counted, the indexes at the limit would keep taking each other's free space.
func (q *Queue) KeyDemand() int64 {
	if q.order.outOfMemory {
		return math.MaxInt64
	}
	return q.KeyBytes() * fullMark / lowMark
}

// KeyBytes estimates the memory of the index of keys.
func (q *Queue) KeyBytes() int64 {
	if q.order == nil {
		return 0
	}
	return q.order.index.bytes()
}

func (x *keyIndex) bytes() int64 {
	return int64(len(x.records))*bytesPerRecord + int64(x.maxChains)*bytesPerKey
}

// The marks of an index, in eighths of its allowance. Reads begin below lowMark and end at highMark, and an index above
// its allowance shrinks to lowMark. The distances keep small changes from causing a read or a rebuild each.
const (
	reportMark = 4
	lowMark    = 6
	highMark   = 7
	fullMark   = 8
)

func (q *Queue) keysAbove(mark int64) bool {
	return q.config.MaxKeyBytes > 0 && q.KeyBytes() > q.config.MaxKeyBytes/fullMark*mark
}

// fitKeys frees memory if the index is above its allowance, or if finished records keep it from growing.
func (q *Queue) fitKeys(now host.Instant) {
	x := &q.order.index
	switch {
	case q.keysAbove(fullMark):
		q.shrinkKeys(now)
	case q.keysAbove(lowMark) && x.unfinished < len(x.records)*3/4:
		x.rebuild(x.bytes())
	}
}

// shrinkKeys drops the end of the index, which is read again later.
func (q *Queue) shrinkKeys(now host.Instant) {
	dropped := q.order.index.rebuild(q.config.MaxKeyBytes / fullMark * lowMark)
	if len(dropped) == 0 {
		return
	}
	if slices.ContainsFunc(dropped, func(r indexedRecord) bool { return r.outOfTurn }) {
		// A record that stays may wait for that lock, and would never learn of its end.
		q.discardKeys(now)
		return
	}
	o := *q.order
	q.order = &o // voids the plans that were made before
	o.checked = max(o.checked, o.known)
	o.known = dropped[0].offset
	o.barrier = Span{}
	o.absent = false
	o.outOfMemory = true
	o.turns = turns{}
	q.waits.clearBehindKey(o.known)
	q.next = min(q.next, now) // the due times of those records count again
}
