//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/system/ctxtime"
)

// capacityOffer keeps the brokers busy with full batches, and their queues well below the clients' timeout.
var capacityOffer = offer{rate: 10_000_000, producers: 8, window: 1000}

// overloadSampleInterval is long because a scrape uses the brokers' limited CPU.
const overloadSampleInterval = 5 * time.Second

// overloadRun is one run of `bench overload`: many producers offer a multiple of what three brokers with a CPU limit can take.
type overloadRun struct {
	testbedOptions
	cores, factor                         float64
	clients, window                       int
	capacity, duration, timeout, recovery time.Duration
}

// overloadPhase is what happened while one offer lasted.
type overloadPhase struct {
	// goodput is the records acknowledged per second, and worst and best its extremes between two samples.
	goodput, worst, best float64
	underReplicated      int
	// pending is the largest backlog of the producers. A small one means that they did not overload the brokers.
	pending int64
	// unsampled counts the samples in which a broker did not report its metrics.
	unsampled int
}

func runOverload(ctx context.Context, args []string) error {
	var r overloadRun
	flags := flag.NewFlagSet("overload", flag.ExitOnError)
	r.register(flags)
	names := flags.String("libraries", "franz-go,java,librdkafka", "client libraries; each gets a new cluster")
	flags.Float64Var(&r.cores, "cpu", 0.03, "cores for each broker, few enough that the clients can overload it")
	flags.Float64Var(&r.factor, "factor", 5, "multiple of the capacity that is offered")
	flags.IntVar(&r.clients, "clients", 200, "producers")
	flags.IntVar(&r.window, "buffer", 2000, "pending records at which a producer drops new ones")
	flags.DurationVar(&r.timeout, "timeout", 10*time.Second, "the producers' request timeout")
	flags.DurationVar(&r.capacity, "capacity", 20*time.Second, "time for which the capacity is measured")
	flags.DurationVar(&r.duration, "duration", 90*time.Second, "length of the overload")
	flags.DurationVar(&r.recovery, "recovery", 3*time.Minute, "longest wait for the recovery")
	flags.Parse(args) //nolint:errcheck // it exits
	if r.clients < capacityOffer.producers || r.cores < 0.01 || r.window < 1 || r.factor <= 0 {
		return fmt.Errorf("want at least --clients %d, --cpu 0.01 and --buffer 1, and a positive --factor", capacityOffer.producers)
	}
	if min(r.capacity, r.duration, r.timeout) < time.Second {
		return errors.New("--capacity, --duration and --timeout must be at least 1s")
	}
	libraries := strings.Split(*names, ",")
	for _, library := range libraries {
		if !slices.Contains([]string{"franz-go", "java", "librdkafka"}, library) {
			return fmt.Errorf("--libraries: got %q, want franz-go, java or librdkafka", library)
		}
	}
	fmt.Printf("three brokers with %g cores each; %d producers offer %g times the capacity for %v, with buffers of %d records and a timeout of %v\n\n",
		r.cores, r.clients, r.factor, r.duration, r.window, r.timeout)
	fmt.Println("| client | capacity, records/s | goodput | ratio | ratio in the worst 5 s | most records pending | failed | snapshots | leader changes | most under-replicated | recovery |")
	fmt.Println("|---|---:|---:|---:|---:|---:|---:|---:|---:|---:|---|")
	for _, library := range libraries {
		if err := r.with(ctx, 3, func(t *testbed) error { return r.measure(ctx, t, library) }); err != nil {
			return fmt.Errorf("%s: %w", library, err)
		}
	}
	return nil
}

func (r *overloadRun) measure(ctx context.Context, t *testbed, library string) error {
	var groups []*cgroup
	for range t.Nodes {
		g, err := newCgroup("cpu")
		if err != nil {
			return err
		}
		t.onClose(g.remove)
		groups = append(groups, g)
	}
	if err := t.start(ctx); err != nil {
		return err
	}
	l := t.load("produce", "overload", 12)
	l.library, l.clients, l.batchBytes = library, r.clients, 16<<10
	if err := l.createTopic(ctx, l.topic); err != nil {
		return err
	}
	l.awaitLeaders()
	f, err := l.openFleet(ctx, r.timeout)
	if err != nil {
		return err
	}
	defer f.close()
	// The first writes of a broker and of a JVM cost more than later ones, and would take long under the limit.
	if _, err := runOffer(ctx, t, f, offer{20_000, r.clients, 100}, 2*time.Second); err != nil {
		return err
	}
	if _, err := runOffer(ctx, t, f, offer{30_000, capacityOffer.producers, capacityOffer.window}, 3*time.Second); err != nil {
		return err
	}
	for i, g := range groups {
		defer g.unlimitCPU() //nolint:errcheck // it only shortens the broker's exit
		if err := errors.Join(g.add(t.Nodes[i].Pid()), g.limitCPU(r.cores)); err != nil {
			return err
		}
	}
	return r.overload(ctx, t, f, library)
}

// overload measures the capacity, the overload and the recovery, and prints their row.
func (r *overloadRun) overload(ctx context.Context, t *testbed, f fleet, library string) error {
	if _, err := runOffer(ctx, t, f, capacityOffer, 2*time.Second); err != nil {
		return err
	}
	full, err := runOffer(ctx, t, f, capacityOffer, r.capacity)
	if err != nil {
		return err
	}
	capacity := full.best // a mean would be lower while the brokers warm up, and so flatter the ratio
	if capacity == 0 {
		return errors.New("no record was acknowledged while the capacity was measured")
	}
	before, err := t.replication(ctx)
	if err != nil {
		return err
	}
	over, err := runOffer(ctx, t, f, offer{int(r.factor * capacity), r.clients, r.window}, r.duration)
	if err != nil {
		return err
	}
	recovery, counts, after, err := r.awaitRecovery(ctx, t, f)
	if err != nil {
		return err
	}
	underReplicated := fmt.Sprint(over.underReplicated)
	if over.unsampled > 0 {
		underReplicated += fmt.Sprintf(" (unknown in %d samples)", over.unsampled)
	}
	fmt.Printf("| %s | %.0f | %.0f | %.2f | %.2f | %d | %d | %d | %d | %s | %s |\n", library, capacity, over.goodput, over.goodput/capacity,
		over.worst/capacity, over.pending, counts.Failed, after.snapshots-before.snapshots, after.leaderships-before.leaderships, underReplicated, recovery)
	return nil
}

func runOffer(ctx context.Context, t *testbed, f fleet, o offer, length time.Duration) (p overloadPhase, err error) {
	first, err := f.set(o)
	if err != nil {
		return p, err
	}
	began := time.Now()
	last, lastAt := first, began
	samples := max(1, length/overloadSampleInterval)
	for i := range samples {
		end := began.Add(length * (i + 1) / samples)
		sampling, cancel := context.WithDeadline(ctx, end)
		m, err := t.replication(sampling)
		cancel()
		if err != nil {
			p.unsampled++
		}
		p.underReplicated = max(p.underReplicated, m.underReplicated)
		if err := ctxtime.Sleep(ctx, time.Until(end)); err != nil {
			return p, err
		}
		now, err := f.set(o)
		if err != nil {
			return p, err
		}
		rate := float64(now.Acknowledged-last.Acknowledged) / time.Since(lastAt).Seconds()
		if i == 0 || rate < p.worst {
			p.worst = rate
		}
		p.best = max(p.best, rate)
		last, lastAt = now, time.Now()
		p.pending = max(p.pending, now.pending())
		progress("%d producers: %.0f records/s acknowledged, %d pending, %d partitions under-replicated", o.producers, rate, now.pending(), m.underReplicated)
	}
	p.goodput = float64(last.Acknowledged-first.Acknowledged) / lastAt.Sub(began).Seconds()
	return p, nil
}

// awaitRecovery ends the offer, and waits until no record is pending and all replicas are in sync. The brokers keep their CPU limit.
func (r *overloadRun) awaitRecovery(ctx context.Context, t *testbed, f fleet) (outcome string, counts offerCounts, m replicationMetrics, err error) {
	for began := time.Now(); ; {
		if counts, err = f.set(offer{producers: 1}); err != nil {
			return "", counts, m, err
		}
		expired := time.Since(began) > r.recovery
		if counts.pending() == 0 || expired {
			m, err = t.replication(ctx)
			if err == nil && counts.pending() == 0 && m.underReplicated == 0 {
				return fmt.Sprintf("%.0f s", time.Since(began).Seconds()), counts, m, nil
			}
			if expired {
				return fmt.Sprintf("NOT within %v: %d records pending, %d under-replicated", r.recovery, counts.pending(), m.underReplicated), counts, m, err
			}
		}
		if err := ctxtime.Sleep(ctx, time.Second); err != nil {
			return "", counts, m, err
		}
	}
}
