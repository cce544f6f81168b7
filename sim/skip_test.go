package sim

import (
	"testing"
	"time"

	"millrace/node/host"
)

func TestSkipFiresEachTimerOnceAndExtendsTheLimit(t *testing.T) {
	const year = 365 * 24 * time.Hour
	w := New(1, Options{Limit: time.Minute})
	defer w.Close()
	ticks := 0
	w.AddNode("ticker").Boot(func(h host.Host) {
		for {
			h.Clock.Sleep(time.Hour)
			ticks++
		}
	})
	w.AddNode("driver").Boot(func(h host.Host) {
		h.Clock.Sleep(time.Second)
		w.Skip(year)
		h.Clock.Sleep(time.Second)
		w.Stop()
	})
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
	if ticks != 1 || w.Skipped() != year || w.Now() < year {
		t.Errorf("got %d ticks in %v, with %v skipped, want 1 in a skipped year", ticks, w.Now(), w.Skipped())
	}
}
