package rehearsal

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"millrace/sim/client"
)

// smallPlan has 20 batches a second.
func smallPlan() Plan {
	p := DefaultPlan()
	p.Partitions, p.Stored, p.Rate, p.Batch = 4, minStored, 80_000, 4000
	p.Calm, p.Outage = 2*time.Second, 5*time.Second
	return p
}

func mustRun(t *testing.T, p Plan, scenario string) Report {
	t.Helper()
	r, err := Run(p, scenario, Options{})
	if err != nil {
		t.Fatalf("%s: %v", scenario, err)
	}
	return r
}

func bytesOf(r Report, work Work) int64 { return r.total(work).Read + r.total(work).Written }

func wantError(t *testing.T, got error, want string) {
	t.Helper()
	if got == nil || !strings.Contains(got.Error(), want) {
		t.Errorf("got error %v, want one with %q", got, want)
	}
}

func TestScenarios(t *testing.T) {
	wants := map[string]struct {
		work     Work
		bytes    int64
		restarts bool
	}{
		Calm:           {WorkWAL, 3 * 160_000, false},
		RollingRestart: {WorkStartup, 1e6, true},
		Outage:         {WorkZeroing, 1e6, true},
		ReplaceDisk:    {WorkCopies, minStored, true},
		Join:           {WorkCopies, minStored / 4, false},
		Drain:          {WorkCopies, minStored / 4, false},
		Replay:         {WorkFetches, 10e6, false},
		Compaction:     {WorkCompaction, minStored, false}, // each replica writes half of its closed segments
		Greedy:         {WorkSegments, minStored, false},
	}
	for _, scenario := range Scenarios() {
		t.Run(scenario, func(t *testing.T) {
			if testing.Short() && scenario != ReplaceDisk {
				t.Skip("the short suite runs one scenario")
			}
			p, want := smallPlan(), wants[scenario]
			if scenario == Replay {
				p.Stored = 90e6 // more than the brokers' caches
			}
			r := mustRun(t, p, scenario)
			if got := bytesOf(r, want.work); got < want.bytes {
				t.Errorf("got %d bytes of %s, want at least %d", got, want.work, want.bytes)
			}
			if (r.Failover.Batches > 0) != want.restarts || (r.Redundancy > 0) != want.restarts {
				t.Errorf("got failovers %+v and redundancy after %v, want them: %v",
					r.Failover, r.Redundancy, want.restarts)
			}
			got, due := r.Latency.Batches+r.Failover.Batches, 20*len(r.Seconds)
			if got < due || got > due+p.Partitions {
				t.Errorf("got %d batches, want the %d that were due and those in flight at the start", got, due)
			}
		})
	}
}

func TestSamePlanSameReport(t *testing.T) {
	p := smallPlan()
	p.Stored = 0
	if got, want := mustRun(t, p, Calm), mustRun(t, p, Calm); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestOverloadCountsFromDueTime(t *testing.T) {
	p := smallPlan()
	p.Stored, p.Partitions, p.Rate, p.Batch = 0, 1, 2e6, 100_000
	p.Hardware.Network = 3e6 // the leader sends each byte three times, so it manages half the rate
	r, err := Run(p, Calm, Options{})
	wantError(t, err, "overloaded")
	got := r.Latency
	if got.Max < 3*time.Second || got.Pause > got.Max/2 {
		t.Errorf("got %+v, want a latency of over 3s, and a much shorter pause", got)
	}
}

// slightlyOverloadedPlan has a little less bandwidth than the leader needs to replicate and serve the load.
func slightlyOverloadedPlan() Plan {
	p := smallPlan()
	p.Stored, p.Partitions, p.Rate, p.Batch, p.Calm = 0, 1, 200_000, 10_000, 6*time.Second
	p.Hardware.Network = 590_000
	return p
}

func TestSlightOverloadWarns(t *testing.T) {
	got := strings.Join(mustRun(t, slightlyOverloadedPlan(), Calm).Warnings, "\n")
	if want := "does not keep up"; !strings.Contains(got, want) {
		t.Errorf("got the warnings %q, want one with %q", got, want)
	}
}

func TestBacklogWarning(t *testing.T) {
	for _, c := range []struct {
		scenario string
		millis   []time.Duration
		want     string
	}{
		{Calm, []time.Duration{4}, ""},
		{Calm, []time.Duration{4, 5, 6, 7}, ""},
		{Calm, []time.Duration{4, 4, 4, 900}, ""},
		{Calm, []time.Duration{3000, 2000, 1000, 4}, ""},
		{Calm, []time.Duration{30, 60, 90, 120}, "from 30ms to 120ms"},
		{Calm, []time.Duration{2000, 2000, 2000, 2000}, "backlog of 2s"},
		{Greedy, []time.Duration{30, 60, 90, 120}, ""},
		{Greedy, []time.Duration{4, 1500}, "backlog of 1.5s"},
	} {
		r := Report{Scenario: c.scenario}
		for _, median := range c.millis {
			r.Seconds = append(r.Seconds, Second{Latency: Latency{P50: median * time.Millisecond}})
		}
		if got := r.backlogWarning(); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s with medians of %d ms: got %q, want %q", c.scenario, c.millis, got, c.want)
		}
	}
}

func TestSaturatedVolumesAreBusy(t *testing.T) {
	p := smallPlan()
	p.Stored, p.Rate, p.Batch, p.Hardware.Bandwidth = 4e6, 2e6, 16_000, 1e6
	r, err := Run(p, Calm, Options{})
	wantError(t, err, "overloaded")
	var busy time.Duration
	for _, work := range KindsOfWork() {
		busy += r.Volumes[0].Use[work].Busy
	}
	if busy < r.Duration*9/10 {
		t.Errorf("got a volume that was busy for %v, want nearly all of %v", busy, r.Duration)
	}
}

func TestCachedReplayWarns(t *testing.T) {
	if got := mustRun(t, smallPlan(), Replay).Warnings; len(got) != 1 || !strings.Contains(got[0], "caches") {
		t.Errorf("got the warnings %q, want one about the caches", got)
	}
}

func TestThrottleAndTimeout(t *testing.T) {
	p := smallPlan()
	p.Throttle, p.Timeout = 200_000, 15*time.Second
	r, err := Run(p, ReplaceDisk, Options{})
	wantError(t, err, "timed out while waiting for full redundancy")
	if got := r.Seconds[14].UnderReplicated; got == 0 {
		t.Error("got no under-replicated partition before the timeout, want some")
	}
}

func TestRetention(t *testing.T) {
	p := smallPlan()
	p.Stored, p.Partitions, p.Rate, p.Batch, p.Retention = 0, 1, 2e6, 100_000, 2e6
	r := newRun(p, Calm, Options{})
	var start int64
	err := r.execute(func() (err error) {
		if err := r.drive(); err != nil {
			return err
		}
		start, _, err = r.admin.ListOffset(r.topics[0].name, 0, client.Earliest)
		return err
	})
	if err != nil || start == 0 {
		t.Errorf("got log start %d and error %v, want a pass with deleted records", start, err)
	}
}

// TestChecks makes the log differ from what the clients have written, and expects them to notice.
func TestChecks(t *testing.T) {
	for want, tamper := range map[string]func(r *run, load *topic) error{
		"records up to 11 were acknowledged": func(_ *run, load *topic) error {
			load.ends[0]++
			return nil
		},
		"another record than was written": func(_ *run, load *topic) error {
			load.padding[5]++
			return nil
		},
		"acknowledged at offset 10, want 9": func(r *run, load *topic) error {
			load.ends[0]--
			return r.fill(load)
		},
		"retention does not explain": func(r *run, load *topic) error {
			load.retained = 8
			_, err := r.admin.DeleteRecords(load.name, 0, 5)
			return err
		},
	} {
		p := smallPlan()
		p.Partitions, p.Stored = 1, 10*p.Record
		r := newRun(p, Calm, Options{})
		wantError(t, r.execute(func() error {
			if err := r.prepare(); err != nil {
				return err
			}
			if err := tamper(r, r.topics[0]); err != nil {
				return err
			}
			return r.readAll(r.topics[0])
		}), want)
	}
}

func TestCompactionKeepsTheLastRecordOfAKey(t *testing.T) {
	compacted := &topic{ends: []int64{2}, compacting: true, compacted: true}
	wantError(t, compacted.check(0, client.Delivery{To: 2}), "offset 1 is missing")
}

// Real brokers keep their leaders when the load is more than their links carry.
func TestASaturatedLinkCausesNoFailover(t *testing.T) {
	p := slightlyOverloadedPlan()
	p.Calm = 70 * time.Second
	for p.Seed = 1; p.Seed <= 3; p.Seed++ {
		var log strings.Builder
		_, err := Run(p, Calm, Options{Log: &log})
		if lost := strings.Count(log.String(), "lost shard leadership"); err != nil || lost > 0 {
			t.Errorf("seed %d: got %d lost leaderships and %v, want neither", p.Seed, lost, err)
		}
	}
}
