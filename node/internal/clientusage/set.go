package clientusage

import (
	"cmp"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/host"
)

// set has a limited number of rows, and keeps the heaviest. The table's lock guards it.
//
// A new row inherits the highest rank that was evicted, as in the Space-Saving algorithm. Its rank is thus never below the
// weight that its client really has, even if that was evicted before. So a flood of new clients displaces neither a heavy
// client that has a row, nor one that arrives during the flood.
type set struct {
	tasks    host.Tasks
	capacity int
	byKey    map[adminapi.ClientIdentity]*row
	// rows has those of byKey in a deterministic order, and free those that await reuse.
	rows, free []*row
	// floor is the rank that a new row inherits, as of period.
	floor, period int64
	// spill takes the counts of an evicted row.
	spill func(adminapi.ClientIdentity, *usage)
}

func newSet(tasks host.Tasks, capacity int, spill func(adminapi.ClientIdentity, *usage)) *set {
	return &set{tasks: tasks, capacity: capacity, byKey: map[adminapi.ClientIdentity]*row{}, spill: spill}
}

// row returns the row of a client, which may be new.
func (s *set) row(identity adminapi.ClientIdentity, period int64) *row {
	if r := s.byKey[identity]; r != nil {
		return r
	}
	if period > s.period {
		s.floor >>= period - s.period
		s.period = period
	}
	if len(s.rows) == s.capacity {
		s.evict()
	}
	var r *row
	if last := len(s.free) - 1; last >= 0 {
		r, s.free = s.free[last], s.free[:last]
	} else {
		r = &row{lock: host.NewMutex(s.tasks)}
	}
	// No connection uses the row's counts: those that point to it have an earlier serial.
	r.identity = identity
	r.usage = usage{period: s.period, rank: s.floor}
	s.byKey[identity] = r
	s.rows = append(s.rows, r)
	return r
}

// evict frees the idle rows if they are many, and otherwise the lighter half.
func (s *set) evict() {
	const idleRank = -1
	type ranked struct {
		*row
		rank int64
	}
	all := make([]ranked, len(s.rows))
	victims := 0
	for i, r := range s.rows {
		r.lock.Do(func() {
			r.advance(s.period)
			all[i] = ranked{r, r.rank}
			if !r.active() {
				all[i].rank = idleRank
				victims++
			}
		})
	}
	if victims <= len(all)/8 {
		victims = len(all) / 2
	}
	slices.SortFunc(all, func(a, b ranked) int { return cmp.Compare(a.rank, b.rank) })
	s.rows = s.rows[:0]
	for _, survivor := range all[victims:] {
		s.rows = append(s.rows, survivor.row)
	}
	for _, victim := range all[:victims] {
		s.floor = max(s.floor, victim.rank)
		s.remove(victim.row)
	}
}

func (s *set) remove(r *row) {
	var evicted usage
	r.lock.Do(func() {
		r.serial++
		evicted, r.usage = r.usage, usage{}
	})
	delete(s.byKey, r.identity)
	s.free = append(s.free, r)
	if evicted.active() {
		s.spill(r.identity, &evicted)
	}
}
