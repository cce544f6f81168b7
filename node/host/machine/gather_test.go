// The race detector shuffles the order in which tasks run.
//go:build !race

package machine

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"millrace/node/host"
)

const (
	bursts    = 50
	burstSize = 20
)

// turns is how often a task finds something in its queue, when bursts of tasks that are ready at once put one value each.
func turns(t *tasks, w host.Waiter) (n int) {
	q := host.NewQueue[int](t, burstSize, w)
	var putting sync.WaitGroup
	for range bursts {
		for i := range burstSize {
			putting.Go(func() { q.Put(i) })
		}
		for left := burstSize; left > 0; n++ {
			got, _ := q.Take(nil)
			left -= len(got)
		}
		putting.Wait()
	}
	return n
}

func TestABurstSharesTurns(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	all := &tasks{clock: &clock{start: time.Now()}, compute: make(chan struct{}, 1)}
	plain, gathered := turns(all, all.NewWaiter()), turns(all, host.NewGatheringWaiter(all))
	if 2*gathered > plain {
		t.Errorf("%d turns with a gathering waiter, %d with a plain one", gathered, plain)
	}
	all.Compute("long", 0, func() {
		if beside := turns(all, host.NewGatheringWaiter(all)); 2*beside < plain {
			t.Errorf("%d turns beside a computation, %d with a plain waiter: the task has stepped back", beside, plain)
		}
	})
}
