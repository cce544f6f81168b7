package rehearsal

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition"
	"millrace/sim"
	"millrace/sim/client"
)

// maxSealed is the bound that the manual states.
const maxSealed = 500 * time.Millisecond

// moveAll is a scenario of these tests: every partition changes one replica, and its leader.
const moveAll = "move"

// sealCase is a reassignment beside producers that need a third of the volumes' bytes or operations.
type sealCase struct {
	profile, scenario string
	partitions        int
	record            int64
	// with is a workload of seal_workloads_test.go, or "".
	with string
	// copySeconds is the length of the copy, which a throttle sets; 0 means none.
	copySeconds float64
}

func (c sealCase) String() string {
	return fmt.Sprintf("%s/%s/%d/%dB/%s/%gs",
		c.profile, c.scenario, c.partitions, c.record, cmp.Or(c.with, "plain"), c.copySeconds)
}

func (c sealCase) plan() Plan {
	p := DefaultPlan()
	p.Hardware, p.Consumers, p.Timeout = sim.Hardware{Profile: c.profile}, 0, 3*time.Minute
	if c.profile == "small" { // a scale model, which takes a fifth of the CPU time
		p.Hardware = sim.Hardware{Bandwidth: 25 << 20, IOPS: 1000}
	}
	limits, _ := p.Hardware.Resolve()
	p.Partitions, p.Record, p.Batch, p.Stored = c.partitions, c.record, c.record, 20e6
	p.Rate = min(limits.Bandwidth, limits.IOPS*c.record) / 3
	if c.copySeconds > 0 {
		p.Throttle = int64(float64(p.Stored) / c.copySeconds)
	}
	if c.scenario == moveAll {
		p.Brokers++
	}
	return p
}

// sealWatch measures from outside for how long partitions are sealed, and whether their producers are slowed.
type sealWatch struct {
	*run
	moves  []*watchedMove
	seen   map[catalog.Numbered]bool
	pauses []time.Duration
	slowed bool
}

type watchedMove struct {
	*catalog.Move
	sealed time.Duration
}

func (w *sealWatch) poll() {
	for _, m := range node.Newest(w.brokers[0].running).Moves.All {
		if n := (catalog.Numbered{ID: m.ID, Number: m.Number}); !w.seen[n] {
			w.seen[n], w.moves = true, append(w.moves, &watchedMove{Move: m})
		}
	}
	w.moves = slices.DeleteFunc(w.moves, w.opened)
	w.world.After(2*time.Millisecond, w.poll)
}

func (w *sealWatch) opened(m *watchedMove) bool {
	id, now := partition.ID{Topic: m.ID.Topic, Index: m.ID.Index}, w.world.Now()
	for _, b := range w.brokers {
		if b.running == nil {
			continue
		}
		if place, leads := node.Stage(b.running, m.To, id); leads && place != nil && place.Lives() {
			w.pauses = append(w.pauses, now-cmp.Or(m.sealed, now))
			return true
		}
		if place, _ := node.Stage(b.running, m.From, id); place != nil && !place.Comes() {
			w.slowed = w.slowed || place.Traffic.Limit.Rate(stoppedClock{}) > 0
			if !place.Lives() {
				m.sealed = cmp.Or(m.sealed, now)
			}
		}
	}
	return false
}

// drive is run.drive without its waits under load, which would take gigabytes on fast hardware.
func (w *sealWatch) drive(c sealCase) error {
	if err := w.prepare(); err != nil {
		return err
	}
	finish, err := w.startWorkload(c.with)
	if err != nil {
		return err
	}
	last := w.brokers[len(w.brokers)-1]
	if c.scenario == ReplaceDisk {
		w.loseDisk(last)
	}
	w.deadline = w.world.Now() + w.plan.Timeout
	w.meter.start(w.world.Now())
	w.poll()
	if err := w.begin(c.scenario, last); err != nil {
		return err
	}
	moving := func() bool { return node.Newest(w.brokers[0].running).Moves.Len() > 0 }
	for !moving() {
		w.host.Clock.Sleep(time.Millisecond)
	}
	producers := w.startLoad()
	w.await("the reassignments", func() bool {
		drained := c.scenario != Drain || catalog.Holds(node.Newest(last.running), last.id) == 0
		return drained && !moving() && w.health.underReplicated == 0
	})
	w.meter.end = w.world.Now()
	producers.Wait()
	return cmp.Or(finish(), w.readAll(w.topics[0]))
}

func (w *sealWatch) begin(scenario string, last *broker) error {
	switch scenario {
	case ReplaceDisk:
		w.start(last)
		return nil
	case Drain:
		return client.AlterBroker(w.admin, w.admin.Any(), last.id, catalog.DrainConfig, "true")
	}
	w.host.Tasks.Go("operator", func() {
		c := w.newClient("operator")
		for _, t := range node.Newest(last.running).Topics.All {
			for i, p := range t.Partitions {
				to := []int32{1 + 2 + 3 + 4 - p.Replicas[0] - p.Replicas[1] - p.Replicas[2], p.Replicas[0], p.Replicas[1]}
				if err := client.Reassign(c, c.Any(), t.Name, int32(i), to); err != nil {
					w.world.Fail(err)
				}
			}
		}
	})
	return nil
}

// runSealCase runs a case, and checks its records and its pauses.
func runSealCase(t *testing.T, c sealCase, p Plan) *sealWatch {
	t.Helper()
	var o Options
	if os.Getenv("MILLRACE_TEST_LOG") != "" {
		o.Log = os.Stdout
	}
	w := &sealWatch{run: newRun(p, c.scenario, o), seen: map[catalog.Numbered]bool{}}
	workload := configureWorkload(c.with)
	w.configure = func(n *node.Config) {
		if c.profile == "small" {
			n.LargestChunkBytes = 256 << 10
			w.brokers[n.NodeID-1].machine.SetLimits(map[string]int{"TailBytes": 256 << 10, "RepairBytes": 256 << 10})
		}
		n.Properties = map[string]string{adminapi.BalanceConfig: fmt.Sprint(c.scenario != moveAll)}
		if p.Throttle > 0 {
			n.Properties[config.FollowerRate] = fmt.Sprint(p.Throttle)
		}
		workload(n)
	}
	if err := w.execute(func() error { return w.drive(c) }); err != nil {
		t.Fatal(err)
	}
	if len(w.pauses) < max(1, c.partitions/2) {
		t.Fatalf("got %d reassignments, want most of %d partitions", len(w.pauses), c.partitions)
	}
	slices.Sort(w.pauses)
	longest := slices.Max(w.pauses)
	t.Logf("%d seals in %v: median %v, longest %v; producers slowed: %v; %d MB", len(w.pauses),
		(w.meter.end - w.meter.begin).Round(time.Millisecond), w.pauses[len(w.pauses)/2], longest, w.slowed,
		w.topics[0].records()*p.Record/1e6)
	if longest > maxSealed {
		t.Errorf("got a partition that was sealed for %v, want at most %v", longest, maxSealed)
	}
	return w
}

// TestSealsAreShort runs a sample. With MILLRACE_TEST_SEALS=1 it runs all hardware profiles, which takes minutes
// and over 10 GB of memory.
func TestSealsAreShort(t *testing.T) {
	if testing.Short() {
		t.Skip("each case takes seconds")
	}
	cases := []sealCase{
		{"baseline", ReplaceDisk, 24, 1e6, withCompaction, 0}, // the scale model cannot shrink the reads of compaction
		{"small", moveAll, 4, 100, withTransactions, 0},
		{"small", Drain, 4, 100, withQueues, 0},
		{"small", moveAll, 4, 100, withTiering, 0},
	}
	if os.Getenv("MILLRACE_TEST_SEALS") != "" {
		cases = slices.Concat(casesOf("baseline", 1), casesOf("fast", 0.2), casesOf("nvme", 0.1))
	}
	for _, c := range cases {
		t.Run(c.String(), func(t *testing.T) { runSealCase(t, c, c.plan()) })
	}
}

// casesOf covers each scenario, size and workload on a profile, though not each combination.
func casesOf(profile string, copySeconds float64) []sealCase {
	return []sealCase{
		{profile, moveAll, 1, 1e6, "", copySeconds},
		{profile, moveAll, 1, 1e6, "", 10 * copySeconds},
		{profile, ReplaceDisk, 1, 100, "", 10 * copySeconds},
		{profile, ReplaceDisk, 24, 1e6, withCompaction, 0},
		{profile, Drain, 24, 1e6, "", 0},
		{profile, ReplaceDisk, 500, 1e6, "", 0},
		{profile, moveAll, 500, 100, "", 0},
		{profile, Drain, 500, 100, "", 0},
		{profile, ReplaceDisk, 24, 100, withTransactions, copySeconds},
		{profile, Drain, 24, 100, withQueues, copySeconds},
		{profile, moveAll, 24, 100, withTiering, copySeconds},
	}
}

// TestKeptReplicasLinkNewRecords compares what the brokers that keep their replica write with what is produced.
func TestKeptReplicasLinkNewRecords(t *testing.T) {
	c := sealCase{"baseline", ReplaceDisk, 1, 250e3, "", 6}
	p := c.plan()
	p.Rate = 6e6
	w := runSealCase(t, c, p)
	produced := w.topics[0].records()*p.Record - p.Stored
	for i, v := range w.meter.volumes[:2] {
		written := v.use[WorkWAL].Written + v.use[WorkSegments].Written + v.use[WorkCopies].Written
		if want := produced * 13 / 10; written > want {
			t.Errorf("broker %d: got %d bytes written for %d produced, want at most %d", i+1, written, produced, want)
		}
	}
	if w.slowed {
		t.Error("got slowed producers, want none for a copy that gains")
	}
}

// TestReplacementEndsBesideGreedyProducer gives the replaced broker a volume that is slower than the producer.
func TestReplacementEndsBesideGreedyProducer(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	c := sealCase{"small", ReplaceDisk, 1, 200e3, withGreed, 0}
	p := c.plan()
	p.Rate, p.Stored = 1e6, 5e6
	if w := runSealCase(t, c, p); !w.slowed {
		t.Error("got no limit for the greedy producer, want one")
	}
}
