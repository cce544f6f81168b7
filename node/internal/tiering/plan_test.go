package tiering

import (
	"testing"

	"millrace/node/config"
	"millrace/partition"
	"millrace/partition/remote"
)

func tiered(change func(*policy)) *policy {
	p := &policy{maxWaitMs: 1000, partBytes: 100, maxExtents: 4}
	p.RetentionMs, p.RetentionBytes = -1, -1
	p.Tiering = config.Tiering{Enabled: true, LocalMs: -1, LocalBytes: -1, LagBytes: -1}
	if change != nil {
		change(p)
	}
	return p
}

func TestBacklog(t *testing.T) {
	const now = 500
	segment := func(base, wall int64) partition.SegmentInfo {
		return partition.SegmentInfo{Base: base, End: base + 10, Bytes: 40, MaxTimestamp: wall, FirstWall: wall, LastWall: wall}
	}
	rolled := []partition.SegmentInfo{segment(0, 100), segment(10, 200), segment(20, 300)}
	for _, c := range []struct {
		name       string
		change     func(*policy)
		lastStable int64
		wantEnd    int64
		wantReason string
	}{
		{"small segments fill one part", nil, 30, 20, ""},
		{"an extent is a sixteenth of retention.bytes", func(p *policy) { p.RetentionBytes = 16 * 79 }, 30, 10, ""},
		{"an extent is a sixteenth of retention.ms", func(p *policy) { p.RetentionMs = 16 * 99 }, 30, 10, ""},
		{"a transaction is open in the second", nil, 15, 10, ""},
		{"a transaction is open in the first", nil, 5, 0, "a transaction is open since offset 5"},
		{"only the first is old enough", func(p *policy) { p.Tiering.LagMs = 350 }, 30, 10, ""},
		{"none is old enough", func(p *policy) { p.Tiering.LagMs = 450 }, 30, 0, "remote.copy.lag.ms and remote.copy.lag.bytes delay the upload"},
		{"not tiered", func(p *policy) { p.Tiering.Enabled = false }, 30, 0, "remote.storage.enable is false"},
		{"uploads are off", func(p *policy) { p.Tiering.CopyDisabled = true }, 30, 0, "remote.log.copy.disable is true"},
		{"compacted", func(p *policy) { p.Compact = true }, 30, 0, "the topic is compacted"},
	} {
		b := tiered(c.change).backlogOf(&partition.View{LastStable: c.lastStable}, rolled, partition.SegmentInfo{}, now)
		if b.next.end != c.wantEnd || b.reason != c.wantReason {
			t.Errorf("%s: got an upload up to %d and the reason %q, want %d and %q", c.name, b.next.end, b.reason, c.wantEnd, c.wantReason)
		}
	}
}

func TestNoUploadBeforeAMirrorHasMatched(t *testing.T) {
	rolled := []partition.SegmentInfo{{End: 10, Bytes: 40}}
	for state, want := range map[partition.ImportState]int64{{Active: true}: 0, {Active: true, Matched: true}: 10, {Number: 2}: 10} {
		b := tiered(nil).backlogOf(&partition.View{LastStable: 10, Import: state}, rolled, partition.SegmentInfo{}, 500)
		if b.next.end != want {
			t.Errorf("%+v: got an upload up to %d, want %d", state, b.next.end, want)
		}
	}
}

func TestRolls(t *testing.T) {
	for _, c := range []struct {
		name       string
		change     func(*policy)
		bytes, now int64
		want       bool
	}{
		{"recent", nil, 100, 1000, false},
		{"past remote.upload.max.wait.ms", nil, 1, 1001, true},
		{"its last record is within local.retention.ms", func(p *policy) { p.Tiering.LocalMs = 50 }, 1, 150, false},
		{"its last record is past local.retention.ms", func(p *policy) { p.Tiering.LocalMs = 50 }, 1, 151, true},
		{"nothing stays locally, less than a part", func(p *policy) { p.Tiering.LocalBytes = 0 }, 99, 100, false},
		{"nothing stays locally, a whole part", func(p *policy) { p.Tiering.LocalBytes = 0 }, 100, 100, true},
	} {
		if got := tiered(c.change).rolls(partition.SegmentInfo{Bytes: c.bytes, LastWall: 100}, c.now); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestDelays(t *testing.T) {
	const ageMs, newerBytes = 100, 100
	for _, c := range []struct {
		lagMs, lagBytes int64
		want            bool
	}{{0, -1, false}, {0, 500, false}, {-1, -1, false}, {101, -1, true}, {100, -1, false}, {-1, 101, true}, {-1, 100, false},
		{101, 101, true}, {101, 100, false}, {100, 101, false}} {
		p := tiered(func(p *policy) { p.Tiering.LagMs, p.Tiering.LagBytes = c.lagMs, c.lagBytes })
		if got := p.delays(ageMs, newerBytes); got != c.want {
			t.Errorf("a lag of %d ms and %d bytes: got %t, want %t", c.lagMs, c.lagBytes, got, c.want)
		}
	}
}

func TestMerge(t *testing.T) {
	for _, c := range []struct {
		name       string
		sizes      []int64
		start, end int64
	}{
		{"a short list", []int64{1, 1, 1, 1}, 0, 0},
		{"the smallest pair", []int64{9, 9, 2, 3, 9}, 20, 40},
		{"never the first, which retention takes next", []int64{1, 1, 9, 9, 9}, 10, 30},
		{"all are too large", []int64{1, maxMergedBytes, maxMergedBytes, maxMergedBytes, maxMergedBytes}, 0, 0},
	} {
		var extents []remote.Extent
		for i, size := range c.sizes {
			start := int64(10 * i)
			extents = append(extents, remote.Extent{Start: start, End: start + 10, Bytes: size})
		}
		got := tiered(nil).merge(&partition.View{Remote: remote.NewList(extents, false)})
		if got.start != c.start || got.end != c.end {
			t.Errorf("%s: got offsets %d to %d, want %d to %d", c.name, got.start, got.end, c.start, c.end)
		}
	}
}
