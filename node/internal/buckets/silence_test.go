package buckets

import (
	"testing"
	"time"
)

func TestSilenceEnds(t *testing.T) {
	beat := func(claim int, sequence int64) *heartbeat {
		return &heartbeat{Claim: Claim{Number: claim}, Sequence: sequence}
	}
	for _, c := range []struct {
		name           string
		first, current *heartbeat
		uptime         time.Duration
		want           bool
	}{
		{"a new cluster", beat(0, 0), beat(0, 0), 0, true},
		{"a restart, or a fresh copy", beat(1, 7), beat(1, 7), 11 * time.Second, false},
		{"an original would have written twice", beat(1, 7), beat(1, 7), 12 * time.Second, true},
		{"a rolling restart", beat(1, 7), beat(1, 8), time.Second, true},
		{"a takeover", beat(1, 7), beat(2, 0), time.Second, true},
		{"metadata that may lag", nil, beat(0, 0), time.Second, false},
		{"no controller quorum", nil, beat(1, 7), 12 * time.Second, true},
	} {
		if got := silenceEnds(c.first, *c.current, c.uptime, 5*time.Second); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}
