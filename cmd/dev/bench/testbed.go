//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"millrace/cmd/internal/broker"
	"millrace/net/ports"
)

// testbedDiskBytes is the size of each broker's sparse file system.
const testbedDiskBytes = 20 << 30

// testbedOptions are the flags of the loads that need root.
type testbedOptions struct {
	binary, parent string
	// tls makes the loads on Millrace use TLS.
	tls bool
}

func (o *testbedOptions) register(flags *flag.FlagSet) {
	flags.StringVar(&o.binary, "binary", "build/millrace", "the broker's binary")
	flags.StringVar(&o.parent, "dir", "", "directory for the brokers' data (default the temporary directory)")
}

// testbed is a cluster with the mounts and cgroups that it runs in.
type testbed struct {
	*broker.Cluster
	dir string
	// metricsURLs has one entry for each broker of Millrace.
	metricsURLs []string
	cleanups    []func() error
	// certificates is nil unless the loads use TLS.
	certificates *certificates
}

// with calls measure with brokers that are not started yet, and then removes everything.
func (o testbedOptions) with(ctx context.Context, nodes int, measure func(*testbed) error) error {
	return o.withBrokers(ctx, broker.MillraceClusterLine(o.binary), nodes, measure)
}

// withBrokers is with for any brokers that broker.ChooseCluster accepts.
func (o testbedOptions) withBrokers(
	ctx context.Context, what string, nodes int, measure func(*testbed) error, kafkaConfig ...string,
) (err error) {
	t := &testbed{}
	if t.dir, err = os.MkdirTemp(o.parent, "millrace-bench-"); err != nil {
		return err
	}
	t.onClose(func() error { return os.RemoveAll(t.dir) })
	defer func() {
		for _, cleanup := range slices.Backward(t.cleanups) {
			err = errors.Join(err, cleanup())
		}
	}()
	if o.tls {
		if t.certificates, err = makeCertificates(t.dir); err != nil {
			return err
		}
		what = t.certificates.line(what)
	}
	if t.Cluster, err = broker.ChooseCluster(ctx, what, t.dir, nodes, nil, kafkaConfig...); err != nil {
		return err
	}
	defer t.Kill()
	if o.tls {
		if err := t.certificates.secure(t.Nodes); err != nil {
			return err
		}
	}
	if err = measure(t); err != nil && ctx.Err() == nil {
		for _, b := range t.Nodes {
			if tail := b.LogTail(); tail != "" {
				fmt.Fprintf(os.Stderr, "last output of %s:\n%s\n", b.Name, tail)
			}
		}
	}
	return err
}

// onClose registers a function that runs after the brokers have ended, and before those registered earlier.
func (t *testbed) onClose(cleanup func() error) { t.cleanups = append(t.cleanups, cleanup) }

// mountPoint moves a broker's data below a new path, and returns that.
func (t *testbed) mountPoint(b *broker.Broker) string {
	path := filepath.Join(t.dir, fmt.Sprint("disk-", b.Place.ID))
	b.Data, b.Log = filepath.Join(path, "data"), path+".log"
	return path
}

// start starts the brokers of Millrace with further flags, and waits until all are ready.
func (t *testbed) start(ctx context.Context, flags ...string) error {
	addresses, err := ports.Addresses(len(t.Nodes))
	if err != nil {
		return err
	}
	t.metricsURLs = nil
	for i, b := range t.Nodes {
		if err := b.Prepare(ctx); err != nil {
			return err
		}
		if err := b.StartArgs(slices.Concat(b.Args(), flags, []string{"--http", addresses[i]})); err != nil {
			return err
		}
		t.metricsURLs = append(t.metricsURLs, "http://"+addresses[i]+"/metrics")
	}
	for i, b := range t.Nodes {
		if err := b.WaitURL(ctx, "http://"+addresses[i]+"/readyz"); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return awaitCluster(ctx, t.Cluster)
}

// load returns a load on a topic with a replica on each broker.
func (t *testbed) load(kind, topic string, partitions int) load {
	l := defaults(kind)
	l.brokers, l.pids, l.replicas = t.Brokers(), t.Pids(), len(t.Nodes)
	l.topic, l.partitions = topic, partitions
	if t.certificates != nil {
		t.certificates.aim(&l, t.Nodes)
	}
	return l
}

// probe returns a light load whose latency is measured on all brokers.
func (t *testbed) probe(topic string, size int, rate float64, duration time.Duration) load {
	l := t.load("latency", topic, len(t.Nodes))
	l.size, l.rate, l.warmUp, l.duration, l.roundRobin = size, rate, 2*time.Second, duration, true
	return l
}

// latencyBeside runs a probe while disturb runs. That must return when its context ends.
func (l load) latencyBeside(ctx context.Context, disturb func(context.Context) error) (result, error) {
	if err := l.createTopic(ctx, l.topic); err != nil {
		return result{}, err
	}
	disturbing, stop := context.WithCancel(ctx)
	disturbed := make(chan error, 1)
	go func() { disturbed <- disturb(disturbing) }()
	r, err := l.latency(ctx)
	stop()
	if r.Failed > 0 {
		err = errors.Join(err, fmt.Errorf("%d records were not acknowledged", r.Failed))
	}
	return r, errors.Join(err, <-disturbed)
}

func undisturbed(context.Context) error { return nil }

// disturbedLatency is latencyBeside, and also counts the leader changes of shards while disturb runs.
func (t *testbed) disturbedLatency(ctx context.Context, probe load, disturb func(context.Context) error) (r result, leaderChanges int, err error) {
	r, err = probe.latencyBeside(ctx, func(disturbing context.Context) error {
		before, err := t.replication(ctx)
		if err != nil {
			return err
		}
		if err := disturb(disturbing); err != nil {
			return err
		}
		after, err := t.replication(ctx)
		leaderChanges = after.leaderships - before.leaderships
		return err
	})
	return r, leaderChanges, err
}

// printLatencies prints the rows that compare two probes, between a first and a last cell.
func printLatencies(first string, calm, disturbed result, last string) {
	const row = "| %s | %s | %.1f, %.1f | %.1f, %.1f | %.1f | %s |\n"
	fmt.Printf(row, first, "acknowledged", calm.IntendedAckP50, disturbed.IntendedAckP50, calm.IntendedAckP99, disturbed.IntendedAckP99,
		disturbed.IntendedAckP99/calm.IntendedAckP99, last)
	fmt.Printf(row, first, "consumed", calm.EndToEndP50, disturbed.EndToEndP50, calm.EndToEndP99, disturbed.EndToEndP99,
		disturbed.EndToEndP99/calm.EndToEndP99, last)
}
