package rehearsal

import (
	"fmt"
	"io"
	"math"
	"time"

	"millrace/internal/base/tasks"
	"millrace/node"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
)

// warmUp is how long the load runs before it is measured.
const warmUp = 3 * time.Second

// Options control a run without changing its trace.
type Options struct {
	// Log, if not nil, receives the brokers' logs.
	Log io.Writer
	// Interrupt, if not nil, is polled during the run, and its error ends it.
	Interrupt func() error
}

// run is the state of one scenario.
type run struct {
	plan     Plan
	scenario string
	world    *sim.World
	machines []*sim.Node
	brokers  []*broker
	// host belongs to the machine of all clients, which has no limits. admin is the client of its first task.
	host  host.Host
	admin *client.Client
	// topics begins with that of the steady load.
	topics []*topic
	health health
	meter  meter
	// configure, if not nil, changes the config of each broker.
	configure func(*node.Config)
	// waitingFor explains a timeout, which occurs at deadline.
	waitingFor string
	deadline   time.Duration
}

// Run executes one scenario. The report depends only on the plan and the binary. After an error it has the figures of
// the records that were acknowledged until then.
func Run(p Plan, scenario string, o Options) (Report, error) {
	if err := p.Check(scenario); err != nil {
		return Report{Scenario: scenario}, err
	}
	r := newRun(p, scenario, o)
	err := r.execute(r.drive)
	report := r.meter.report(r.world.Now())
	report.Scenario = scenario
	report.Hash = fmt.Sprintf("%016x", r.world.Hash())
	if err != nil {
		return report, err
	}
	report.Warnings = report.warnings()
	if err := report.checkKeptUp(p); err != nil {
		return report, err
	}
	if warning := report.backlogWarning(); warning != "" {
		report.Warnings = append(report.Warnings, warning)
	}
	return report, nil
}

// setupTimeout limits the preparation of a scenario, and its final read.
func (p Plan) setupTimeout() time.Duration { return max(p.Timeout, time.Minute) }

func newRun(p Plan, scenario string, o Options) *run {
	r := &run{plan: p, scenario: scenario, meter: meter{begin: never, end: never}, deadline: p.setupTimeout()}
	r.world = sim.New(p.Seed, sim.Options{
		// A yield delays all machines, so it must cost almost nothing, or they would share one CPU.
		YieldTime: time.Nanosecond,
		Keep:      0.99, Steps: math.MaxUint64, Limit: never,
		SkipInvariants: true, KeepWrites: true,
		VolumeRequests: r.meter.volumeRequest, Log: o.Log,
	})
	r.world.SetSlowDisks(0)
	r.world.SetNet(sim.NetProfile{Window: 4 << 20})
	r.supervise(o.Interrupt)
	return r
}

// execute runs the world until its first task returns or a check fails.
func (r *run) execute(first func() error) error {
	defer r.world.Close()
	r.addMachine("clients").Boot(func(h host.Host) {
		r.host = h
		r.admin = r.newClient("admin")
		if err := first(); err != nil {
			r.world.Fail(err)
		}
		r.world.Stop()
	})
	return r.world.Run()
}

// supervise ends the run at its deadline or when the caller interrupts it. It polls often, because fast hardware fills
// a gigabyte of memory in a fraction of a second.
func (r *run) supervise(interrupt func() error) {
	if r.world.Now() > r.deadline {
		r.world.Fail(fmt.Errorf("timed out while waiting for %s", r.waitingFor))
	}
	if interrupt != nil {
		if err := interrupt(); err != nil {
			r.world.Fail(fmt.Errorf("while waiting for %s: %w", r.waitingFor, err))
		}
	}
	r.world.After(10*time.Millisecond, func() { r.supervise(interrupt) })
}

// drive takes the steps that the package comment lists.
func (r *run) drive() error {
	if err := r.prepare(); err != nil {
		return err
	}
	producers := r.startLoad()
	r.wait(warmUp)

	r.meter.start(r.world.Now())
	r.deadline = r.world.Now() + r.plan.Timeout
	if err := r.maintain(); err != nil {
		return err
	}
	r.awaitSettled()
	r.meter.endWithSecond(r.world.Now())
	r.wait(r.meter.end - r.world.Now())
	r.waitingFor = "the producers, whose rate is too high for the cluster"
	producers.Wait()

	r.deadline = r.world.Now() + r.plan.setupTimeout()
	r.waitingFor = "the final read"
	for _, t := range r.topics {
		if err := r.readAll(t); err != nil {
			return err
		}
		r.meter.checked += t.records()
	}
	return nil
}

// prepare starts the cluster, and writes the data that exists before the scenario.
func (r *run) prepare() error {
	for range founders {
		r.addBroker()
	}
	r.awaitSettled() // a cluster that is still forming refuses joins
	for range r.plan.Brokers - founders {
		r.addBroker()
	}
	if r.scenario == Drain {
		r.addBroker()
	}
	r.awaitSettled()
	if err := r.createTopics(); err != nil {
		return err
	}
	r.awaitSettled()
	r.waitingFor = "the stored data to be written"
	if err := r.fill(r.topics[0]); err != nil {
		return err
	}
	if r.scenario == Compaction {
		if err := r.fill(r.topics[1]); err != nil {
			return err
		}
	}
	r.awaitSettled()
	return nil
}

// eachPartition calls do for the partitions of a topic. About as many are in progress as one request of a Kafka client
// carries at most.
func (r *run) eachPartition(t *topic, do func(partition int32) error) error {
	const concurrency = 32
	each := func(i int) error { return do(int32(i)) }
	return tasks.NewGroup(r.host).Each("bulk client", len(t.ends), concurrency, each)
}
