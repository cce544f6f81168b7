package iosched

import (
	"fmt"
	"testing"
	"time"
)

// operationCost is the least that a write takes of a volume's rate in these tests.
const operationCost = 40 << 10

// backlog keeps some writes of one size in flight until stop is called. With paced, each waits for BusyFor.
func (v *volume) backlog(writes int, bytes int64, paced bool) (written *int64, stop func()) {
	written = new(int64)
	stopped := false
	for range writes {
		v.Tasks.Go("backlog", func() {
			for !stopped {
				for paced && v.BusyFor() > 0 {
					v.Clock.Sleep(v.BusyFor())
				}
				v.do(v.Foreground(bytes), max(bytes, operationCost))
				*written += bytes
			}
		})
	}
	return written, func() { stopped = true }
}

// shares returns the shares of some time in which bytes and operations are short, and the volume counts as limited.
func (v *volume) shares(length time.Duration) (bytes, operations, limited float64) {
	const samples = 1000
	share := map[bool]float64{true: 1.0 / samples}
	for range samples {
		v.Clock.Sleep(length / samples)
		s := v.Shortage()
		bytes += share[s.Bytes > 0]
		operations += share[s.GroupInterval > 0]
		limited += share[v.Limited()]
	}
	return bytes, operations, limited
}

func onBothVolumes(t *testing.T, script func(*volume) error) {
	t.Helper()
	for _, quota := range []bool{false, true} {
		err := simulate(1, func(v *volume) error {
			v.quota, v.rate = quota, 40<<20
			v.Clock.Sleep(time.Second)
			return script(v)
		})
		if err != nil {
			t.Errorf("quota %v: %.200v", quota, err)
		}
	}
}

func TestShortageNamesTheLimit(t *testing.T) {
	for _, c := range []struct {
		name              string
		writes            int
		bytes             int64
		wantBytes, wantOp bool
	}{
		{"a light load", 0, 0, false, false},
		{"large writes", 4, 256 << 10, true, false},
		{"small writes", 32, 4 << 10, false, true},
	} {
		onBothVolumes(t, func(v *volume) error {
			_, stop := v.backlog(c.writes, c.bytes, false)
			v.Clock.Sleep(2 * time.Second)
			bytes, operations, _ := v.shares(time.Second)
			if (bytes > 0.9) != c.wantBytes || (operations > 0.9) != c.wantOp {
				return fmt.Errorf("%s: got bytes short for %.2f of the time and operations for %.2f, want %v and %v",
					c.name, bytes, operations, c.wantBytes, c.wantOp)
			}
			stop()
			v.Clock.Sleep(maxPeriod)
			if got := v.Shortage(); got != (Shortage{}) || v.Limited() {
				return fmt.Errorf("%s: got %+v after the load, want no shortage", c.name, got)
			}
			return nil
		})
	}
}

// No write to such a volume takes minSlowWrite.
func TestDeepQueueOnAFastVolumeIsAShortage(t *testing.T) {
	for bytes, want := range map[int64]bool{256 << 10: false, 4 << 20: true} {
		err := simulate(1, func(v *volume) error {
			v.rate = 4000 << 20
			v.backlog(2, bytes, false)
			v.Clock.Sleep(time.Second)
			if short, _, _ := v.shares(3 * time.Second); (short > 0.9) != want {
				return fmt.Errorf("got bytes short for %.2f of the time, want a shortage = %v", short, want)
			}
			return nil
		})
		if err != nil {
			t.Errorf("writes of %d bytes: %.200v", bytes, err)
		}
	}
}

func TestOneStallIsNoShortage(t *testing.T) {
	onBothVolumes(t, func(v *volume) error {
		v.rate, v.busyUntil = 500<<20, v.Clock.Now().Add(900*time.Millisecond)
		if _, _, limited := v.shares(4 * time.Second); limited > 0 {
			return fmt.Errorf("got a limited volume for %.2f of the time, want none", limited)
		}
		return nil
	})
}

// A broker that is short of CPU sees slow writes for a third of the time, on a volume with spare bandwidth.
func TestBusyCoresAreNoShortageOfBytes(t *testing.T) {
	for _, c := range []struct {
		slow       time.Duration
		deep, want bool
	}{{sliceTime * 2 / 5, false, false}, {sliceTime * 3 / 5, false, true}, {sliceTime * 2 / 5, true, true}} {
		var x shortage
		for range historySlices {
			x.history = append(x.history, slice{
				length: sliceTime, slow: c.slow, deep: c.deep, bytes: 10 << 20, awaited: 40, awaitedBytes: 5 << 20,
			})
		}
		if got := x.judge(1); (got.Bytes > 0) != c.want {
			t.Errorf("slow for %v of %v, deep queue %v: got %+v, want a shortage of bytes = %v",
				c.slow, sliceTime, c.deep, got, c.want)
		}
	}
}

// A pace that stayed at an old measurement would waste a volume that has become faster.
func TestPaceKeepsTheVolumeBusy(t *testing.T) {
	onBothVolumes(t, func(v *volume) error {
		written, _ := v.backlog(8, 256<<10, true)
		for _, mib := range []int64{40, 125, 25} {
			v.rate = mib << 20
			v.Clock.Sleep(4 * time.Second)
			*written = 0
			const length = measurementTime + 5*time.Second
			bytes, _, limited := v.shares(length)
			spare := float64(v.rate - 250*32<<10)
			if share := float64(*written) / length.Seconds() / spare; share < 0.93 {
				return fmt.Errorf("%d MiB/s: got %.2f of the spare bandwidth, want 0.93", mib, share)
			}
			if bytes < 0.95 || limited < 0.99 {
				return fmt.Errorf("%d MiB/s: got bytes short for %.2f of the time and a limit for %.2f, want 0.95 and 0.99",
					mib, bytes, limited)
			}
		}
		return nil
	})
}
