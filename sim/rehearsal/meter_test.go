package rehearsal

import (
	"reflect"
	"testing"
	"time"

	"millrace/sim"
)

const ms = time.Millisecond

func TestMeterSeparatesFailovers(t *testing.T) {
	m := meter{begin: 1000 * ms, end: 3000 * ms}
	for _, a := range []acknowledgement{
		{due: 0, sent: 0, at: 900 * ms}, // in the warm-up
		{due: 990 * ms, sent: 990 * ms, at: 1490 * ms, failover: true, dueInFailover: true},
		{due: 1200 * ms, sent: 1490 * ms, at: 1590 * ms, dueInFailover: true},
		{due: 2000 * ms, sent: 2000 * ms, at: 2004 * ms},
		{due: 2990 * ms, sent: 3000 * ms, at: 3010 * ms},
		{due: 3000 * ms, sent: 3010 * ms, at: 9000 * ms}, // after the end
	} {
		m.acknowledged(a)
	}
	r := m.report(time.Minute)
	got := [2]Latency{r.Latency, r.Failover}
	want := [2]Latency{{2, 4 * ms, 20 * ms, 20 * ms, 100 * ms}, {2, 390 * ms, 500 * ms, 500 * ms, 500 * ms}}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestMeterDividesRequestsAmongSeconds(t *testing.T) {
	m := meter{end: 2000 * ms, volumes: []volumeMeter{{use: map[Work]Use{}}}}
	m.volumeRequest(nil, sim.VolumeRequest{Task: "scrub", Read: true, Bytes: 7, Start: 900 * ms, End: 2500 * ms})
	got := m.report(time.Minute).Volumes[0].Use[WorkOther]
	want := Use{Read: 7, Busy: 1100 * ms, BySecond: []time.Duration{100 * ms, 1000 * ms}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestHealthHoldsBetweenPolls(t *testing.T) {
	m := meter{end: never}
	m.underReplicated(500*time.Millisecond, 3)
	m.underReplicated(3200*time.Millisecond, 0)
	seconds := m.report(5 * time.Second).Seconds
	for i, want := range []int{3, 3, 3, 0, 0} {
		if got := seconds[i].UnderReplicated; got != want {
			t.Errorf("second %d: got %d under-replicated partitions, want %d", i, got, want)
		}
	}
}
