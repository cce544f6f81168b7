package tiering

import "testing"

func TestAction(t *testing.T) {
	yes := func() bool { return true }
	for _, c := range []struct {
		name string
		situation
		want action
	}{
		{"nothing to upload needs no description", situation{published: true}, idle},
		{"an earlier attempt is settled first", situation{unsettled: true, uploadDue: true}, abandonUpload},
		{"the description precedes the list", situation{uploadDue: true}, describeTopic},
		{"a changed description", situation{hasExtents: true, published: true}, describeTopic},
		{"the list precedes the upload", situation{described: yes, uploadDue: true}, publishList},
		{"an upload precedes a roll", situation{described: yes, published: true, uploadDue: true, rollDue: yes}, uploadSegments},
		{"a roll precedes a merge", situation{described: yes, published: true, rollDue: yes, mergeDue: true}, rollSegment},
		{"a merge", situation{hasExtents: true, described: yes, published: true, mergeDue: true}, mergeExtents},
		{"a sweep is not starved", situation{hasExtents: true, described: yes, published: true, sweepDue: yes, uploadDue: true}, sweepObjects},
		{"nothing to sweep", situation{published: true, sweepDue: yes}, idle},
		{"turning off goes on while frozen", situation{hasExtents: true, described: yes, frozen: true, turningOff: true}, turnTieringOff},
		{"turned on again", situation{hasExtents: true, described: yes, frozen: true}, unfreezeList},
		{"turned off", situation{turningOff: true}, publishList},
	} {
		for _, unset := range []*func() bool{&c.described, &c.sweepDue, &c.rollDue} {
			if *unset == nil {
				*unset = func() bool { return false }
			}
		}
		if got := c.action(); got != c.want {
			t.Errorf("%s: got action %d, want %d", c.name, got, c.want)
		}
	}
}

func TestStartOnMajority(t *testing.T) {
	for _, c := range []struct {
		name     string
		starts   []int64
		replicas int
		want     int64
		known    bool
	}{
		{"one replica", []int64{10}, 1, 10, true},
		{"only the leader of three", []int64{10}, 3, 0, false},
		{"one of two is no majority", []int64{10}, 2, 0, false},
		{"one follower has less", []int64{10, 30, 10}, 3, 10, true},
		{"the only follower that responds has less", []int64{10, 30}, 3, 30, true},
		{"the leader has the least", []int64{30, 10, 10}, 3, 30, true},
	} {
		got, known := startOnMajority(c.starts, c.replicas)
		if got != c.want || known != c.known {
			t.Errorf("%s: got %d, %t, want %d, %t", c.name, got, known, c.want, c.known)
		}
	}
}
