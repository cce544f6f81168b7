package mirror

import (
	"testing"

	"millrace/net/wire"
	"millrace/node/internal/mirror/source"
)

func TestCheckFollowsDeletionsAtTheSource(t *testing.T) {
	outOfRange := source.Error{Code: wire.ErrOffsetOutOfRange}
	for deletions, want := range map[int64]error{0: nil, 2: nil, startAttempts: outOfRange} {
		var logStart int64
		read := func(offset int64) error {
			logStart = min(logStart+1, deletions) // a deletion overtakes each read
			if offset < logStart {
				return outOfRange
			}
			return nil
		}
		earliest := func() ([]int64, error) { return []int64{logStart}, nil }
		if got := readAtStart(0, read, earliest); got != want {
			t.Errorf("%d deletions: got %v, want %v", deletions, got, want)
		}
	}
}
