package recovery

import (
	"slices"
	"testing"

	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/partition"
	"millrace/partition/history"
)

func TestMissingOffsets(t *testing.T) {
	type ranges = []partition.OffsetRange
	type spans = []history.Span
	type epochs = []partition.EpochStart
	for _, c := range []struct {
		name       string
		own, live  spans
		liveEpochs epochs
		liveEnd    int64
		want       ranges
	}{
		{name: "a prefix", own: spans{{ID: 1}}, live: spans{{ID: 1}, {ID: 2, Start: 30}}, liveEnd: 40},
		{name: "a shorter partition", own: spans{{ID: 1}}, live: spans{{ID: 1}}, liveEnd: 25, want: ranges{{Start: 25, End: 30}}},
		{
			name: "reused offsets", own: spans{{ID: 1}}, live: spans{{ID: 1}, {ID: 2, Start: 8}}, liveEnd: 40,
			want: ranges{{Start: 8, End: 10}, {Start: 20, End: 30}},
		},
		{
			name: "equal epochs of another history", own: spans{{ID: 1}}, live: spans{{ID: 2}}, liveEnd: 40,
			liveEpochs: epochs{{Epoch: 3}}, want: ranges{{Start: 5, End: 10}, {Start: 20, End: 30}},
		},
		{
			name: "only epochs", liveEpochs: epochs{{Epoch: 3}, {Epoch: 9, Start: 22}}, liveEnd: 40,
			want: ranges{{Start: 22, End: 30}},
		},
		{name: "no evidence", liveEnd: 40, want: ranges{{Start: 5, End: 10}, {Start: 20, End: 30}}},
	} {
		kept := &aside.Copy{Log: partition.Checkpoint{
			LogStart: 5, End: 30, Epochs: epochs{{Epoch: 3}}, External: partition.External{Spans: c.own},
			Segments: []partition.SegmentInfo{{End: 10, Bytes: 1}, {Base: 20, End: 30, Bytes: 1}},
		}}
		live := &partition.Manifest{End: c.liveEnd, Epochs: c.liveEpochs, Spans: c.live}
		if got := MissingFrom(catalog.Empty(), kept, live); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
