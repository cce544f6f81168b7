//go:build unix

package harness

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace"
	"millrace/internal/faultrule"
	"millrace/internal/testcluster"
	"millrace/internal/verdict"
	"millrace/node/host"
)

// Options describe a run.
type Options struct {
	// Command is the program and its arguments, in which {brokers} stands for the bootstrap servers.
	Command []string
	Expect  verdict.Expectation
	Seed    uint64
	Nodes   int
	// Rounds is how often each class of fault is injected. With 0 none is.
	Rounds int
	// Restart adds kills of the program to the plan.
	Restart bool
	// Feed makes the harness write Expect.From: the records of Input, or generated ones if that is nil.
	Feed  bool
	Input []*kgo.Record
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
	cluster   *testcluster.Cluster
	injector  *faultrule.Injector
	seen      *recorder
	own       ownConns
	feeder    *feeder // nil without Feed
	program   *process
	output    tail
	history   verdict.History
	phases    []verdict.Phase
	accounted verdict.Time // the end of the last phase
}

// Run tests a program. An error means that the run itself failed; what the program did wrong is in the report.
func Run(ctx context.Context, o Options) (*verdict.Report, error) {
	r := &run{Options: o, seen: newRecorder(o.Expect.To), own: ownConns{addrs: map[[2]string]bool{}},
		history: verdict.History{Expect: o.Expect, Calm: o.Rounds == 0}}
	r.injector = faultrule.NewInjector(o.Seed, r.seen.observe)
	defer r.close()
	if err := r.startCluster(ctx); err != nil {
		return nil, err
	}
	if err := r.startProgram(); err != nil {
		return nil, err
	}
	steps := plan(&o)
	if err := r.warmUp(ctx, len(steps)); err != nil {
		return nil, err
	}
	if err := r.disturb(ctx, steps); err != nil {
		return nil, err
	}
	if err := r.conclude(ctx); err != nil {
		return nil, err
	}
	report := verdict.Analyze(&r.history)
	report.Seed, report.Command, report.Phases, report.Output = o.Seed, o.Command, r.phases, r.output.String()
	return report, nil
}

func (r *run) close() {
	if r.program != nil {
		r.program.kill()
	}
	if r.feeder != nil {
		r.feeder.close()
	}
	if r.cluster != nil {
		_ = r.cluster.Close() // its data is discarded
	}
}

func (r *run) startCluster(ctx context.Context) error {
	// These shorten waits that no client setting can, and allow short session timeouts.
	properties := map[string]string{
		"group.min.session.timeout.ms":             "1000",
		"group.consumer.min.session.timeout.ms":    "1000",
		"group.consumer.session.timeout.ms":        "6000",
		"group.consumer.min.heartbeat.interval.ms": "500",
		"group.consumer.heartbeat.interval.ms":     "500",
	}
	maps.Copy(properties, r.Properties)
	r.Properties = properties
	cluster, err := testcluster.Start(ctx, testcluster.Options{Nodes: r.Nodes, Properties: r.Properties, Log: slog.New(slog.DiscardHandler),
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
	topics := append([]string{r.Expect.From, r.Expect.To}, r.Topics...)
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

func (r *run) startProgram() (err error) {
	brokers := strings.Join(r.cluster.Addrs(), ",")
	args := slices.Clone(r.Command)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "{brokers}", brokers)
	}
	r.history.Processes = append(r.history.Processes, verdict.Process{Start: r.seen.now()})
	env := []string{"MILLRACE_BROKERS=" + brokers, "KAFKA_BOOTSTRAP_SERVERS=" + brokers}
	if r.program, err = startProcess(args, env, io.MultiWriter(&r.output, r.Output)); err != nil {
		return fmt.Errorf("starting the program: %w", err)
	}
	return nil
}

// endProgram kills what is left of the program, and records how it ended.
func (r *run) endProgram(how verdict.Ending) {
	r.program.kill()
	p := &r.history.Processes[len(r.history.Processes)-1]
	sent := map[verdict.Ending][]syscall.Signal{verdict.Killed: {syscall.SIGKILL}, verdict.Stopped: {syscall.SIGTERM, syscall.SIGKILL}}
	p.End, p.Ending, p.Error = r.seen.now(), how, r.program.failure(sent[how]...)
	r.program = nil
}

// over reports whether the run cannot go on.
func (r *run) over(ctx context.Context) bool {
	return ctx.Err() != nil || r.program == nil || closed(r.program.exited) || r.seen.status().overflow
}

// await reports whether a condition became true before the timeout, and before the run was over.
func (r *run) await(ctx context.Context, timeout time.Duration, condition func() bool) bool {
	for began := time.Now(); !condition(); time.Sleep(10 * time.Millisecond) {
		if r.over(ctx) || time.Since(began) > timeout {
			return condition()
		}
	}
	return true
}

// pause waits, unless the run is over.
func (r *run) pause(ctx context.Context, d time.Duration) {
	r.await(ctx, d, func() bool { return false })
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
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
