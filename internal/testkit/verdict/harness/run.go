package harness

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace"
	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/testcluster"
	"millrace/internal/testkit/verdict"
	"millrace/node/host"
)

// Options describe a run.
type Options struct {
	// Command is the program and its arguments, in which {brokers}, {registry}, {dir} and {instance} are replaced.
	Command []string
	// Function, if not nil, is the program instead. Its Setup and Check replace the shell commands.
	Function *Function
	Expect   verdict.Expectation
	Seed     uint64
	Nodes    int
	// Rounds is how often each class of fault is injected. With 0 none is.
	Rounds int
	// Faults, if not empty, limits the plan to these kinds or names.
	Faults []string
	// Repeat, if not 0, makes the run a replay: it repeats each of Faults until that was reached so often, and requires no others.
	Repeat int
	// Quick leaves out the faults that no guarantee requires.
	Quick bool
	// Outage is how long the longest faults last.
	Outage time.Duration
	// Instances is how many instances of the program run. 0 means one.
	Instances int
	// Setup is a shell command that runs before the program.
	Setup string
	// Keys, if not 0, is the number of different keys in generated input.
	Keys int
	// Restart adds kills of the program to the plan, and restarts it if it exits after any fault.
	Restart bool
	// Feed makes the harness write Expect.From: the records of Input, or generated ones if that is nil.
	Feed  bool
	Input []*kgo.Record
	// Generate, if not nil, returns the nth generated record, counted from 1.
	Generate func(n int) *kgo.Record
	// Topics are created besides those of Expect, all with Partitions partitions.
	Topics     []string
	Partitions int32
	// Properties override broker configs.
	Properties map[string]string
	// Patience is how long the program may make no progress, in addition to its own session and transaction timeouts.
	Patience time.Duration
	// Output gets the program's standard output and error.
	Output io.Writer
	// Say reports what happens.
	Say func(at verdict.Time, text string)
}

// run is the state of one Run.
type run struct {
	Options
	cluster  *testcluster.Cluster
	injector *faultrule.Injector
	seen     *recorder
	own      ownConns
	feeder   *feeder // nil without Feed
	supervisor
	program program
	// reference counts the runs without faults from 1, and is 0 in the run that is judged.
	reference int
	// abortedInput makes the input begin with an aborted transaction.
	abortedInput bool
	stopReaper   context.CancelFunc
	reaper       sync.WaitGroup
	admin        *kgo.Client
	// knownInterval is, in a run without faults, the commit interval that the judged run has measured.
	knownInterval time.Duration
	// committers is the largest number of consumer groups in which one start of the program has committed regularly.
	committers int
	// haltedSince, if not 0, is when the wait began in which the program did only a part of its work.
	haltedSince verdict.Time
	// overdue are the partitions that may be delayed on purpose: they waited longer than usual, also after a restart.
	overdue []verdict.StalledPartition
	// evidence has an entry for each step that was tried. prepared is set before the first that may end the program.
	evidence  map[string]evidence
	prepared  bool
	output    tail
	history   verdict.History
	phases    []verdict.Phase
	accounted verdict.Time // the end of the last phase
}

// Run tests a program. An error means that the run itself failed; what the program did wrong is in the report.
func Run(ctx context.Context, o Options) (*verdict.Report, error) {
	r := newRun(o)
	if err := r.execute(ctx); err != nil {
		return nil, err
	}
	if err := r.addReferences(ctx); err != nil {
		return nil, err
	}
	report := verdict.Analyze(&r.history)
	report.Seed, report.Command, report.Phases, report.Output = o.Seed, o.Command, r.phases, r.output.String()
	report.Took = r.accounted
	return report, nil
}

func newRun(o Options) *run {
	o.Instances = max(1, o.Instances)
	r := &run{Options: o, seen: newRecorder(o.Expect), own: ownConns{addrs: map[[2]string]bool{}}, evidence: map[string]evidence{},
		abortedInput: o.Expect.Guarantee == verdict.ExactlyOnce && o.Input == nil, instances: make([]instance, o.Instances),
		history: verdict.History{Expect: o.Expect, Calm: o.Rounds == 0, Nodes: o.Nodes, Instances: o.Instances, Repeat: o.Repeat,
			Outage: verdict.Time(o.Outage)}}
	r.injector = faultrule.NewInjector(o.Seed, r.seen.observe)
	r.program = r.newProgram()
	return r
}

// execute goes through the phases, and completes the history.
func (r *run) execute(ctx context.Context) error {
	defer r.close()
	for _, phase := range []func(context.Context) error{r.startCluster, r.startReaper, r.setUp, r.warmUp, r.disturb, r.conclude} {
		if err := phase(ctx); err != nil {
			return err
		}
		if r.startError != nil {
			return fmt.Errorf("starting the program: %w", r.startError)
		}
	}
	return ctx.Err()
}

func (r *run) close() {
	for _, p := range r.running() {
		p.kill()
	}
	if r.feeder != nil {
		r.feeder.close()
	}
	if r.admin != nil {
		r.stopReaper()
		r.reaper.Wait()
		r.admin.Close()
	}
	if r.cluster != nil {
		_ = r.cluster.Close() // its data is discarded
	}
	r.program.close()
}

func (r *run) startCluster(ctx context.Context) error {
	// These shorten waits that no client setting can, and allow short session timeouts.
	properties := map[string]string{
		"group.min.session.timeout.ms":             "1000",
		"group.streams.initial.rebalance.delay.ms": "0",
		"group.share.min.record.lock.duration.ms":  "1000",
		"group.share.record.lock.duration.ms":      "10000",
		"group.share.delivery.count.limit":         "10",
	}
	// Without any delay, kafka-python can become the leader before it has its topic's metadata, and then hang when it rejoins.
	properties["group.initial.rebalance.delay.ms"] = "300"
	for _, group := range []string{"group.consumer.", "group.share.", "group.streams."} {
		properties[group+"min.session.timeout.ms"], properties[group+"session.timeout.ms"] = "1000", "6000"
		properties[group+"min.heartbeat.interval.ms"], properties[group+"heartbeat.interval.ms"] = "500", "500"
		properties[group+"assignment.interval.ms"] = "0"
	}
	maps.Copy(properties, r.Properties)
	r.Properties = properties
	cluster, err := testcluster.Start(ctx, testcluster.Options{Nodes: r.Nodes, Properties: r.Properties, Log: slog.New(slog.DiscardHandler),
		Registry: "127.0.0.1:0",
		WrapConn: func(broker int32, c host.Conn) host.Conn {
			if r.own.claim(c.RemoteAddr(), c.LocalAddr()) {
				return c
			}
			return r.injector.Wrap(broker, c)
		}})
	if err != nil {
		return fmt.Errorf("starting the cluster: %w", err)
	}
	r.cluster = cluster
	topics := slices.Concat([]string{r.Expect.From}, r.Expect.Outputs(), r.Topics)
	for i, name := range topics {
		if name == "" || slices.Contains(topics[:i], name) {
			continue
		}
		if err := cluster.CreateTopic(millrace.Topic{Name: name, Partitions: r.Partitions}); err != nil {
			return fmt.Errorf("creating topic %q: %w", name, err)
		}
	}
	return nil
}

// over reports whether the run cannot go on.
func (r *run) over(ctx context.Context) bool {
	return ctx.Err() != nil || r.ended || r.seen.status().overflow
}

const pollInterval = 10 * time.Millisecond

// await supervises the program, and reports whether a condition became true before the timeout, and before the run was over. Time
// in which the harness got no processor does not count, because the brokers and the program probably got none either.
func (r *run) await(ctx context.Context, timeout time.Duration, condition func() bool) bool {
	for !condition() {
		r.supervise()
		if r.over(ctx) || timeout <= 0 {
			return condition()
		}
		began := time.Now()
		time.Sleep(min(timeout, pollInterval))
		timeout -= min(time.Since(began), 5*pollInterval)
	}
	return true
}

// pause waits, unless the run is over.
func (r *run) pause(ctx context.Context, d time.Duration) {
	r.await(ctx, d, func() bool { return false })
}

// account adds the time since its last call to a phase.
func (r *run) account(phase string) {
	i := slices.IndexFunc(r.phases, func(p verdict.Phase) bool { return p.Name == phase })
	if i < 0 {
		i, r.phases = len(r.phases), append(r.phases, verdict.Phase{Name: phase})
	}
	now := r.seen.now()
	r.phases[i].Took += now - r.accounted
	r.accounted = now
}
