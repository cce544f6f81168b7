//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/internal/system/ctxtime"
)

const (
	replacedNode = 3
	// replacementTimeout turns a replacement that does not end into a failure.
	replacementTimeout = 15 * time.Minute
)

// diskReplacement measures how a cluster of three refills a broker whose disk was lost, under a steady load.
type diskReplacement struct {
	cluster *broker.Cluster
	admin   *kadm.Client
	// binary is that of Millrace, or "kafka".
	binary string
	// load stores its records first, and then runs at its rate.
	load load
}

func runReplace(ctx context.Context, args []string) error {
	r := &diskReplacement{load: defaults("produce")}
	r.load.partitions, r.load.replicas = 12, 3
	flags := flag.NewFlagSet("replace", flag.ExitOnError)
	what := flags.String("broker", broker.MillraceClusterLine("build/millrace"), "kafka, or the command line of a node")
	times := flags.Int("times", 3, "number of replacements")
	flags.Int64Var(&r.load.records, "records", 2_000_000, "records of 1 KiB to store first")
	flags.Float64Var(&r.load.rate, "rate", 2000, "records per second during a replacement")
	flags.DurationVar(&r.load.warmUp, "warm-up", time.Minute, "duration of the load before the first replacement")
	parent := flags.String("dir", "", "directory for the brokers' data (default the temporary directory)")
	flags.Parse(args) //nolint:errcheck // it exits
	if *times < 1 {
		return fmt.Errorf("--times %d: want at least 1", *times)
	}
	r.binary, _, _ = strings.Cut(*what, " ")
	return onCluster(ctx, *what, *parent, 3, func(c *broker.Cluster) error {
		r.cluster, r.load.brokers = c, c.Brokers()[:replacedNode-1]
		client, err := kgo.NewClient(r.load.clientOptions()...)
		if err != nil {
			return err
		}
		defer client.Close()
		r.admin = kadm.NewClient(client)
		return r.run(ctx, *times)
	})
}

func (r *diskReplacement) run(ctx context.Context, times int) error {
	stored, err := r.load.run(ctx)
	if err != nil {
		return err
	}
	if stored.Failed > 0 {
		return fmt.Errorf("%d of the stored records failed", stored.Failed)
	}
	warmUp := r.load.warmUp
	r.load.warmUp = 0
	if _, err := r.underLoad(ctx, func() error { return ctxtime.Sleep(ctx, warmUp) }); err != nil {
		return err
	}
	var calm, seconds, p99 []float64
	for i := range times {
		syncDisks()
		before, err := r.underLoad(ctx, func() error { return ctxtime.Sleep(ctx, 10*time.Second) })
		if err != nil {
			return err
		}
		during, err := r.replace(ctx)
		if err != nil {
			return err
		}
		progress("replacement %d of %d: %.1f s, p99 %.0f ms (%.0f ms before)",
			i+1, times, during.Seconds, during.IntendedAckP99, before.IntendedAckP99)
		calm = append(calm, before.IntendedAckP99)
		seconds = append(seconds, during.Seconds)
		p99 = append(p99, during.IntendedAckP99)
	}
	fmt.Printf("%s: a replaced disk of %.1f GB at %.0f records a second, median of %d: ",
		r.cluster.Name, float64(r.storedBytes())/1e9, r.load.rate, times)
	fmt.Printf("in sync after %s s; p99 of acknowledgements %s ms, and %s ms before\n",
		medianAndRange(seconds), medianAndRange(p99), medianAndRange(calm))
	return nil
}

func medianAndRange(figures []float64) string {
	return fmt.Sprintf("%.1f (%.1f to %.1f)", median(figures), slices.Min(figures), slices.Max(figures))
}

func (r *diskReplacement) storedBytes() int64 { return r.load.records * int64(r.load.size) }

// replace destroys a broker's data, and measures from its start with an empty directory until it is in all ISRs. The
// failover before that is not measured.
func (r *diskReplacement) replace(ctx context.Context) (result, error) {
	ctx, cancel := context.WithTimeout(ctx, replacementTimeout)
	defer cancel()
	victim := r.cluster.Nodes[replacedNode-1]
	if err := errors.Join(r.awaitISRs(ctx, 3), victim.Kill(), victim.Wipe(), r.awaitISRs(ctx, 2)); err != nil {
		return result{}, err
	}
	if err := errors.Join(r.declareLost(ctx), victim.Prepare(ctx)); err != nil {
		return result{}, err
	}
	syncDisks()
	measured, err := r.underLoad(ctx, func() error {
		if err := startAgain(ctx, victim); err != nil {
			return err
		}
		return r.awaitISRs(ctx, 3)
	})
	if err != nil {
		return measured, err
	}
	return measured, r.checkCopied(ctx)
}

// declareLost runs `broker replace`, which is refused until the broker has been unreachable for some seconds. Kafka
// needs no such step.
func (r *diskReplacement) declareLost(ctx context.Context) error {
	if r.binary == "kafka" {
		return nil
	}
	args := []string{"broker", "replace", strconv.Itoa(replacedNode), "--brokers", strings.Join(r.load.brokers, ",")}
	for {
		output, err := exec.CommandContext(ctx, r.binary, args...).CombinedOutput()
		if err == nil {
			return nil
		}
		if ctxtime.Sleep(ctx, time.Second) != nil {
			return fmt.Errorf("broker replace: %w\n%s", err, output)
		}
	}
}

// awaitISRs waits until every partition has a leader, and so many in-sync replicas.
func (r *diskReplacement) awaitISRs(ctx context.Context, size int) error {
	for {
		m, err := r.admin.Metadata(kadm.WithAuthorizedOps(ctx), r.load.topic) // the option bypasses the client's cache
		ready := 0
		for _, p := range m.Topics[r.load.topic].Partitions {
			if p.Leader > 0 && len(p.ISR) == size {
				ready++
			}
		}
		if ready == r.load.partitions {
			return nil
		}
		if timeout := ctxtime.Sleep(ctx, 100*time.Millisecond); timeout != nil {
			return fmt.Errorf("got %d partitions with %d in-sync replicas, want %d: %w",
				ready, size, r.load.partitions, errors.Join(err, timeout))
		}
	}
}

// checkCopied confirms that the replaced broker has the stored bytes, so that the ISR is not the only evidence.
func (r *diskReplacement) checkCopied(ctx context.Context) error {
	dirs, err := r.admin.DescribeBrokerLogDirs(ctx, replacedNode, nil)
	if err != nil {
		return err
	}
	if got, want := dirs.Size(), r.storedBytes(); got < want {
		return fmt.Errorf("the replaced broker is in sync with %d bytes, want at least %d", got, want)
	}
	return nil
}

// underLoad sends records at the steady rate while event runs. It returns the event's duration, and the latency from
// when each record was due.
func (r *diskReplacement) underLoad(ctx context.Context, event func() error) (result, error) {
	p := &paced{l: r.load, every: 1, ack: newTimings(), intendedAck: newTimings()}
	p.l.roundRobin = true
	if err := p.connect(ctx); err != nil {
		return result{}, err
	}
	defer p.producer.Close()
	running, stop := context.WithCancel(ctx)
	var sender sync.WaitGroup
	sender.Go(func() { p.sendWhile(ctx, func(time.Duration) bool { return running.Err() == nil }) })
	began := time.Now()
	err := event()
	measured := result{Seconds: time.Since(began).Seconds()}
	stop()
	sender.Wait()
	if err := errors.Join(err, p.producer.Flush(ctx)); err != nil {
		return measured, err
	}
	if p.failed > 0 {
		return measured, fmt.Errorf("%d records failed", p.failed)
	}
	measured.IntendedAckP99 = p.intendedAck.ms(99)
	return measured, nil
}
