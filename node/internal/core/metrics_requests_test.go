package core

import (
	"testing"

	"millrace/node/host"
	"millrace/node/host/machine"
	"millrace/node/shard"
)

// TestPhasesAddUp has a produce whose stages are known, and ones that did not come to some of them.
func TestPhasesAddUp(t *testing.T) {
	h := testHost(t)
	for _, c := range []struct {
		name  string
		times shard.Times
		want  map[phase]int64
	}{
		{"all of them", shard.Times{Proposed: 110, Durable: 130, Committed: 160, Applied: 161},
			map[phase]int64{phaseQueue: 10, phaseSync: 20, phaseReplicate: 30, phaseApply: 1, phaseResponse: 39}},
		{"on a majority before it is durable here", shard.Times{Proposed: 110, Durable: 170, Committed: 150, Applied: 171},
			map[phase]int64{phaseQueue: 10, phaseSync: 60, phaseReplicate: 0, phaseApply: 1, phaseResponse: 29}},
		{"acks=1", shard.Times{Proposed: 110, Durable: 130}, map[phase]int64{phaseQueue: 10, phaseSync: 20, phaseResponse: 70}},
		{"refused", shard.Times{}, map[phase]int64{phaseResponse: 100}},
	} {
		m := newCounters(h.Tasks)
		n := m.api("Produce", true)
		call := &Request{Arrived: 100, ready: 200, Times: c.times}
		n.observe(call)
		var sum int64
		for p, have := range n.phases {
			if have == nil {
				continue
			}
			counts := have.Load()
			sum += counts.Sum
			want, passed := c.want[phase(p)]
			if counts.Sum != want || passed != (observations(counts) == 1) {
				t.Errorf("%s: %s is %d, want %d", c.name, phaseNames[p], counts.Sum, want)
			}
		}
		if total := n.latency.Load().Sum; sum != total || total != 100 {
			t.Errorf("%s: the phases take %d, the request %d", c.name, sum, total)
		}
	}
}

func observations(c host.HistogramCounts) (n int64) {
	for _, b := range c.Buckets {
		n += b
	}
	return n
}

// testHost returns a host of the real machine.
func testHost(t *testing.T) host.Host {
	t.Helper()
	h, wait, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { wait() })
	return h
}
