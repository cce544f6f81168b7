package shard

import (
	"testing"
	"time"

	"millrace/node/host"
)

func TestFollowerJoinsTheISRWhenItCanStay(t *testing.T) {
	const now = host.Instant(time.Hour)
	for _, c := range []struct {
		name         string
		lag, keepsUp time.Duration
		needed       int
		want         bool
	}{
		{"caught up", time.Millisecond, 0, 2, true},
		{"still catching up", 5 * time.Second, time.Second, 2, false},
		{"steadily behind", 5 * time.Second, joinAfter, 2, true},
		{"needed for min.insync.replicas", 5 * time.Second, 0, 3, true},
	} {
		m := &peerState{keepsUp: true, caughtUp: now.Add(-c.lag), keepsUpSince: now.Add(-c.keepsUp)}
		k := replicaTracker{peers: []*peerState{m, {keepsUp: true, inSync: true}}}
		k.admitToISR(now, func() int { return c.needed })
		if m.inSync != c.want {
			t.Errorf("%s: got in sync %v, want %v", c.name, m.inSync, c.want)
		}
	}
}
