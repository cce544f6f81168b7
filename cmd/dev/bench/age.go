//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"millrace/internal/system/ctxtime"
)

const (
	agedTopic      = "aged"
	agedPartitions = 100
	// maxAgedBytes is the factor by which ballast may raise the bytes that the load writes.
	maxAgedBytes = 1.2
	// The load is a series of steps of ageStepMiB. After each, every partition with ballast gets a record.
	ageStepMiB = 16
)

// ageOptions are the flags of `bench age`.
type ageOptions struct {
	testbedOptions
	scale             float64
	loadMiB, batchKiB int
	rest              time.Duration
}

// runAge measures one load on a new broker, and again with N and 10 N items of each kind of ballast.
func runAge(ctx context.Context, args []string) error {
	var o ageOptions
	flags := flag.NewFlagSet("age", flag.ExitOnError)
	o.register(flags)
	names := flags.String("ballast", "producers,segments,aborted,extents,groups,ids,failover", "what to measure")
	flags.Float64Var(&o.scale, "scale", 1, "factor on the amounts of ballast")
	flags.IntVar(&o.loadMiB, "load", 1024, "MiB of one load; less may miss the WAL's relocation of the state")
	flags.IntVar(&o.batchKiB, "batch", 16, "KiB of the load's batches, up to 512")
	flags.DurationVar(&o.rest, "rest", 20*time.Second, "how long the idle broker is measured")
	flags.Parse(args) //nolint:errcheck // it exits
	if o.scale <= 0 || o.rest <= 0 || o.loadMiB < ageStepMiB || o.batchKiB < 1 || o.batchKiB > 512 {
		return fmt.Errorf("want a positive scale and rest, a load from %d MiB, and batches of 1 to 512 KiB", ageStepMiB)
	}
	fmt.Println("| ballast | items | MB written | ratio | CPU s | ratio | at rest, % of a core | restart, CPU s |")
	fmt.Println("|---|---:|---:|---:|---:|---:|---:|---:|")
	var failures []error
	for name := range strings.SplitSeq(*names, ",") {
		i := slices.IndexFunc(ballasts, func(b ballast) bool { return b.name == name })
		var err error
		switch {
		case i >= 0:
			err = o.on(ctx, 1, ballasts[i], (*agedCluster).compare)
		case name == "failover":
			err = o.on(ctx, 3, groupBallast, (*agedCluster).failOver)
		default:
			err = errors.New("there is no such ballast")
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", name, err))
		}
	}
	return errors.Join(failures...)
}

// agedCluster is a cluster that accumulates one kind of ballast.
type agedCluster struct {
	*testbed
	o       ageOptions
	ballast ballast
	flags   []string
	client  *kgo.Client
	items   int
	// recordTime is the timestamp of new records. Advancing it rolls the segments.
	recordTime time.Time
}

func (o ageOptions) on(ctx context.Context, nodes int, b ballast, run func(*agedCluster, context.Context) error) error {
	return o.with(ctx, nodes, func(t *testbed) (err error) {
		a := &agedCluster{testbed: t, o: o, ballast: b, recordTime: time.Now().AddDate(-1, 0, 0)}
		a.ballast.amount = int(float64(b.amount) * o.scale)
		configs := map[string]*string{"retention.ms": new("-1"), "segment.ms": new("60000")}
		if b.tiered {
			a.flags = []string{"--override=remote.storage.url=file://" + filepath.Join(t.dir, "bucket")}
			configs["remote.storage.enable"], configs["local.retention.bytes"] = new("true"), new("1")
		}
		if err := t.start(ctx, a.flags...); err != nil {
			return err
		}
		// That version of Produce still names its topics.
		a.client, err = kgo.NewClient(kgo.SeedBrokers(t.Brokers()...), kgo.MaxVersions(kversion.V3_0_0()),
			kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }), kgo.RequestRetries(1000))
		if err != nil {
			return err
		}
		defer a.client.Close()
		admin := kadm.NewClient(a.client)
		if _, err := admin.CreateTopic(ctx, agedPartitions, int16(nodes), configs, agedTopic); err != nil {
			return err
		}
		configs = map[string]*string{"retention.ms": new("-1")}
		if _, err := admin.CreateTopic(ctx, agedPartitions, 1, configs, "load"); err != nil {
			return err
		}
		return run(a, ctx)
	})
}

// compare prints a row for each amount of ballast.
func (a *agedCluster) compare(ctx context.Context) (exceeded error) {
	var young usage
	for i, total := range []int{0, a.ballast.amount / 10, a.ballast.amount} {
		if err := a.grow(ctx, total); err != nil {
			return err
		}
		if total > 0 {
			time.Sleep(a.ballast.unusedAfter)
		}
		load, rest, restart, err := a.measure(ctx)
		if err != nil {
			return err
		}
		if i == 0 {
			young = load
		}
		if young.written == 0 {
			return errors.New("the kernel has counted no writes: choose a --dir on a disk")
		}
		ratio := load.written / young.written
		fmt.Printf("| %s | %d | %.0f | %.2f | %.2f | %.2f | %.1f | %.2f |\n", a.ballast.name, a.items, load.written/1e6,
			ratio, load.cpuSeconds, load.cpuSeconds/young.cpuSeconds, 100*rest.cpuSeconds/a.o.rest.Seconds(),
			restart.cpuSeconds)
		if ratio > maxAgedBytes {
			exceeded = fmt.Errorf("got %.2f times the bytes with %d items, want at most %v", ratio, a.items, maxAgedBytes)
		}
	}
	return exceeded
}

// restart kills the broker, and starts it with further flags.
func (a *agedCluster) restart(ctx context.Context, flags ...string) error {
	if err := a.Nodes[0].Kill(); err != nil {
		return err
	}
	return a.start(ctx, slices.Concat(a.flags, flags)...)
}

// grow adds ballast until there are total items. Uploads are frequent meanwhile, but not during the measurements.
func (a *agedCluster) grow(ctx context.Context, total int) error {
	if !a.ballast.tiered {
		return a.addUntil(ctx, total)
	}
	if err := a.restart(ctx, "--override=remote.log.manager.task.interval.ms=50"); err != nil {
		return err
	}
	if err := a.addUntil(ctx, total); err != nil {
		return err
	}
	if err := a.Nodes[0].Stop(); err != nil {
		return err
	}
	return a.start(ctx, a.flags...)
}

func (a *agedCluster) addUntil(ctx context.Context, total int) error {
	for a.items < total {
		added, err := a.ballast.add(a, ctx)
		if err != nil {
			return err
		}
		a.items += added
	}
	return nil
}

// measure returns what the load, an idle period and a restart after a kill cost.
func (a *agedCluster) measure(ctx context.Context) (load, rest, restart usage, err error) {
	// The first run saves the new ballast, and creates the files of the WAL.
	if err = a.runLoad(ctx, a.o.loadMiB/2); err != nil {
		return
	}
	if load, err = a.spent(func() error { return a.runLoad(ctx, a.o.loadMiB) }); err != nil {
		return
	}
	if err = a.restart(ctx); err != nil {
		return
	}
	const loading = 3 * time.Second // of the coordinators
	time.Sleep(loading)
	if restart, err = usageOf(a.Pids()); err != nil {
		return
	}
	rest, err = a.spent(func() error { return ctxtime.Sleep(ctx, a.o.rest) })
	return
}

func (a *agedCluster) spent(run func() error) (usage, error) {
	before, err := usageOf(a.Pids())
	if err != nil {
		return usage{}, err
	}
	if err := run(); err != nil {
		return usage{}, err
	}
	after, err := usageOf(a.Pids())
	return usage{cpuSeconds: after.cpuSeconds - before.cpuSeconds, written: after.written - before.written}, err
}

// runLoad writes to another topic than that of the ballast, in requests of 1 MiB. They span many partitions,
// because adjacent small batches of one partition would bypass the WAL.
func (a *agedCluster) runLoad(ctx context.Context, mebibytes int) error {
	request := slices.Repeat([][]byte{a.encode(-1, a.o.batchKiB<<10)}, 1024/a.o.batchKiB)
	for i := range mebibytes {
		if err := a.produce(ctx, "load", request); err != nil {
			return err
		}
		if i%ageStepMiB > 0 {
			continue
		}
		if err := a.trickle(ctx); err != nil {
			return err
		}
	}
	return nil
}

// failOver prints how long a group cannot commit after its coordinator was killed.
func (a *agedCluster) failOver(ctx context.Context) error {
	if err := a.grow(ctx, a.ballast.amount); err != nil {
		return err
	}
	const group = "job-0"
	found := kadm.NewClient(a.client).FindGroupCoordinators(ctx, group)[group]
	if found.Err != nil {
		return found.Err
	}
	victim := slices.Index(a.Brokers(), fmt.Sprint(found.Host, ":", found.Port))
	if victim < 0 {
		return fmt.Errorf("got the coordinator %+v, want one of %v", found, a.Brokers())
	}
	began := time.Now()
	if err := a.Nodes[victim].Kill(); err != nil {
		return err
	}
	for err := a.commit(ctx, group); err != nil; err = a.commit(ctx, group) {
		if ctx.Err() != nil || time.Since(began) > time.Minute {
			return err
		}
	}
	fmt.Printf("\nWith %d groups, a commit succeeded %.2f s after a kill of its coordinator.\n",
		a.items, time.Since(began).Seconds())
	return nil
}
