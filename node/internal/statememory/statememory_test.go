package statememory

import (
	"sync"
	"testing"

	"pgregory.net/rapid"

	"millrace/node/host"
)

// oneTask runs counters without a scheduler.
type oneTask struct{ host.Tasks }

func (oneTask) Yield() {}

func (oneTask) NewLocker() sync.Locker { return new(sync.Mutex) }

// newPool returns a pool whose shares are 128, 128 and 32 MiB, and of which 104 may be borrowed.
func newPool() *Pool { return New(oneTask{}, 1<<30) }

func TestOwnersBorrowWhatTheOthersLeave(t *testing.T) {
	for _, c := range []struct{ used, want [owners]int64 }{
		{used: [owners]int64{0, 0, 0}, want: [owners]int64{232, 232, 136}},
		{used: [owners]int64{100, 100, 0}, want: [owners]int64{188, 188, 88}},
		{used: [owners]int64{128, 128, 32}, want: [owners]int64{128, 128, 32}},
		{used: [owners]int64{0, 0, 136}, want: [owners]int64{128, 128, 136}},
		{used: [owners]int64{0, 200, 0}, want: [owners]int64{128, 232, 64}},
		{used: [owners]int64{9000, 0, 0}, want: [owners]int64{232, 128, 32}},
	} {
		pool := newPool()
		var got [owners]int64
		for o := range owners {
			pool.Account(o).Add("", c.used[o]<<20)
		}
		for o := range owners {
			got[o] = pool.Account(o).Limit() >> 20
		}
		if got != c.want {
			t.Errorf("with %v MiB in use: got the limits %v, want %v", c.used, got, c.want)
		}
	}
}

func TestFloodsInAnyOrderStayWithinTheHeap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pool, total := newPool(), int64(0)
		for range 20 {
			o := Owner(rapid.IntRange(0, int(owners)-1).Draw(t, "owner"))
			account, used := pool.Account(o), pool.used[o].Peek()
			change := min(rapid.Int64Range(-used, 1<<30).Draw(t, "change"), max(account.Limit()-used, 0))
			account.Add("", change)
			total += change
			if want := int64(392 << 20); total > want {
				t.Fatalf("got %d bytes in use, want at most %d", total, want)
			}
		}
	})
}
