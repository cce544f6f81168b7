package diskhealth

import (
	"testing"
	"time"

	"millrace/internal/storage/diskwatch"
)

func TestStalledOperation(t *testing.T) {
	for _, c := range []struct {
		name            string
		class           diskwatch.Class
		age, blocked    time.Duration // in seconds
		peersFast, want bool
	}{
		{"a WAL write beside fast peers", diskwatch.DurableWrite, 3, 3, true, true},
		{"a WAL write beside slow peers", diskwatch.DurableWrite, 9, 9, false, false},
		{"a WAL write at the timeout", diskwatch.DurableWrite, 10, 10, false, true},
		{"a read on a saturated disk", diskwatch.Read, 29, 1, true, false},
		{"a hung read among cached ones", diskwatch.Read, 30, 0, true, true},
		{"a rename that waits for the journal", diskwatch.Metadata, 9, 9, true, false},
		{"a long syncfs", diskwatch.Bulk, 299, 299, true, false},
		{"a hung syncfs", diskwatch.Bulk, 300, 0, false, true},
	} {
		var s diskwatch.Sample
		s.Oldest[c.class] = diskwatch.Pending{
			Class: c.class, Age: c.age * time.Second, Blocked: c.blocked * time.Second,
		}
		if _, got := stalledOperation(&s, 10*time.Second, c.peersFast); got != c.want {
			t.Errorf("%s: stalled is %v, want %v", c.name, got, c.want)
		}
	}
}

func TestSlowerThanPeers(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		own, peers Load
		want       bool
	}{
		{Load{50 * ms, 0}, Load{ms, 0}, true},
		{Load{400 * ms, 18 << 20}, Load{40 * ms, 20 << 20}, false},
		{Load{400 * ms, 5 << 20}, Load{40 * ms, 20 << 20}, true},
		{Load{15 * ms, 0}, Load{ms / 10, 0}, false},
		{Load{400 * ms, 0}, Load{100 * ms, 0}, false},
		{Load{50 * ms, 200 << 20}, Load{ms, 10 << 20}, false},
		{Load{50 * ms, 200 << 20}, Load{ms, 200 << 20}, true},
	} {
		if got := c.own.slowerThan(c.peers); got != c.want {
			t.Errorf("%v beside %v: slow is %v, want %v", c.own, c.peers, got, c.want)
		}
	}
}

func TestRepeatedDemotionsLastLonger(t *testing.T) {
	var d demotion
	relapse := func() (lasted time.Duration) {
		for range slowSamples {
			d.update(true, time.Second)
		}
		for ; d.active(); lasted += time.Second {
			d.update(false, time.Second)
		}
		return lasted
	}
	for i := range 8 {
		if got, want := relapse(), min(minDemotion<<i, maxDemotion); got != want {
			t.Errorf("demotion %d lasted %v, want %v", i+1, got, want)
		}
	}
	d.update(false, maxDemotion)
	if got := relapse(); got != minDemotion {
		t.Errorf("after a long time without one, a demotion lasted %v, want %v", got, minDemotion)
	}
}

func TestDiskReportRoundTrip(t *testing.T) {
	want := Report{Condition{Stalled: true, Demoted: true, Detail: "/data"}, Load{time.Second, 7}, true, 9}
	b := encodeReport(want)
	if got, err := DecodeReport(b); got != want || err != nil {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for n := range b {
		if _, err := DecodeReport(b[:n]); err == nil {
			t.Errorf("%d of %d bytes were accepted, want an error", n, len(b))
		}
	}
}
