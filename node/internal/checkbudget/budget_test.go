package checkbudget_test

import (
	"testing"
	"time"

	"millrace/node/host"
	"millrace/node/internal/checkbudget"
	"millrace/sim"
)

// workload is a batch of equal records, each of which takes some simulated time.
type workload struct {
	records, bytes, steps, work int
	takes                       time.Duration
}

var (
	ordinary = workload{records: 1000, bytes: 160, steps: 30, work: 200, takes: time.Microsecond}
	doubling = workload{records: 3000, bytes: 6, steps: 260_000, takes: 8 * time.Millisecond}
	patterns = workload{records: 3000, bytes: 1000, steps: 1, work: 1e8, takes: 100 * time.Millisecond}
)

type world struct {
	host.Host
	*checkbudget.Scheduler
	// abandonAt is when all connections end.
	abandonAt host.Instant
}

func inWorld(t *testing.T, cores int, run func(*world)) {
	t.Helper()
	w := sim.New(1, sim.Options{Limit: time.Hour})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		run(&world{h, checkbudget.NewScheduler(h, cores, 0), host.Never})
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}

// validate returns how often the batch was begun, how long that took, and the error.
func (w *world) validate(b *checkbudget.Budget, holder string, l workload) (attempts int, _ time.Duration, _ error) {
	began := w.Clock.Now()
	_, err := w.Run(b, holder, func(bool) bool { return w.Clock.Now() >= w.abandonAt }, func() {
		attempts++
		for i := 0; i < l.records && b.AddRecord(l.bytes); i++ {
			w.Clock.Sleep(l.takes)
			b.Spend(l.steps, l.work)
		}
	})
	return attempts, w.Clock.Now().Sub(began), err
}

// start runs a batch on each of some connections, and returns their errors.
func (w *world) start(connections int, holder string, l workload) (results []*host.Future[error]) {
	for range connections {
		result := host.NewFuture[error](w.Tasks)
		results = append(results, result)
		w.Tasks.Go("connection", func() {
			_, _, err := w.validate(new(checkbudget.Budget), holder, l)
			result.Set(err)
		})
	}
	return results
}

func TestOneBudgetForABatch(t *testing.T) {
	for name, c := range map[string]struct {
		workload
		attempts int
		want     error
		within   time.Duration
	}{
		"ordinary records":        {ordinary, 1, nil, time.Second},
		"overestimated patterns":  {workload{100, 1000, 1, 1e6, 10 * time.Microsecond}, 1, nil, time.Second},
		"a stalled machine":       {workload{100, 1000, 500, 0, time.Second}, 1, nil, time.Hour},
		"SchemaStore's costliest": {workload{1200, 836, 7098, 0, 400 * time.Microsecond}, 2, nil, 2 * time.Second},
		"a full batch of codes":   {workload{4500, 220, 25_000, 0, 2 * time.Millisecond}, 2, nil, 10 * time.Second},
		"one record at its limit": {workload{1, 6, 500_000, 0, 16 * time.Millisecond}, 2, nil, time.Second},
		"doubling subschemas":     {doubling, 2, checkbudget.ErrExhausted, time.Second},
		"slow patterns":           {patterns, 2, checkbudget.ErrExhausted, 6 * time.Second},
	} {
		inWorld(t, 2, func(w *world) {
			attempts, took, err := w.validate(new(checkbudget.Budget), "shop", c.workload)
			if attempts != c.attempts || err != c.want || took > c.within {
				t.Errorf("%s: got %v after %d attempts and %v, want %+v", name, err, attempts, took, c)
			}
		})
	}
}

func TestConnectionRemembersACostlyBatch(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		var b checkbudget.Budget
		for i, step := range []struct {
			workload
			attempts int
		}{{doubling, 2}, {doubling, 1}, {ordinary, 1}, {doubling, 2}} {
			if got, _, _ := w.validate(&b, "shop", step.workload); got != step.attempts {
				t.Errorf("batch %d: got %d attempts, want %d", i, got, step.attempts)
			}
		}
	})
}

func TestManyParsesAreCharged(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		for parses, want := range map[int]error{4: nil, 100: checkbudget.ErrExhausted} {
			var b checkbudget.Budget
			_, err := w.Run(&b, "shop", func(bool) bool { return false }, func() {
				for i := 0; i < parses && b.AddRecord(6); i++ {
					b.Parse(1<<20, func() { w.Clock.Sleep(2 * time.Second) })
				}
			})
			if err != want {
				t.Errorf("%d schemas: got %v, want %v", parses, err, want)
			}
		}
	})
}

func TestOtherHoldersHaveRoom(t *testing.T) {
	for _, cores := range []int{1, 2, 8} {
		inWorld(t, cores, func(w *world) {
			w.start(40, "shop", patterns)
			w.Clock.Sleep(time.Millisecond)
			if _, took, err := w.validate(new(checkbudget.Budget), "logs", ordinary); err != nil || took > time.Second/2 {
				t.Errorf("%d cores: got %v after %v for an ordinary batch, want no wait", cores, err, took)
			}
			w.Clock.Sleep(5 * time.Second)
			heavy := workload{1, 6, 500_000, 0, 16 * time.Millisecond}
			if _, took, err := w.validate(new(checkbudget.Budget), "logs", heavy); err != nil || took > 6*time.Second {
				t.Errorf("%d cores: got %v after %v for a costly batch, want a wait for one other", cores, err, took)
			}
		})
	}
}

func TestValidationEndsWithItsConnection(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.abandonAt = w.Clock.Now().Add(time.Second)
		for _, result := range w.start(10, "shop", patterns) {
			if err, _ := result.GetUntil(w.abandonAt.Add(time.Second / 2)); err != checkbudget.ErrAbandoned {
				t.Errorf("got %v, want ErrAbandoned", err)
			}
		}
		w.abandonAt = host.Never
		if _, took, err := w.validate(new(checkbudget.Budget), "shop", doubling); took > time.Second {
			t.Errorf("afterwards: got %v after %v, want free slots", err, took)
		}
	})
}
