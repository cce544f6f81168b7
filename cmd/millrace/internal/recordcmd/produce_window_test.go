package recordcmd

import (
	"testing"
	"time"
)

func TestWindowFollowsTheRateOfAcknowledgements(t *testing.T) {
	for _, c := range []struct {
		acknowledged int64
		elapsed      time.Duration
		want         int
	}{
		{0, 0, 50_000},
		{30_000, 10 * time.Millisecond, 80_000},
		{600_000, 100 * time.Second, 56_000},
		{5_000_000, 5 * time.Second, 400_000},
	} {
		if got := window(c.acknowledged, c.elapsed); got != c.want {
			t.Errorf("%d records in %v: got %d, want %d", c.acknowledged, c.elapsed, got, c.want)
		}
	}
}
