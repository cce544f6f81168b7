package scrub

import (
	"testing"
	"time"

	"millrace/node/host"
)

func TestLengthOfAPass(t *testing.T) {
	const day, piece, pieces = 24 * time.Hour, 256 << 10, 10_000
	for _, c := range []struct {
		configured, bytes int64
		from, to          time.Duration
	}{
		{0, 700e9, day / 2, day},
		{0, 13e12, 4 * day, 6 * day},
		{0, 51e12, 4 * day, 6 * day},
		{8 << 20, 13e12, 17 * day, 19 * day},
	} {
		pace, now := NewPace(c.configured, c.bytes), host.Instant(0)
		for range pieces {
			const read = 2 * time.Millisecond
			now = now.Add(pace.Delay(piece, now) + read)
		}
		if got := time.Duration(now) / pieces * time.Duration(c.bytes/piece); got < c.from || got > c.to {
			t.Errorf("%d bytes at the rate %d: got %v, want %v to %v", c.bytes, c.configured, got, c.from, c.to)
		}
	}
}
