package health

import (
	"slices"
	"testing"
)

func TestDerive(t *testing.T) {
	all := []int32{1, 2, 3}
	for _, c := range []struct {
		name                string
		up, inSync, canStop []int32
		minInSync           int
		healthy             bool
	}{
		{"all in sync", all, all, all, 2, true},
		{"all are needed", all, all, nil, 3, true},
		{"a replica lags", all, all[:2], all[2:], 1, false},
		{"a broker in the ISR does not respond", all[:2], all, all[2:], 1, false},
		{"a stand-in leads", all, nil, nil, 1, false},
	} {
		h := Derive(all, c.up, ReplicaSet{Leader: 1, Replicas: all, InSync: all},
			[]ReplicaSet{{Topic: "t", Leader: 1, Replicas: all, InSync: c.inSync, MinInSync: c.minInSync}})
		var canStop []int32
		for _, b := range h.Brokers {
			if b.CanStop {
				canStop = append(canStop, b.Broker)
			}
		}
		if h.Healthy != c.healthy || !slices.Equal(canStop, c.canStop) {
			t.Errorf("%s: healthy is %v and %v can stop, want %v and %v", c.name, h.Healthy, canStop, c.healthy, c.canStop)
		}
	}
}
