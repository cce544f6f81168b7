// Package statememory divides a broker's memory for state among partitions, groups and transactional ids (decision 96).
//
// Each owner has a share, which it can always fill, and may borrow what the others leave of theirs. Nothing is evicted
// to return borrowed memory, so all state can exceed the sum of the shares by what was borrowed, which is limited.
//
// A [Ledger] divides an owner's limit among the namespaces, topics or principals that hold the state.
package statememory

import "millrace/node/host"

// Owner is a user of the memory.
type Owner int

// The owners.
const (
	Partitions Owner = iota
	Groups
	TransactionalIDs
	owners
)

// shareDivisors give each owner's share of the broker's memory limit.
var shareDivisors = [owners]int64{Partitions: 8, Groups: 8, TransactionalIDs: 32}

// maxBorrowed returns what all owners may borrow together. It must fit into the Go heap beside full shares and the
// buffers of requests. The heap gets less than half of a small limit, so only a large one lends nearly an eighth.
func maxBorrowed(memory int64) int64 { return max(memory/8-24<<20, memory/32) }

// Pool is the memory for all state of a broker. Any task may use it. A nil Pool is unlimited.
type Pool struct {
	memory int64
	used   [owners]*host.Counter
	// holders divide used.
	holders [owners]*Ledger
}

// New returns the pool of a broker with a memory limit. For 0 it returns nil.
func New(t host.Tasks, memory int64) *Pool {
	if memory <= 0 {
		return nil
	}
	p := &Pool{memory: memory}
	for o := range owners {
		p.used[o], p.holders[o] = host.NewCounter(t), NewLedger(t)
	}
	return p
}

// Account returns an owner's part of the pool, or nil if the pool is unlimited.
func (p *Pool) Account(o Owner) *Account {
	if p == nil {
		return nil
	}
	return &Account{pool: p, owner: o}
}

func (p *Pool) share(o Owner) int64 { return max(p.memory/shareDivisors[o], 1) }

// Account is one owner's part of a Pool. It only counts: the owner refuses new state at its limit.
type Account struct {
	pool  *Pool
	owner Owner
}

// Add changes the bytes that the owner uses for a holder.
func (a *Account) Add(holder string, bytes int64) {
	a.pool.used[a.owner].Add(bytes)
	a.Holders().Add(holder, bytes)
}

// Holders returns the owner's usage by holder.
func (a *Account) Holders() *Ledger { return a.pool.holders[a.owner] }

// DescribeLargest is Ledger.DescribeLargest for the owner's limit.
func (a *Account) DescribeLargest() string { return a.Holders().DescribeLargest(a.Limit()) }

// RefusesNew reports whether a principal must not create a group or a transactional id. Its band lies above the limit,
// so that a single principal can fill all of it. A nil Account refuses nothing.
func (a *Account) RefusesNew(principal string) bool { return a.refuses(principal, 0) }

// RefusesGrowth reports whether the existing groups of a principal must not gain offsets. It begins in the middle of
// the band of RefusesNew, so that the groups which were admitted last can still store theirs.
func (a *Account) RefusesGrowth(principal string) bool { return a.refuses(principal, 1) }

func (a *Account) refuses(principal string, halfReserves int64) bool {
	if a.Used() < 1 {
		return false
	}
	limit := a.Limit()
	reserve := limit / reserveDivisor
	return a.Holders().Stops(principal, Band{From: limit + halfReserves*reserve/2, To: limit + reserve, Limit: limit})
}

// Share returns the bytes that the owner may use whatever the others do.
func (a *Account) Share() int64 { return a.pool.share(a.owner) }

// Limit returns the bytes that the owner may use now: its share, and what it may borrow.
func (a *Account) Limit() int64 {
	unused, lendable := int64(0), maxBorrowed(a.pool.memory)
	for o := range owners {
		if o != a.owner {
			left := a.pool.share(o) - a.pool.used[o].Peek()
			unused += left
			lendable += min(left, 0)
		}
	}
	return a.Share() + max(min(unused, lendable), 0)
}

// Used returns the fraction of Limit that is in use. It is 0 for a nil Account.
func (a *Account) Used() float64 {
	if a == nil {
		return 0
	}
	return float64(a.pool.used[a.owner].Peek()) / float64(a.Limit())
}
