package statememory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"millrace/node/host"
)

// reserveDivisor gives the part of a limit that is kept for small holders.
const reserveDivisor = 8

// Ledger counts the state under one limit by its holders, and decides which of them must stop (decision 154). A holder
// is a name for users, such as "topic orders" or "User:alice", or "" if it is unknown. Any task may use a Ledger.
type Ledger struct {
	mutex host.Mutex
	total int64
	// held has no entry that is 0.
	held map[string]int64
}

// NewLedger returns an empty ledger.
func NewLedger(t host.Tasks) *Ledger {
	return &Ledger{mutex: host.NewMutex(t), held: map[string]int64{}}
}

// Add changes the bytes of a holder.
func (l *Ledger) Add(holder string, bytes int64) {
	l.mutex.Do(func() {
		l.total += bytes
		l.held[holder] += bytes
		if l.held[holder] == 0 {
			delete(l.held, holder)
		}
	})
}

// Band is the range of the total usage in which holders are stopped, the largest first.
type Band struct {
	// From is the usage at which a holder of all state stops.
	From int64
	// To is the usage at which every holder has stopped, unless it fits into the reserve of Limit.
	To    int64
	Limit int64
}

// Stops reports whether a holder must not grow.
func (l *Ledger) Stops(holder string, b Band) (stops bool) {
	l.mutex.Do(func() {
		own := l.held[holder]
		// The size from which a holder stops falls evenly from b.From to 0 while the total crosses the band.
		large := float64(own)*float64(b.To-b.From) >= float64(b.From)*float64(b.To-l.total)
		stops = large && !l.fitsReserve(own, b.Limit/reserveDivisor)
	})
	return stops
}

// fitsReserve reports whether all state would fit into the reserve if no holder had more than own. What larger holders
// have beyond that does not count, because they can exceed any limit: on a follower, after a failover or an upgrade,
// and once the memory that they have borrowed is no longer unused.
func (l *Ledger) fitsReserve(own, reserve int64) bool {
	if own >= reserve {
		return false
	}
	for _, bytes := range l.held { //host:ordered the result depends only on the sum
		reserve -= min(bytes, own)
		if reserve <= 0 {
			return false
		}
	}
	return true
}

// holding is the state of one holder.
type holding struct {
	holder string
	bytes  int64
}

func (h holding) percentOf(limit int64) float64 { return 100 * float64(h.bytes) / float64(limit) }

// Describe returns a clause with a holder's part of a limit, such as "topic orders holds 80%".
func (l *Ledger) Describe(holder string, limit int64) string {
	h := holding{holder: holder}
	l.mutex.Do(func() { h.bytes = l.held[holder] })
	return fmt.Sprintf("%s holds %.0f%%", h.name(), h.percentOf(limit))
}

func (h holding) name() string { return cmp.Or(h.holder, "unknown") }

// namedHolders is how many holders DescribeLargest names.
const namedHolders = 3

// DescribeLargest returns a clause with the largest holders and their parts of a limit.
func (l *Ledger) DescribeLargest(limit int64) string {
	var parts []string
	for i, h := range l.largest() {
		if percent := h.percentOf(limit); i == 0 || percent >= 1 {
			parts = append(parts, fmt.Sprintf("%s (%.0f%%)", h.name(), percent))
		}
	}
	return "largest holders: " + cmp.Or(strings.Join(parts, ", "), "none")
}

func (l *Ledger) largest() (top []holding) {
	largerFirst := func(a, b holding) int {
		return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.holder, b.holder))
	}
	l.mutex.Do(func() {
		for holder, bytes := range l.held { //host:ordered the order compares whole entries
			h := holding{holder, bytes}
			if at, _ := slices.BinarySearchFunc(top, h, largerFirst); at < namedHolders {
				top = slices.Insert(top, at, h)
				top = top[:min(len(top), namedHolders)]
			}
		}
	})
	return top
}
