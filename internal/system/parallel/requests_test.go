package parallel

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func numbers(n int) (all []int) {
	for i := range n {
		all = append(all, i)
	}
	return all
}

func TestMapOverlapsALimitedNumberOfCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		items, began := numbers(3*Requests), time.Now()
		got, err := Map(items, func(i int) (int, error) {
			time.Sleep(time.Second)
			return i, nil
		})
		if took := time.Since(began); err != nil || !slices.Equal(got, items) || took != 3*time.Second {
			t.Errorf("got %v and %v after %v, want %v after 3s", got, err, took, items)
		}
	})
}

func TestEachReturnsTheErrorOfTheFirstItemAndStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		err := Each(numbers(1000), func(i int) error {
			calls.Add(1)
			time.Sleep(time.Duration(Requests-i) * time.Second) // the later items fail sooner
			return fmt.Errorf("item %d", i)
		})
		if fmt.Sprint(err) != "item 0" || calls.Load() > Requests {
			t.Errorf("got %v after %d calls, want the error of item 0 after at most %d", err, calls.Load(), Requests)
		}
	})
}
