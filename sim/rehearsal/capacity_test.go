package rehearsal

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"millrace/node"
	"millrace/sim"
)

// The bounds that the manual states.
const (
	maxP99          = 50 * time.Millisecond
	minRebuildShare = 0.5
)

// capacityCase is a scenario beside producers that need a third of the volumes' bytes or operations.
type capacityCase struct {
	profile    string
	partitions int
	// load is "bytes" or "operations".
	load, scenario string
}

func (c capacityCase) String() string {
	return fmt.Sprintf("%s/%d/%s/%s", c.profile, c.partitions, c.load, c.scenario)
}

func (c capacityCase) plan() Plan {
	p := DefaultPlan()
	p.Hardware, p.Partitions, p.Consumers = sim.Hardware{Profile: c.profile}, c.partitions, 0
	if c.profile == "slow-link" {
		p.Hardware = sim.Hardware{Profile: "fast", Network: 125e6}
	}
	limits, _ := p.Hardware.Resolve()
	// Each batch is written twice: to the WAL, and to its segment.
	p.Batch, p.Rate = min(limits.Bandwidth/4000, 60_000), min(limits.Bandwidth/6, limits.Network/6)
	if c.load == "operations" {
		p.Batch, p.Rate = 1000, 1000*limits.IOPS/3
	}
	p.Record, p.Stored = p.Batch, min(2*limits.Bandwidth, 400e6)
	p.Calm, p.Outage, p.Timeout = 2*time.Second, 2*time.Second, time.Minute
	switch c.scenario {
	case Calm, RollingRestart, Outage:
		p.Stored = 0
	case ReplaceDisk:
		p.Stored = min(3*limits.Bandwidth, 2*limits.Network, 1000e6)
	}
	if c.scenario == RollingRestart && p.Rate > 100e6 { // or its records would not fit into memory
		p.Retention = 1000e6
	}
	return p
}

// rebuildWatch measures the copies to a broker from the first to the last tenth of the stored data. The fixed times of
// a rebuild do not count, since the data is a thousandth of a real broker's.
type rebuildWatch struct {
	began, ended time.Duration
	bytes        int64
}

func (w *rebuildWatch) poll(r *run) {
	copied := r.meter.volumes[len(r.brokers)-1].use[WorkCopies].Written
	switch {
	case copied >= r.plan.Stored*9/10:
		w.ended, w.bytes = r.world.Now(), copied-w.bytes
		return
	case copied < r.plan.Stored/10:
		w.began, w.bytes = r.world.Now(), copied
	}
	r.world.After(time.Millisecond, func() { w.poll(r) })
}

// driveBriefly is run.drive without its idle waits under load, which would take gigabytes on fast hardware.
func (r *run) driveBriefly(rebuild *rebuildWatch) error {
	if err := r.prepare(); err != nil {
		return err
	}
	last := r.brokers[len(r.brokers)-1]
	if r.scenario == ReplaceDisk {
		r.loseDisk(last)
	}
	producers := r.startLoad()
	r.wait(500 * time.Millisecond)
	r.meter.start(r.world.Now())
	r.deadline = r.world.Now() + r.plan.Timeout
	if r.scenario == ReplaceDisk {
		rebuild.poll(r)
		r.restart(last)
	} else if err := r.maintain(); err != nil {
		return err
	}
	r.awaitSettled()
	r.meter.end = r.world.Now()
	producers.Wait()
	return r.readAll(r.topics[0])
}

func (c capacityCase) run(t *testing.T) {
	var o Options
	if os.Getenv("MILLRACE_TEST_LOG") != "" {
		o.Log = os.Stdout
	}
	r, rebuild := newRun(c.plan(), c.scenario, o), rebuildWatch{}
	r.configure = func(n *node.Config) {
		n.Properties = map[string]string{"leader.imbalance.check.interval.seconds": "1"}
	}
	err := r.execute(func() error { return r.driveBriefly(&rebuild) })
	report := r.meter.report(r.world.Now())
	t.Logf("%v: p99 %v, maximum %v, redundancy after %v", c, report.Latency.P99, report.Latency.Max, report.Redundancy)
	logTimeline(t, report)
	if err != nil {
		t.Fatal(err)
	}
	if report.Latency.P99 > maxP99 || report.Latency.Batches == 0 {
		t.Errorf("got a p99 of %v in %d batches, want at most %v", report.Latency.P99, report.Latency.Batches, maxP99)
	}
	if c.scenario != ReplaceDisk {
		return
	}
	// The share can exceed 1: there are two sources, and the target has no producers at first.
	limits, _ := r.plan.Hardware.Resolve()
	rate := float64(rebuild.bytes) / (rebuild.ended - rebuild.began).Seconds()
	spare := float64(min(limits.Bandwidth*2/3, limits.Network-r.plan.Rate))
	share, overall := rate/spare, float64(r.topics[0].records()*r.plan.Record)/report.Redundancy.Seconds()/spare
	t.Logf("%v: copied %.0f MB/s, %.2f of the spare bandwidth; %.2f with the fixed times", c, rate/1e6, share, overall)
	if share < minRebuildShare {
		t.Errorf("got a rebuild at %.2f of the spare bandwidth, want at least %v", share, minRebuildShare)
	}
}

func logTimeline(t *testing.T, report Report) {
	var p99 []int64
	for _, s := range report.Seconds {
		p99 = append(p99, s.Latency.P99.Milliseconds())
	}
	t.Logf("p99 of each second, ms: %v", p99)
	for _, v := range report.Volumes {
		for _, work := range KindsOfWork() {
			var percent []int64
			for _, busy := range v.Use[work].BySecond {
				percent = append(percent, busy.Milliseconds()/10)
			}
			if len(percent) > 0 && slices.Max(percent) >= 5 {
				t.Logf("volume %d, %s, %%: %v", v.Broker, work, percent)
			}
		}
	}
}

// TestMaintenanceSparesClients runs a sample. With MILLRACE_TEST_CAPACITY=1 it runs all cases, which takes an hour and
// up to 20 GB of memory; select some with -run.
func TestMaintenanceSparesClients(t *testing.T) {
	if testing.Short() {
		t.Skip("each case takes seconds")
	}
	cases := []capacityCase{{"slow-link", 24, "bytes", ReplaceDisk}, {"baseline", 24, "bytes", Outage}}
	if os.Getenv("MILLRACE_TEST_CAPACITY") != "" {
		cases = cases[:1]
		for _, profile := range []string{"baseline", "fast", "nvme"} {
			for _, scenario := range slices.DeleteFunc(Scenarios(), func(s string) bool { return s == Greedy }) {
				for _, load := range []string{"bytes", "operations"} {
					cases = append(cases, capacityCase{profile, 24, load, scenario})
					cases = append(cases, capacityCase{profile, 500, load, scenario})
				}
			}
		}
	}
	for _, c := range cases {
		t.Run(c.String(), c.run)
	}
}
