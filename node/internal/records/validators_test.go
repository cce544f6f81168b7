package records

import (
	"errors"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/partition/batch"
	"millrace/sim"
)

// bomb is a batch with a record of n zeros.
func bomb(t *testing.T, n int) []byte {
	t.Helper()
	b, err := batch.Encode(nil, batch.Header{Attributes: int16(batch.Gzip)}, []batch.Record{{Value: make([]byte, n)}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// smallValidators are validators for batches of some KB, and how many coders they have made.
func smallValidators(h host.Host, made *[3]int) *validators {
	r := newValidators(h, core.MemoryBudgets{})
	for i := range r.list {
		v := &r.list[i]
		v.bytes = []int{1 << 10, 8 << 10, 64 << 10}[i]
		v.coders = host.NewSpares(h.Tasks, 8, func() *batch.Coders {
			made[i]++
			return batch.NewLargeCoders(v.bytes)
		})
	}
	return r
}

// TestBombsShareValidators lets many tasks validate batches of all sizes at once. Each is answered as it would be alone, memory is
// used again while there are others, and afterwards nothing is kept.
func TestBombsShareValidators(t *testing.T) {
	sizes := []int{100, 2 << 10, 20 << 10, 200 << 10}
	want := []batch.Code{0, 0, 0, batch.MessageTooLarge}
	bombs := make([][]byte, len(sizes))
	for i, n := range sizes {
		bombs[i] = bomb(t, n)
	}
	var made [3]int
	w := sim.New(1, sim.Options{Limit: time.Minute})
	left := 60
	w.AddNode("n").Boot(func(h host.Host) {
		r := smallValidators(h, &made)
		for i := range left {
			h.Tasks.Go("client", func() {
				at := i % len(sizes)
				_, err := r.validate(func() bool { return false }, new(time.Duration), append([]byte(nil), bombs[at]...), batch.Options{MaxDecompressed: 64 << 10, Compression: batch.Producer})
				var e *batch.Error
				switch {
				case want[at] == 0 && err != nil, want[at] != 0 && (!errors.As(err, &e) || e.Code != want[at] || errors.Is(err, batch.ErrRoom)):
					t.Errorf("%d bytes: %v", sizes[at], err)
				}
				if left--; left == 0 {
					if n := r.large.Load() + r.list[1].taken.Load() + r.list[2].taken.Load(); n != 0 {
						t.Errorf("%d batches are still counted", n)
					}
					before := made[2]
					_, _ = r.validate(func() bool { return false }, new(time.Duration), append([]byte(nil), bombs[3]...), batch.Options{MaxDecompressed: 64 << 10, Compression: batch.Producer})
					if made[2] != before+1 {
						t.Error("the memory of the largest room was kept")
					}
					w.Stop()
				}
			})
		}
	})
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
	w.Close()
	// One more is from the end, and each time that everybody has gone the memory is given back.
	if made[1] > 4+2 || made[2] > 1+2 {
		t.Errorf("%v coders were made", made)
	}
}

// TestWhoWaitsForAValidatorLeavesWithItsConnection ends a connection whose batch waits.
func TestWhoWaitsForAValidatorLeavesWithItsConnection(t *testing.T) {
	b := bomb(t, 20<<10)
	var made [3]int
	w := sim.New(1, sim.Options{Limit: time.Minute})
	w.AddNode("n").Boot(func(h host.Host) {
		r := smallValidators(h, &made)
		r.list[2].taken.Add(1)
		end := h.Clock.Now().Add(time.Second)
		_, err := r.validate(func() bool { return h.Clock.Now() > end }, new(time.Duration), b, batch.Options{Compression: batch.Producer})
		if !errors.Is(err, errConnectionClosing) || made[2] != 0 || r.list[1].taken.Load() != 0 || r.large.Load() != 0 {
			t.Errorf("%v, coders made: %v", err, made)
		}
		w.Stop()
	})
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
	w.Close()
}

// TestLargeValidatorsTakeFewBatches lets more tasks into a room than it has places.
func TestLargeValidatorsTakeFewBatches(t *testing.T) {
	w := sim.New(1, sim.Options{Limit: time.Minute})
	left, inside, most := 30, int64(0), int64(0)
	w.AddNode("n").Boot(func(h host.Host) {
		r := &newValidators(h, core.MemoryBudgets{}).list[1]
		for i := range left {
			h.Tasks.Go("client", func() {
				h.Clock.Sleep(time.Duration(i%7) * time.Millisecond)
				r.enter(h.Clock, func() bool { return false })
				inside++
				most = max(most, inside)
				h.Clock.Sleep(time.Duration(1+i%11) * time.Millisecond)
				inside--
				r.taken.Add(-1)
				if left--; left == 0 {
					w.Stop()
				}
			})
		}
		if r.most != 4 {
			t.Errorf("%d places", r.most)
		}
	})
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
	w.Close()
	if most != 4 {
		t.Errorf("%d were in a room of four places", most)
	}
}

func TestDecompressionFollowsTheLimit(t *testing.T) {
	fits, exceeds := bomb(t, 15<<20), bomb(t, 17<<20)
	w := sim.New(1, sim.Options{Limit: time.Minute})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		v := newValidators(h, core.BudgetsFor(64<<20))
		validate := func(records []byte) error {
			_, err := v.validate(func() bool { return false }, new(time.Duration), records, batch.Options{})
			return err
		}
		if err := validate(fits); err != nil {
			t.Errorf("15 MiB under a limit of 64: got %v, want it accepted", err)
		}
		if err, ok := validate(exceeds).(*batch.Error); !ok || err.Code != batch.MessageTooLarge {
			t.Errorf("17 MiB under a limit of 64: got %v, want MESSAGE_TOO_LARGE", err)
		}
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}

// TestCodersFollowTheBusyCores takes coders as 32 cores do that validate bursts of batches.
func TestCodersFollowTheBusyCores(t *testing.T) {
	const cores, bursts = 32, 20
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	w := sim.New(1, sim.Options{})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		coders, seen := newValidators(h, core.MemoryBudgets{}).list[0].coders, map[*batch.Coders]bool{}
		burst := func() (created int) {
			before := len(seen)
			var taken [cores]*batch.Coders
			for i := range taken {
				taken[i] = coders.Get()
				seen[taken[i]] = true
			}
			for _, c := range taken {
				coders.Put(c)
			}
			return len(seen) - before
		}
		for range bursts {
			burst()
		}
		// Under the race detector, a sync.Pool discards a quarter of its values.
		if got, want := len(seen), bursts*(cores-codersAtRest)/2; got > want {
			t.Errorf("got %d coders created under load, want at most %d", got, want)
		}
		runtime.GC()
		runtime.GC()
		if got := cores - burst(); got != codersAtRest {
			t.Errorf("got %d coders kept at rest, want %d", got, codersAtRest)
		}
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}
