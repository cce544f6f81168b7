package host

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
)

// namedWaiter is a waiter that is only compared.
type namedWaiter struct {
	Waiter
	number int
}

func TestWaiterSetIsAMultiset(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var set waiterSet
	counts := map[Waiter]int{}
	for step := range 20_000 {
		var w Waiter = namedWaiter{number: random.IntN(2 * indexedWaiters)}
		if growing := step/2000%2 == 0; growing && random.IntN(3) > 0 && counts[w] < 3 {
			set.add(w)
			counts[w]++
		} else {
			set.remove(w)
			counts[w]--
		}
		if counts[w] <= 0 {
			delete(counts, w)
		}
		got := map[Waiter]int{}
		for _, listed := range set.list {
			got[listed] += max(set.index[listed].count, 1)
		}
		if !maps.Equal(got, counts) {
			t.Fatalf("step %d: got the waiters %v, want %v", step, got, counts)
		}
	}
}

// BenchmarkWaiterSet shows what it costs a fetch to begin and end its wait while others wait.
func BenchmarkWaiterSet(b *testing.B) {
	for _, size := range []int{8, indexedWaiters, 5000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			var set waiterSet
			waiters := make([]Waiter, size)
			for i := range waiters {
				waiters[i] = &namedWaiter{number: i}
				set.add(waiters[i])
			}
			random := rand.New(rand.NewPCG(1, 2))
			for b.Loop() {
				w := waiters[random.IntN(size)]
				set.remove(w)
				set.add(w)
			}
		})
	}
}
