//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"millrace/internal/system/ctxtime"
)

const (
	// brokerDowntime is how long a killed broker stays down.
	brokerDowntime = 5 * time.Second
	// routeTimeout limits the wait for the brokers to use the configured routes.
	routeTimeout = 3 * time.Minute
	// maxCommitGap is the longest time without a commit in which writes are said to go on.
	maxCommitGap = 15 * time.Second
)

// faultRun has one topic for each route, and transactions that write to all of them.
type faultRun struct {
	*zonesRun
	topics []string
	// wanted has the route of each topic.
	wanted map[string]string
}

// checkFaults kills each broker, changes the route of each topic, and stops the store, all under a checked transactional load.
func (z *zonesRun) checkFaults(ctx context.Context) error {
	f := &faultRun{zonesRun: z, wanted: map[string]string{}}
	for i, route := range z.routes {
		topic := fmt.Sprint("ledger-", i)
		if _, err := z.createTopic(ctx, topic, route, ledgerPartitions); err != nil {
			return err
		}
		f.topics, f.wanted[topic] = append(f.topics, topic), route
	}
	l := startLedger(ctx, z.cluster.Brokers(), f.topics)
	defer l.stop()
	var failures []error
	for _, phase := range []struct {
		name string
		run  func(context.Context) error
	}{
		{"the routes open", f.awaitRoutes},
		{"broker 1 is killed", func(ctx context.Context) error { return f.killBroker(ctx, 1) }},
		{"the routes open again", f.awaitRoutes},
		{"each topic changes its route", f.rotateRoutes},
		{"the store hangs", f.freezeStore},
		{"the store is down, and broker 2 is killed", f.killStore},
		{"the store is back, and the routes open", f.awaitRoutes},
		{"broker 3 is killed during another change", f.rotateAndKill},
	} {
		began := time.Now()
		if err := phase.run(ctx); err != nil {
			return fmt.Errorf("%s: %w", phase.name, err)
		}
		commits, gap := l.progress()
		fmt.Printf("%s  %-45s %5.1f s, %4d commits, at most %.1f s without one\n",
			began.UTC().Format(time.TimeOnly), phase.name, time.Since(began).Seconds(), commits, gap.Seconds())
		if commits == 0 || gap > maxCommitGap {
			failures = append(failures, fmt.Errorf("%s: got %d commits and a gap of %v, want some and at most %v", phase.name, commits, gap, maxCommitGap))
		}
	}
	l.stop()
	if n := l.invalidStates.Load(); n > 0 {
		failures = append(failures, fmt.Errorf("%d transactions failed with INVALID_TXN_STATE, want none", n))
	}
	return errors.Join(append(failures, f.verify(ctx, l))...)
}

func (f *faultRun) verify(ctx context.Context, l *ledger) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	if _, err := f.cli(ctx, "cluster health --wait"); err != nil {
		return err
	}
	for _, b := range f.cluster.Nodes {
		if b.Ended() {
			return fmt.Errorf("%s has exited", b.Name)
		}
	}
	return l.verify(ctx, f.cluster.Nodes)
}

// awaitRoutes waits until each topic sends about the expected share of its replication through the bucket. Without this
// evidence, the faults might meet links only.
func (f *faultRun) awaitRoutes(ctx context.Context) error {
	expected := map[string][2]float64{"link": {0, 0}, "mixed": {0.3, 0.6}, "bucket": {0.8, 1}}
	for deadline := time.Now().Add(routeTimeout); ; {
		bill, err := f.counted(ctx, 3*time.Second, f.topics...)
		unexpected := slices.ContainsFunc(bill.Topics, func(t countedTopic) bool {
			if t.LatencyLimited { // these producers wait for each transaction
				return t.Replication.Bucket < expected["mixed"][0]*(t.Replication.Bucket+t.Replication.CrossZone)
			}
			share, want := t.Replication.Bucket/max(t.Replication.Bucket+t.Replication.CrossZone, 1), expected[f.wanted[t.Topic]]
			return share < want[0] || share > want[1]
		})
		if err == nil && !unexpected {
			return nil
		}
		if ctx.Err() != nil || time.Now().After(deadline) {
			return fmt.Errorf("got the traffic %+v and error %v, want the routes %v", bill.Topics, err, f.wanted)
		}
	}
}

func (f *faultRun) killBroker(ctx context.Context, id int) error {
	b := f.cluster.Nodes[id-1]
	if err := b.Kill(); err != nil {
		return err
	}
	if err := ctxtime.Sleep(ctx, brokerDowntime); err != nil {
		return err
	}
	if err := b.Start(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return b.WaitReady(ctx)
}

// setNextRoutes gives each topic the next of the routes.
func (f *faultRun) setNextRoutes(ctx context.Context) error {
	for _, topic := range f.topics {
		next := f.routes[(slices.Index(f.routes, f.wanted[topic])+1)%len(f.routes)]
		if next == f.wanted[topic] {
			continue
		}
		if _, err := f.cli(ctx, "config alter topic %s --set replication.route=%s", topic, next); err != nil {
			return err
		}
		f.wanted[topic] = next
	}
	return nil
}

func (f *faultRun) rotateRoutes(ctx context.Context) error {
	if err := f.setNextRoutes(ctx); err != nil {
		return err
	}
	return f.awaitRoutes(ctx)
}

func (f *faultRun) rotateAndKill(ctx context.Context) error {
	if err := f.setNextRoutes(ctx); err != nil {
		return err
	}
	if err := f.killBroker(ctx, 3); err != nil {
		return err
	}
	return f.awaitRoutes(ctx)
}

// freezeStore is the first half of the outage: connections stay open, and get no response.
func (f *faultRun) freezeStore(ctx context.Context) error {
	if err := f.store.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	if err := ctxtime.Sleep(ctx, f.outage/2); err != nil {
		return err
	}
	health, _ := f.cli(ctx, "cluster health") // it fails if it finds a problem
	routed := slices.ContainsFunc(f.routes, func(route string) bool { return route != "link" })
	if routed && !bytes.Contains(health, []byte("over the link instead of the bucket")) {
		return fmt.Errorf("cluster health says %q, want the fallback to links", health)
	}
	return nil
}

// killStore is the second half of the outage: connections are closed at once.
func (f *faultRun) killStore(ctx context.Context) error {
	end := time.Now().Add(f.outage / 2)
	if err := f.store.Kill(); err != nil {
		return err
	}
	if err := f.killBroker(ctx, 2); err != nil {
		return err
	}
	if err := ctxtime.Sleep(ctx, time.Until(end)); err != nil {
		return err
	}
	if err := f.store.Start(ctx); err != nil {
		return err
	}
	return f.store.WaitReady(ctx)
}
