package tables

import (
	"testing"
)

func TestClusterStart(t *testing.T) {
	const earlier, now = 100, 900
	beat := func(sequence, since int64) *heartbeat {
		return &heartbeat{Sequence: sequence, RunningSince: since}
	}
	for _, c := range []struct {
		name               string
		atStart, own, last *heartbeat
		want               int64
	}{
		{"a new owner", nil, beat(0, sinceEver), beat(0, 0), sinceEver},
		{"the next heartbeat", beat(7, sinceEver), beat(8, earlier), beat(8, earlier), earlier},
		{"a restart of all brokers, or a copy", beat(7, earlier), nil, beat(7, earlier), now},
		{"metadata that may have lagged", nil, nil, beat(7, earlier), now},
		{"a failover or a rolling restart", beat(7, earlier), nil, beat(8, earlier), earlier},
		{"the upgrade has just finished", beat(7, 0), beat(8, 0), beat(8, 0), now},
	} {
		if got := clusterStart(c.atStart, c.own, *c.last, now); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}
