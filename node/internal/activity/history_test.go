package activity

import (
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
)

func TestThinBoundsTheHistory(t *testing.T) {
	var samples []*storedSample
	end := (2 * time.Hour).Milliseconds()
	for now := int64(0); now <= end; now += finestInterval.Milliseconds() {
		samples = append(thin(samples, now), &storedSample{At: now})
	}
	if most := int(keepFor/adminapi.ActivityInterval+keepFinerFor/finestInterval) + 1; len(samples) > most || end-samples[0].At < time.Hour.Milliseconds() {
		t.Errorf("got %d samples over %d ms, want at most %d over an hour", len(samples), end-samples[0].At, most)
	}
	for i, s := range samples[1:] {
		want := adminapi.ActivityInterval
		if end-samples[i].At <= keepFinerFor.Milliseconds() {
			want = finestInterval
		}
		if gap := s.At - samples[i].At; gap > want.Milliseconds() {
			t.Errorf("got a gap of %d ms before %d, want at most %v", gap, s.At, want)
		}
	}
	back := end - time.Minute.Milliseconds()
	if kept := thin(samples, back); kept[len(kept)-1].At != back {
		t.Errorf("after the clock was set back to %d: got a last sample at %d, want none later", back, kept[len(kept)-1].At)
	}
}

func TestRates(t *testing.T) {
	m := &meter{base: &reading{topics: map[catalog.ID][]counters{{}: {{in: 1000, out: 500, records: 10}, {in: 9000}}}}}
	// The second partition's counters have restarted, and the third is new.
	m.last = &reading{at: m.base.at.Add(2 * time.Second), topics: map[catalog.ID][]counters{{}: {
		{led: true, bytes: 70, in: 5000, out: 700, records: 30}, {bytes: 20, in: 5}, {led: true, unstable: true, bytes: 5, in: 100},
	}}}
	want := Load{Bytes: 95, LedBytes: 75, Produced: 2050, Fetched: 100, Records: 10, Leads: 2, Busy: 1, Unstable: 1}
	if got := m.load(catalog.ID{}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
