package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/system/ctxtime"
)

// The ways in which the cluster changes, beside partitions that move.
const (
	join     = "join"     // an empty broker joins
	retire   = "retire"   // a broker that has joined is drained, stopped and forgotten
	loseDisk = "replaced" // a broker dies with its data, and comes back with an empty directory
)

// growTime is how long a change that is under way may take once everything is healed.
const growTime = 3 * time.Minute

// Spare is a broker that joins the cluster by the address of another one.
type Spare interface {
	Process
	JoinAt(address string)
}

// Growth configures membership changes during a run.
type Growth struct {
	// Spares join and leave. Their numbers follow those of Options.Nodes.
	Spares []Spare
	// Tool runs a CLI command. Its error includes the command's output.
	Tool func(ctx context.Context, args ...string) error
}

// grower adds, drains and replaces brokers and moves partitions, while faults strike them.
type grower struct {
	*injector
	Growth
	load  *load
	seed  uint64
	fixed int // brokers that were there from the start
	// still is held by who needs all partitions to stay where they are.
	still sync.Mutex
	// Only the task of the changes writes these two.
	mu       sync.Mutex
	in       map[int]bool // brokers that belong to the cluster
	draining int
}

func newGrower(r *runner) *grower {
	g := &grower{injector: r.injector, Growth: *r.Growth, load: r.load, seed: r.Seed, fixed: len(r.Nodes), in: map[int]bool{}}
	for i := range r.Nodes {
		g.in[i+1] = true
	}
	for i, s := range g.Spares {
		g.nodes = append(g.nodes, s)
		g.struck[g.fixed+i+1] = true // until it has joined
	}
	return g
}

// here are the brokers that may get partitions.
func (g *grower) here() []int32 {
	g.mu.Lock()
	defer g.mu.Unlock()
	var list []int32
	for n := range g.fixed + len(g.Spares) {
		if g.in[n+1] && g.draining != n+1 {
			list = append(list, int32(n+1))
		}
	}
	return list
}

func (g *grower) set(node int, in bool, draining int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.in[node], g.draining = in, draining
}

// choose draws the i-th change: first all spares join, then what is possible.
func (g *grower) choose(i uint64) (kind string, node int, gap time.Duration) {
	r := rand.New(rand.NewPCG(g.seed, 1<<41|i))
	gap = between(r, time.Second, 6*time.Second)
	var out, in []int
	for n := range g.Spares {
		if node := g.fixed + n + 1; g.in[node] {
			in = append(in, node)
		} else {
			out = append(out, node)
		}
	}
	any := 1 + r.IntN(g.fixed+len(in))
	switch draw := r.IntN(5); {
	case i < uint64(len(g.Spares)), len(out) > 0 && draw < 2:
		return join, out[0], gap
	case len(in) > 0 && draw < 3:
		return retire, in[r.IntN(len(in))], gap
	case any > g.fixed:
		return loseDisk, in[any-g.fixed-1], gap
	}
	return loseDisk, any, gap
}

// change changes the cluster until the faults end. What is under way then must still come to its end, within growTime.
func (g *grower) change(faults, ctx context.Context) error {
	for i := uint64(0); ; i++ {
		kind, node, gap := g.choose(i)
		ctxtime.Sleep(faults, gap)
		if faults.Err() != nil {
			return nil
		}
		began := time.Now()
		g.say("node %d: %s", node, kind)
		err := map[string]func(context.Context, int) error{join: g.join, retire: g.retire, loseDisk: g.replace}[kind](ctx, node)
		if err != nil {
			return fmt.Errorf("node %d, %s: %w", node, kind, err)
		}
		g.say("node %d: %s done after %v", node, kind, time.Since(began).Round(time.Millisecond))
		g.count("brokers "+map[string]string{join: "joined", retire: "removed", loseDisk: "replaced"}[kind], 1)
	}
}

// persist tries until it works. While faults strike, anything may fail for a while.
func (g *grower) persist(ctx context.Context, what string, fn func() error) error {
	for said := ""; ; {
		err := fn()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		if last := lastLine(err.Error()); last != said {
			said = last
			g.say("%s, retrying: %s", what, last)
		}
		ctxtime.Sleep(ctx, time.Second)
	}
}

// lastLine is what a process said last.
func lastLine(text string) string {
	text = strings.TrimSpace(text)
	const name = "millrace: " // begins its own words; advice may follow
	if at := strings.LastIndex(text, name); at >= 0 {
		return strings.Join(strings.Fields(text[at+len(name):]), " ")
	}
	return text[strings.LastIndexByte(text, '\n')+1:]
}

// enter starts a broker with an empty directory until it is let in. A founding one has its peers, the others ask one that is there.
func (g *grower) enter(ctx context.Context, node int) error {
	try := 0
	return g.persist(ctx, fmt.Sprintf("joining node %d", node), func() error {
		p := g.nodes[node-1]
		if s, ok := p.(Spare); ok && node > g.fixed {
			s.JoinAt(g.load.bootstrap[(node+try)%len(g.load.bootstrap)])
			try++
		}
		sctx, cancel := context.WithTimeout(ctx, readyTime)
		defer cancel()
		err := p.Start(sctx)
		if err == nil {
			err = p.WaitReady(sctx)
		}
		if err != nil {
			if text := err.Error(); strings.Contains(text, "panic") || strings.Contains(text, "fatal error") {
				g.complain("node %d crashed while joining: %s", node, text)
			}
			p.Kill() //nolint:errcheck // it may have ended
		}
		return err
	})
}

func (g *grower) join(ctx context.Context, node int) error {
	if err := g.enter(ctx, node); err != nil {
		return err
	}
	g.set(node, true, 0)
	g.give(node)
	return nil
}

func (g *grower) retire(ctx context.Context, node int) error {
	g.set(node, true, node)
	id := fmt.Sprint(node)
	if err := g.persist(ctx, "draining node "+id, func() error { return g.Tool(ctx, "broker", "drain", id, "--wait") }); err != nil {
		return err
	}
	if err := g.reserve(ctx, node); err != nil {
		return err
	}
	if err := g.nodes[node-1].Stop(); err != nil {
		g.complain("node %d did not shut down gracefully: %v", node, err)
	}
	g.free()
	if err := g.persist(ctx, "removing node "+id, func() error { return g.Tool(ctx, "broker", "remove", id) }); err != nil {
		return err
	}
	g.set(node, false, 0)
	return g.nodes[node-1].Wipe()
}

// replace has a broker lose its disk. Before that every partition is whole everywhere: bytes of one broker may have rotted, and of
// three copies only two may be lost.
func (g *grower) replace(ctx context.Context, node int) error {
	if err := g.reserve(ctx, node); err != nil {
		return err
	}
	defer g.free()
	g.still.Lock()
	err := g.rest(ctx)
	if err == nil {
		err = g.nodes[node-1].Kill()
	}
	g.still.Unlock()
	if err == nil {
		err = g.nodes[node-1].Wipe()
	}
	if err != nil {
		return err
	}
	id := fmt.Sprint(node)
	g.say("node %d: data wiped", node)
	if err := g.persist(ctx, "replacing node "+id, func() error { return g.Tool(ctx, "broker", "replace", id) }); err != nil {
		return err
	}
	if err := g.enter(ctx, node); err != nil {
		return err
	}
	g.give(node)
	return nil
}

// reserve waits until no fault takes a node away, keeps others from it until free is called, and takes this node.
func (g *grower) reserve(ctx context.Context, node int) error {
	if !g.seat(ctx) {
		return ctx.Err()
	}
	for !g.takeOne(node) {
		ctxtime.Sleep(ctx, 20*time.Millisecond)
		if ctx.Err() != nil {
			g.free()
			return ctx.Err()
		}
	}
	return nil
}

// rest returns when nothing moves and all replicas are in sync.
func (g *grower) rest(ctx context.Context) error {
	c, err := kgo.NewClient(g.load.options()...)
	if err != nil {
		return err
	}
	defer c.Close()
	admin := kadm.NewClient(c)
	for {
		moves := 0
		err := whole(ctx, admin)
		if err == nil {
			var a *kmsg.ListPartitionReassignmentsResponse
			if a, err = kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, c); err == nil { // all of them
				moves, err = len(a.Topics), kerr.ErrorForCode(a.ErrorCode)
			}
		}
		if err == nil && moves == 0 {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("partitions of %d topics are still being reassigned (%w)", moves, errors.Join(err, ctx.Err()))
		}
		ctxtime.Sleep(ctx, 100*time.Millisecond)
	}
}

// move has partitions move between the brokers that are there, until the context ends.
func (g *grower) move(ctx context.Context) error {
	c, err := kgo.NewClient(g.load.options(kgo.RetryTimeout(5*time.Second), kgo.RequestRetries(3))...)
	if err != nil {
		return err
	}
	defer c.Close()
	admin := kadm.NewClient(c)
	for i := uint64(0); ; i++ {
		r := rand.New(rand.NewPCG(g.seed, 1<<42|i))
		ctxtime.Sleep(ctx, between(r, 500*time.Millisecond, 5*time.Second))
		if ctx.Err() != nil {
			return nil
		}
		g.still.Lock()
		err := g.moveSome(ctx, admin, r)
		g.still.Unlock()
		if err != nil && !passing(err) {
			g.complain("reassigning partitions: %v", err)
		}
	}
}

// moveSome asks for other replicas of some partitions, or cancels what is under way.
func (g *grower) moveSome(ctx context.Context, admin *kadm.Client, r *rand.Rand) error {
	q, here := kadm.AlterPartitionAssignmentsReq{}, g.here()
	cancels := r.IntN(6) == 0
	for range 1 + r.IntN(6) {
		topic, partition := logTopic, int32(r.IntN(logPartitions))
		if r.IntN(4) == 0 {
			topic, partition = bulkTopic, int32(r.IntN(bulkPartitions))
		}
		to := slices.Clone(here)
		r.Shuffle(len(to), func(i, j int) { to[i], to[j] = to[j], to[i] })
		to = to[:min(3, len(to))]
		if cancels {
			to = nil
		}
		q.Assign(topic, partition, to)
	}
	answers, err := admin.AlterPartitionAssignments(ctx, q)
	if err != nil {
		return err
	}
	answers.Each(func(a kadm.AlterPartitionAssignmentsResponse) {
		switch {
		case a.Err == nil && cancels:
			g.count("moves cancelled", 1)
		case a.Err == nil:
			g.count("moves asked", 1)
		// Nothing to cancel; a broker that goes; a catalog without a majority.
		case errors.Is(a.Err, kerr.NoReassignmentInProgress), errors.Is(a.Err, kerr.InvalidReplicaAssignment), passing(a.Err):
			g.count("moves refused", 1)
		default:
			g.complain("reassigning %s: %v %s", logName(a.Topic, a.Partition), a.Err, a.ErrMessage)
		}
	})
	return nil
}
