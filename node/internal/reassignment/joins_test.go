package reassignment

import (
	"testing"
	"time"

	"millrace/node/host"
)

func TestJoinsDelayPlansWithinALimit(t *testing.T) {
	for _, c := range []struct {
		from, to int
		want     time.Duration
	}{{3, 6, 0}, {10, 11, joinPause}, {10, 21, 10*time.Second + joinPause}, {10, 70, maxJoinDelay}} {
		var d joinDelay
		var now host.Instant
		for n := c.from; n < c.to; n++ {
			d.observe(now, n, n+1)
			now = now.Add(time.Second)
		}
		d.observe(now, c.to, c.to)
		if got := time.Duration(d.until); got != c.want {
			t.Errorf("one join a second from %d to %d brokers: got a plan after %v, want %v", c.from, c.to, got, c.want)
		}
	}
}
