package trial

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/internal/checks"
	"millrace/sim/story"
)

// A run that stays below any of these minimums fails with ErrEmpty. Plan.minRolls waives the rolls for large segments.
const (
	minAcked       = 200
	minCrashes     = 2
	minRolls       = 1
	minCheckpoints = 1
)

// ErrEmpty is the failure of a run that exercised too little to be meaningful.
var ErrEmpty = errors.New("the run exercised too little")

// Options control the input and the diagnostic output of Run.
type Options struct {
	// Trace, if not nil, receives a line for each event from number TraceFrom on. Log receives the brokers' logs
	// and, after a failure, the complete report and the list of tasks.
	Trace     io.Writer
	TraceFrom uint64
	Log       io.Writer
	// History, if not nil, gets the operations that were checked for linearizability, as JSON lines.
	History io.Writer
	// Patience, if not nil, is polled during the run, and its error ends it. It allows a limit in real time.
	Patience func() error
	// Plan replaces the plan that is drawn from the seed.
	Plan *Plan
	// Recorder, if not nil, records the run for a failure report.
	Recorder *Recorder

	onInspection func(t *trial, x *inspection) // test hook, called after each inspection of the disks
}

// Result is the outcome of a run.
type Result struct {
	Seed uint64
	Plan *Plan
	Err  error
	// Report describes the failure. It is nil if the run passed, or failed with ErrEmpty.
	Report *story.Report
	// Check is the check that Err violates. It is nil if the run passed, or failed with ErrEmpty.
	Check  *checks.Check
	Hash   uint64
	Events uint64
	Steps  uint64
	Trail  []uint64
	// Virtual is the simulated duration without skipped days, and Real the wall-clock time that it took.
	Virtual, Real time.Duration
	Fired         map[string]int
	// Reached counts how often each log message and each coverage point of a workload occurred.
	Reached map[string]int
	// Exemptions counts, by name, the exemptions that the run's checks considered or that restricted its plan.
	Exemptions map[string]ExemptionCount

	Acked, Read, Crashes, Rolls, Checkpoints, Operations int
	// Answered counts the operations of the history that took effect and were acknowledged.
	Answered int
	// Costs has an entry for each cluster scenario that ran.
	Costs []Cost
}

// trial is the state of a run that all workloads share.
type trial struct {
	plan       *Plan
	world      *sim.World
	brokers    []*broker
	workloads  []workload
	oracle     *oracle
	durability *durabilityChecker
	exemptions map[string]ExemptionCount
	meter      costMeter
	spending   spending // nil unless a resting cluster is being measured
	// onSend, if not nil, sees all that nodes send.
	onSend func([]host.Part)
	// brokerBytes counts what the brokers have sent, in a plan with routes.
	brokerBytes int64
	coders      *batch.Coders
	host        host.Host // host of the node that runs all clients and the driver
	clients     *sim.Node

	topics        []*topicState
	names         topicNames
	producerCount uint64 // producers created so far; the source of recordID.producer
	idlePeriods   idlePeriods

	changed      host.Waiter // wakes the driver to recheck the condition that it waits for
	stop         bool        // tells the load's tasks to finish
	loadTasks    int         // running tasks that were started by spawn
	activeFaults int         // faults that are scheduled or in effect
	crashes      int         // broker crashes so far
	majorityLost bool        // unrecoverable data loss has been injected
	healed       bool        // no fault will follow, and the cluster has recovered
	// finalMetadata is the cluster metadata at the time when the run began to wait for replicas to catch up before the
	// final shutdown.
	finalMetadata *catalog.Image

	// diskLimited is set once a fault has made a disk nearly full.
	diskLimited bool
	// corruptFiles lists the values of FaultPlan.Files whose faults have begun.
	corruptFiles []string

	diagnostics diagnostics
}

// coders holds the compression codecs. Runs share them because creating them costs more than a run. Their output does
// not depend on earlier use.
var coders = batch.NewCoders()

// Run executes o.Plan, or the seed's generated plan if that is nil. Apart from Result.Real, the result depends only on
// the plan and the binary.
func Run(seed uint64, o Options) Result {
	began := realTime()
	plan := o.Plan
	if plan == nil {
		plan = Draw(seed)
	}
	seed = plan.Seed
	t := newTrial(plan, o)
	w := t.world
	t.setFaults(true)
	if plan.Reseed != nil {
		w.Reseed(plan.Reseed.At, plan.Reseed.Number)
	}
	t.startRecording(o)
	for range founders(plan.Nodes) {
		t.addBroker()
	}
	t.clients = w.AddNode("c")
	t.clients.Boot(func(h host.Host) {
		t.host, t.changed = h, h.Tasks.NewWaiter()
		t.drive()
		t.finish()
	})
	err := w.Run()
	r := Result{
		Seed:    seed,
		Plan:    plan,
		Err:     err,
		Hash:    w.Hash(),
		Events:  w.Events(),
		Steps:   w.Steps(),
		Trail:   w.Trail(),
		Virtual: w.Now() - w.Skipped(),
		Fired:   w.Fired(),
		Reached: t.reached(),
		Acked:   t.oracle.acked,
		Costs:   t.meter.finished,
		Read:    t.oracle.reads,
	}
	r.Crashes, r.Answered = t.crashes, t.oracle.answered()
	r.Rolls, r.Checkpoints = t.rolls(), t.checkpoints()
	o.Recorder.end(t)
	// After a majority loss there is no final read to decide which unacknowledged writes survived.
	if r.Err == nil && !t.exempt(checks.ExemptHistoryAfterLoss, plan.Beyond != nil) {
		r.Operations, r.Err = t.oracle.checkHistory(o.History)
	}
	if r.Err != nil {
		r.Report = t.report(r.Err, o.Log)
		r.Err = &reportedError{r.Err, r.Report}
	}
	w.Close()
	if r.Err == nil {
		r.Err = r.checkCoverage()
	}
	r.Check = checkOf(r.Err)
	r.Exemptions = t.exemptions
	r.Real = realTime().Sub(began)
	return r
}

// newTrial creates the world, the checkers and the workloads of a run. The world has no nodes yet.
func newTrial(plan *Plan, o Options) *trial {
	var t *trial
	sends := func(from *sim.Node, to string, parts []host.Part) {
		t.durability.onSend(to, parts)
		t.oracle.shards.poll()
		t.meter.onSend(from, to, parts)
		t.spending.onSend(from, parts)
		t.countBrokerBytes(from, parts)
		if t.onSend != nil {
			t.onSend(parts)
		}
	}
	accesses := func(n *sim.Node, operation string, bytes int64) {
		t.spending.onDisk(n, t.world.Task(), operation, bytes)
	}
	shared := func(n *sim.Node, path string) {
		t.violate(checks.M4, "%s modified %s, which is shared with another shard", n.Name(), path)
	}
	altered := func(n *sim.Node, path string) {
		t.violate(checks.D4Sent, "%s modified sent bytes of %s that are still in a socket", n.Name(), path)
	}
	w := sim.New(plan.Seed, sim.Options{
		Sends:          sends,
		Accesses:       accesses,
		VolumeRequests: func(*sim.Node, sim.VolumeRequest) { t.noteVolumeRequest() },
		Shared:         shared,
		Altered:        altered,
		Keep:           plan.World.Keep,
		Priorities:     plan.World.Priorities,
		Changes:        plan.World.Changes,
		Over:           plan.World.Over,
		Spurious:       plan.World.Spurious,
		YieldTime:      yieldTime(plan.Nodes),
		Limit:          max(20*time.Minute, time.Duration(plan.Nodes)*scenarioTimeout),
		Steps:          plan.maxYields(),
		Patience:       timeLimit(o.Patience),
		Trace:          o.Trace,
		TraceFrom:      o.TraceFrom,
		Log:            o.Log,
		Watch:          o.Recorder.watch(),
		SkipInvariants: !checksInvariants(plan.Seed) || plan.hasLargeBallast(),
	})
	t = &trial{plan: plan, world: w, coders: coders, names: newTopicNames(), exemptions: plan.exemptionCounts()}
	t.oracle, t.durability = newOracle(t), newDurabilityChecker(t, o.onInspection)
	t.meter.t = t
	t.diagnostics.responses = make(map[string][]response)
	t.workloads = newWorkloads(t)
	return t
}

// maxYields returns the limit of a run's yields. Failovers, restores and recoveries add nodes, and take several times
// as long as the load. The brokers that join count towards the size of the cluster.
func (p *Plan) maxYields() uint64 {
	nodes := p.Nodes
	for _, change := range p.Builds {
		if change.Kind == changeJoin {
			nodes++
		}
	}
	factor := uint64(LimitFactor(nodes))
	ownCluster := p.procedure(procedureMistakes) != nil || p.procedure(procedureOutages) != nil ||
		p.procedure(procedureBadDisks) != nil || p.Age != nil
	if p.Mirror != nil || p.Tiering != nil || p.Tables != nil || ownCluster {
		return cmp.Or(p.World.Steps, 150e6*factor)
	}
	return cmp.Or(p.World.Steps, 30e6*factor)
}

// checkCoverage returns an error that wraps ErrEmpty if the run had too few records, crashes, segment rolls or
// checkpoints.
func (r *Result) checkCoverage() error {
	var short []string
	for _, m := range []struct {
		what       string
		have, want int
	}{{"acknowledged records", r.Acked, minAcked}, {"crashes", r.Crashes, minCrashes},
		{"segment rolls", r.Rolls, r.Plan.minRolls()}, {"checkpoints", r.Checkpoints, minCheckpoints}} {
		if m.have < m.want {
			short = append(short, fmt.Sprintf("%d %s, want at least %d", m.have, m.what, m.want))
		}
	}
	if short != nil {
		return fmt.Errorf("%w: %s", ErrEmpty, strings.Join(short, ", "))
	}
	return nil
}

// rolls counts the segment files with a base offset above 0 that all brokers have created.
func (t *trial) rolls() int {
	n := 0
	for _, b := range t.brokers {
		for _, name := range b.node.Created() {
			if isSegment(name) && !strings.HasSuffix(name, "/00000000000000000000.log") {
				n++
			}
		}
	}
	return n
}

// checkpoints counts the file system syncs of all brokers. A broker makes one before each checkpoint.
func (t *trial) checkpoints() int {
	n := 0
	for _, b := range t.brokers {
		n += b.node.Syncs()
	}
	return n
}

// setFaults enables or disables the background network and disk faults of Plan.World.
func (t *trial) setFaults(on bool) {
	p := t.plan.World
	if !on {
		p = WorldPlan{}
	}
	t.world.SetNet(p.Net)
	t.world.SetSlowDisks(p.SlowDisks)
	t.world.SetDiskSpeed(max(1, p.DiskTimes))
	t.world.SetFailingSyncs(p.FailSyncs)
}
