package diskwatch

import (
	"testing"
	"time"

	"millrace/node/host"
)

type manualClock struct {
	host.Clock
	now time.Duration
}

func (c *manualClock) Now() host.Instant { return host.Instant(c.now) }

func TestPauseAndProgressAreNoHang(t *testing.T) {
	clock := &manualClock{}
	tracker := NewTracker(clock)
	tracker.Begin(Operation{Class: Read})
	clock.now += time.Hour
	if got := tracker.Sample(time.Second).Oldest[Read]; got.Age != time.Second || got.Blocked != time.Second {
		t.Errorf("after a pause the age is %v, blocked for %v; want 1s for both", got.Age, got.Blocked)
	}
	tracker.End(tracker.Begin(Operation{Class: Read}))
	if got := tracker.Sample(time.Second).Oldest[Read]; got.Age != 2*time.Second || got.Blocked != 0 {
		t.Errorf("after another read the age is %v, blocked for %v; want 2s and 0s", got.Age, got.Blocked)
	}
}

func TestFastWritesDoNotHideASlowOne(t *testing.T) {
	clock := &manualClock{}
	tracker := NewTracker(clock)
	for _, ms := range []int{400, 1, 1, 1, 1, 1} {
		token := tracker.Begin(Operation{Class: DurableWrite})
		clock.now += time.Duration(ms) * time.Millisecond
		tracker.End(token)
	}
	if got := tracker.Sample(time.Second).Latency.Round(time.Millisecond); got != 395*time.Millisecond {
		t.Errorf("the latency is %v, want 395ms", got)
	}
}

type nullFile struct{ host.File }

func (nullFile) WriteAt(int64, ...[]byte) error        { return nil }
func (nullFile) ReadAt(p []byte, _ int64) (int, error) { return len(p), nil }

func TestReadsAndWritesDoNotAllocate(t *testing.T) {
	f, slices := &file{inner: nullFile{}, observer: NewTracker(&manualClock{})}, [][]byte{{1}}
	got := testing.AllocsPerRun(100, func() {
		_ = f.WriteAt(0, slices...)
		_, _ = f.ReadAt(slices[0], 0)
		BeginRead(f).End()
	})
	if got != 0 {
		t.Errorf("got %v allocations, want none", got)
	}
}

func TestOtherConnectionsGetTheirOwnFiles(t *testing.T) {
	wrapped := &file{inner: &file{inner: nullFile{}}}
	parts := []host.Part{{Bytes: []byte{1}}, {File: wrapped}}
	got := PartsFor(struct{ host.Conn }{}, parts)
	if got[0].File != nil || got[1].File != (nullFile{}) || parts[1].File != wrapped {
		t.Errorf("got %v, and the argument is %v; want only the result unwrapped", got, parts)
	}
}
