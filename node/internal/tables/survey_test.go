package tables

import (
	"testing"

	"millrace/node/internal/tables/commit"
	"millrace/partition"
)

func TestCheckCursor(t *testing.T) {
	v := &partition.View{LogStart: 10, End: 30, Epochs: []partition.EpochStart{{Epoch: 2, Start: 10}, {Epoch: 5, Start: 20}}}
	for _, c := range []struct {
		next  int64
		epoch int32
		want  commit.Reason
	}{{0, -1, ""}, {10, 1, ""}, {20, 2, ""}, {21, 5, ""}, {30, 5, ""}, {25, -1, ""}, {21, 2, logDiverged}, {31, 5, logDiverged}} {
		if err := checkCursor(v, cursor{Next: c.next, Epoch: c.epoch}); pauseReason(err) != c.want {
			t.Errorf("offset %d after epoch %d: got %v, want the pause %q", c.next, c.epoch, err, c.want)
		}
	}
}
