package backup

import (
	"slices"
	"testing"

	"millrace/node/internal/buckets"
	"millrace/partition/remote"
)

func TestJobEnded(t *testing.T) {
	running := new(buckets.RunningBackup)
	for _, c := range []struct {
		name  string
		state buckets.Backups
		want  bool
	}{
		{"running", buckets.Backups{Begun: 5, Running: running}, false},
		{"cancelled", buckets.Backups{Begun: 5}, true},
		{"replaced", buckets.Backups{Begun: 6, Running: running}, true},
		{"the metadata lags", buckets.Backups{Begun: 4}, false},
	} {
		job := partitionJob{Backup: 5}
		if got := job.ended(&c.state); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestReusableCopies(t *testing.T) {
	const partBytes = 100
	large := []remote.Extent{{Bytes: partBytes}}
	small := func(n int) []remote.Extent { return slices.Repeat([]remote.Extent{{Bytes: partBytes - 1}}, n) }
	for _, c := range []struct {
		name   string
		stored storedPartition
		want   int
	}{
		{"few small copies", storedPartition{Copies: slices.Concat(large, small(maxSmallCopies))}, 1 + maxSmallCopies},
		{"many small copies at the end", storedPartition{Copies: slices.Concat(large, small(maxSmallCopies+1))}, 1},
		{"many small copies before a large one", storedPartition{Copies: slices.Concat(small(40), large)}, 41},
		{"compacted", storedPartition{Copies: large, LastEpoch: -1}, 0},
	} {
		if got := len(c.stored.reusableCopies(partBytes)); got != c.want {
			t.Errorf("%s: got %d copies, want %d", c.name, got, c.want)
		}
	}
}
