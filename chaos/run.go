package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/system/ctxtime"
	lin "millrace/linearizability"
)

// Options of a run.
type Options struct {
	// Nodes are the brokers, number 1 first; none runs yet. Network is in front of them.
	Nodes   []Process
	Network *Network
	// Racks are the racks of the nodes, if each has its own: then every replica is read in the end.
	Racks []string
	// Data are the nodes' data directories, if they run Millrace. One of them is then corrupted.
	Data []string
	// Bootstrap are the addresses that clients are given.
	Bootstrap []string
	// Seed decides the faults; they go on for Duration.
	Seed     uint64
	Duration time.Duration
	// Rate is how many small records a second each of the producers sends; Bulk how many bytes a second another one.
	Rate float64
	Bulk int
	// Calm disables all faults.
	Calm bool
	// Lasting, one of LastingFaults, replaces the seeded faults by one that stays until the end.
	Lasting string
	// RoundTrip is added between all nodes, from their start until the faults end.
	RoundTrip time.Duration
	// Growth, if not nil, enables membership changes and reassignments.
	Growth *Growth
	// Hostile adds misbehaving clients.
	Hostile bool
	// Dir receives the history and the progress log.
	Dir string
	// Say receives progress messages.
	Say func(line string)
}

// Timeouts for recovery after the last fault.
const (
	flushTime = time.Minute
	wholeTime = 2 * time.Minute
	finalTime = 5 * time.Minute
)

// runner is a run at work.
type runner struct {
	Options
	*load
	group    *group
	topics   *topics
	injector *injector
	grower   *grower // nil when the cluster stays as it is
	mu       sync.Mutex
	diary    *os.File
}

// Run starts the nodes, runs the clients under faults, heals everything, checks the history, and kills the nodes. An error
// means that the run could not be carried out; violations are in the summary.
func Run(ctx context.Context, o Options) (*Summary, error) {
	diary, err := os.Create(filepath.Join(o.Dir, "diary.txt"))
	if err != nil {
		return nil, err
	}
	defer diary.Close()
	h := newHistory()
	r := &runner{Options: o, diary: diary, load: &load{history: h, gaps: newGaps(), bootstrap: o.Bootstrap, rate: o.Rate, bulk: o.Bulk}}
	r.group, r.topics = newGroup(r.load), newTopics(r.load, min(3, len(o.Nodes)))
	defer func() {
		for _, n := range r.all() {
			n.Kill() //nolint:errcheck // one that is gone is gone
		}
	}()
	r.Network.setRoundTrip(o.RoundTrip)
	if err := r.start(ctx); err != nil {
		return nil, err
	}
	c, err := kgo.NewClient(r.options(kgo.RetryTimeout(2*time.Second), kgo.RequestRetries(3))...)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	r.injector = newInjector(h, o, c, r.say)
	if o.Growth != nil {
		r.grower = newGrower(r)
	}
	if err := r.work(ctx); err != nil {
		return nil, err
	}
	return r.judge()
}

// all are the nodes with those that may join.
func (r *runner) all() []Process {
	list := slices.Clone(r.Nodes)
	if r.Growth != nil {
		for _, s := range r.Growth.Spares {
			list = append(list, s)
		}
	}
	return list
}

// say tells and writes down what happens.
func (r *runner) say(format string, args ...any) {
	line := fmt.Sprintf("%8.3f ", time.Since(r.began).Seconds()) + fmt.Sprintf(format, args...)
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintln(r.diary, line)
	if r.Say != nil {
		r.Say(line)
	}
}

// start starts all nodes and makes the topics.
func (r *runner) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTime)
	defer cancel()
	for i, n := range r.Nodes {
		if err := n.Start(ctx); err != nil {
			return fmt.Errorf("node %d: %w", i+1, err)
		}
	}
	for i, n := range r.Nodes {
		if err := n.WaitReady(ctx); err != nil {
			return fmt.Errorf("node %d: %w", i+1, err)
		}
	}
	c, err := kgo.NewClient(r.options()...)
	if err != nil {
		return err
	}
	defer c.Close()
	admin := kadm.NewClient(c)
	for {
		m, err := admin.BrokerMetadata(kadm.WithAuthorizedOps(ctx)) // asked anew
		if err == nil && len(m.Brokers) == len(r.Nodes) {
			break
		}
		ctxtime.Sleep(ctx, 50*time.Millisecond)
		if ctx.Err() != nil {
			return fmt.Errorf("the cluster did not form: %d of %d brokers (%v)", len(m.Brokers), len(r.Nodes), err)
		}
	}
	for topic, partitions := range map[string]int32{logTopic: logPartitions, bulkTopic: bulkPartitions} {
		if _, err := admin.CreateTopic(ctx, partitions, r.topics.replicas, nil, topic); err != nil {
			return fmt.Errorf("creating %s: %w", topic, err)
		}
	}
	if err := r.whole(ctx); err != nil {
		return err
	}
	// Brokers learn of topics one by one, and a client that is told by one that there is no such topic gives up soon.
	ctxtime.Sleep(ctx, 2*time.Second)
	r.began = time.Now()
	return nil
}

const (
	smallProducers = 3
	smallBytes     = 100
	bulkBytes      = 20_000
)

// work is the run itself: load and faults, then everything is healed and comes to its end.
func (r *runner) work(ctx context.Context) error {
	faults, endFaults := context.WithTimeout(ctx, r.Duration)
	defer endFaults()
	produce, endProduce := context.WithCancel(ctx)
	defer endProduce()
	read, endRead := context.WithCancel(ctx)
	defer endRead()
	flush, giveUp := context.WithCancel(ctx)
	defer giveUp()

	producers, others, injector := &crew{history: r.history}, &crew{history: r.history}, &crew{history: r.history}
	for range smallProducers {
		producers.run("producer", func() error {
			return r.produce(produce, flush, kindOfLoad{logTopic, logPartitions, smallBytes, r.Rate})
		})
	}
	if r.Bulk > 0 {
		producers.run("producer of large records", func() error {
			return r.produce(produce, flush, kindOfLoad{bulkTopic, bulkPartitions, bulkBytes, float64(r.Bulk) / bulkBytes})
		})
	}
	others.run("consumer", func() error { return r.consume(read, logTopic) })
	others.run("consumer", func() error { return r.consume(read, logTopic, bulkTopic) })
	others.run("end offset probe", func() error { return r.probe(read, 100*time.Millisecond) })
	for i := range r.all() {
		others.run("end offset probe of one node", func() error { return r.probeNode(read, i+1, 100*time.Millisecond) })
	}
	others.run("committed offset probe", func() error { return r.group.look(read, 200*time.Millisecond) })
	others.run("administrator", func() error { return r.topics.work(produce, 2*time.Second) })
	for i := range uint64(2) {
		others.run("group", func() error { return r.group.members(read, rand.New(rand.NewPCG(r.Seed, 1<<40+i))) })
	}
	injector.run("watch", func() error { return r.injector.watch(faults) })
	if r.Lasting != "" {
		injector.run("fault", func() error { return r.injector.outlast(faults, r.Lasting, r.Seed) })
	} else if !r.Calm {
		for _, t := range tracks(r.Seed, len(r.Nodes), len(r.all())-len(r.Nodes)) {
			injector.run("faults", func() error { return r.injector.follow(faults, t) })
		}
	}
	if r.Hostile {
		r.startHostile(faults, injector, r.Seed)
	}
	growth := &crew{history: r.history}
	if r.grower != nil {
		patience, giveUpGrowing := context.WithTimeout(ctx, r.Duration+growTime)
		defer giveUpGrowing()
		growth.run("membership changes", func() error { return r.grower.change(faults, patience) })
		growth.run("reassignments", func() error { return r.grower.move(faults) })
	}
	injector.all.Wait()
	<-faults.Done()
	r.Network.heal()
	r.say("all faults healed")
	growth.all.Wait()
	ctxtime.Sleep(ctx, 2*time.Second)
	endProduce()
	late := time.AfterFunc(flushTime, giveUp)
	producers.all.Wait()
	late.Stop()
	r.say("all producers finished: %d of %d records acknowledged", r.acks.Load(), r.sent.Load())
	r.end(ctx)
	endRead()
	others.all.Wait()
	return ctx.Err()
}

// end waits until all is whole and reads everything.
func (r *runner) end(ctx context.Context) {
	if n := r.sent.Load() - r.acks.Load(); n > 0 {
		r.complain("%d records were not acknowledged within %v after the last fault", n, flushTime)
	}
	step := func(what string, limit time.Duration, fn func(context.Context) error) {
		sctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		began := time.Now()
		if err := fn(sctx); err != nil {
			r.complain("%s: %v", what, err)
			return
		}
		r.say("%s: %.1f s", what, time.Since(began).Seconds())
	}
	for i, n := range r.all() {
		if n.Ended() {
			r.complain("node %d exited unexpectedly; its last output:\n%s", i+1, n.LogTail())
		}
	}
	if r.grower != nil {
		step("waiting for reassignments", wholeTime, r.grower.rest)
	}
	step("waiting for in-sync replicas", wholeTime, r.whole)
	step("waiting for zero consumer lag", wholeTime, r.group.drain)
	step("comparing the topics", time.Minute, r.topics.check)
	for i := range r.all() {
		if r.grower != nil && !r.grower.in[i+1] {
			continue
		}
		rack := ""
		if i < len(r.Racks) {
			rack = r.Racks[i]
		}
		step(fmt.Sprintf("reading all logs from node %d", i+1), finalTime, func(ctx context.Context) error {
			share, held, err := r.final(ctx, i+1, rack)
			if err == nil && rack != "" && share < held/2 {
				r.complain("node %d in rack %s holds %d %% of the data, but served only %d %% of the reads from that rack", i+1, rack, held, share)
			}
			return err
		})
	}
}

// whole returns when every partition has a leader and all its replicas in sync.
func (r *runner) whole(ctx context.Context) error {
	c, err := kgo.NewClient(r.options()...)
	if err != nil {
		return err
	}
	defer c.Close()
	return whole(ctx, kadm.NewClient(c))
}

func whole(ctx context.Context, admin *kadm.Client) error {
	for {
		m, err := admin.Metadata(kadm.WithAuthorizedOps(ctx)) // asked anew
		var missing []string
		m.Topics.EachPartition(func(p kadm.PartitionDetail) {
			if p.Err != nil || p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
				missing = append(missing, fmt.Sprintf("%s-%d (leader %d, in sync %v of %v)", p.Topic, p.Partition, p.Leader, p.ISR, p.Replicas))
			}
		})
		if err == nil && len(missing) == 0 {
			return nil
		}
		ctxtime.Sleep(ctx, 100*time.Millisecond)
		if ctx.Err() != nil {
			return fmt.Errorf("%d partitions are offline or under-replicated, such as %s (%v)", len(missing), strings.Join(missing[:min(5, len(missing))], ", "), err)
		}
	}
}

// judge checks the history and writes it down.
func (r *runner) judge() (*Summary, error) {
	ops := r.operations()
	f, err := os.Create(filepath.Join(r.Dir, "history.jsonl"))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if err := lin.Write(f, ops); err != nil {
		return nil, err
	}
	s := r.summary()
	s.Operations = len(ops)
	for _, v := range lin.Verify(ops, lin.Options{Operations: 20_000}) {
		s.Violations = append(s.Violations, v.String())
	}
	for _, w := range checkCommits(r.group.commits) {
		s.Violations = append(s.Violations, "committed-offset-back: "+w)
	}
	for _, c := range r.complaints {
		s.Violations = append(s.Violations, c.String())
	}
	return s, nil
}
