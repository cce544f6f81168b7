package simtest_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/health"
	"millrace/sim"
)

const (
	smallBatchBytes = 15 << 10
	largeBatchBytes = 256 << 10
	// saturationCycle makes a volume count as saturated for three quarters of the time.
	saturationCycle = 4 * time.Second
)

// restartEmpty starts the only broker afresh, with the topic t.
func (x *configWorld) restartEmpty(layout sim.WALLayout, cycle time.Duration) {
	n := x.brokers[0]
	n.Crash(sim.Kill)
	n.ReplaceDisk()
	n.SetWALLayout(layout)
	x.config.SaturationCycle = cycle
	x.boot(0)
	x.must(x.createTopic("t", 1))
}

// produceBatches writes about 100 KiB a second.
func (x *configWorld) produceBatches(bytes int, length time.Duration) {
	for end := x.h.Clock.Now().Add(length); x.h.Clock.Now() < end; {
		x.produce(x.record("k", bytes))
		x.h.Clock.Sleep(time.Duration(bytes) * time.Second / (100 << 10))
	}
}

func (x *configWorld) wantWritingTwice(when string, want bool) {
	got := x.reports(health.WritingTwice)
	x.want(got == want, "%s: got %s, want the warning %s: %v", when, x.healthAt(0), health.WritingTwice.Name, want)
}

// saturateWithSmallBatches is remedied by larger batches, while the volume stays saturated.
func saturateWithSmallBatches(x *configWorld) func() {
	var log strings.Builder
	x.log = slog.New(slog.NewTextHandler(&log, nil))
	x.restartEmpty(sim.WALLayout{}, saturationCycle)
	x.produceBatches(smallBatchBytes, 2*time.Minute)
	x.wantWritingTwice("after two minutes", false)
	x.produceBatches(smallBatchBytes, 4*time.Minute)
	x.wantWritingTwice("after six minutes", true)
	x.want(strings.Contains(x.healthAt(0), `"healthy":true`), "got %s, want a healthy cluster", x.healthAt(0))
	lines := strings.Count(log.String(), "saturated by writing small batches twice")
	x.want(lines == 1, "got the warning %d times in the log, want it once", lines)
	return func() {
		x.produceBatches(largeBatchBytes, 130*time.Second)
		x.wantWritingTwice("with large batches", false)
	}
}

// TestWritingTwiceNeedsAllItsCauses leaves out one cause at a time. TestActions has them all.
func TestWritingTwiceNeedsAllItsCauses(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for _, c := range []struct {
		name   string
		layout sim.WALLayout
		cycle  time.Duration
		bytes  int
	}{
		{"large batches", sim.WALLayout{}, saturationCycle, largeBatchBytes},
		{"a WAL volume", sim.WALLayout{OwnVolume: true}, saturationCycle, smallBatchBytes},
		{"spare bandwidth", sim.WALLayout{}, 0, smallBatchBytes},
	} {
		err := runConfigWorld(1, nil, func(x *configWorld) {
			x.restartEmpty(c.layout, c.cycle)
			for minute := range 4 {
				x.produceBatches(c.bytes, time.Minute+2*time.Second)
				x.wantWritingTwice(fmt.Sprintf("after minute %d", minute+1), false)
			}
		})
		if err != nil {
			t.Errorf("with %s: %v", c.name, err)
		}
	}
}

func TestWritingTwiceEndsWithTheLoad(t *testing.T) {
	err := runConfigWorld(1, nil, func(x *configWorld) {
		saturateWithSmallBatches(x)
		x.h.Clock.Sleep(130 * time.Second)
		x.wantWritingTwice("without producers", false)
	})
	if err != nil {
		t.Error(err)
	}
}
