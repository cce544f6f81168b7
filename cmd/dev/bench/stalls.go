//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"time"

	"millrace/cmd/internal/loopdisk"
	"millrace/internal/system/ctxtime"
)

const (
	// betweenStalls is the time from the end of one disk's stall to the start of the next disk's.
	betweenStalls = 850 * time.Millisecond
	// The load of `bench stalls` stays below both rates.
	stallsRecordsPerSecond = 300
	stallsBytesPerSecond   = 6e6
)

// stallsRun is one run of `bench stalls`: three disks stall in turn, so that a majority is always fast.
type stallsRun struct {
	testbedOptions
	stall, duration time.Duration
	sizes           []int
	volumes         []*loopdisk.Volume
	group           *cgroup
}

func runStalls(ctx context.Context, args []string) error {
	var r stallsRun
	flags := flag.NewFlagSet("stalls", flag.ExitOnError)
	r.register(flags)
	flags.DurationVar(&r.stall, "stall", 150*time.Millisecond, "length of a stall")
	flags.DurationVar(&r.duration, "duration", 30*time.Second, "measured time with stalls, for each size; half as much is measured before and after")
	sizes := flags.String("sizes", "1000,200000", "bytes of a record")
	flags.Parse(args) //nolint:errcheck // it exits
	for text := range strings.SplitSeq(*sizes, ",") {
		size, err := strconv.Atoi(text)
		if err != nil || size < 16 || size > 1e6 {
			return fmt.Errorf("--sizes: got %q, want numbers from 16 to 1000000", text)
		}
		r.sizes = append(r.sizes, size)
	}
	if round := 3 * (r.stall + betweenStalls); r.duration < round {
		return fmt.Errorf("--duration must be at least %v, so that each disk stalls", round)
	}
	return r.with(ctx, 3, func(t *testbed) error { return r.measure(ctx, t) })
}

func (r *stallsRun) measure(ctx context.Context, t *testbed) (err error) {
	if r.group, err = newCgroup("blkio"); err != nil {
		return err
	}
	t.onClose(r.group.remove)
	for _, b := range t.Nodes {
		path := t.mountPoint(b)
		v, err := loopdisk.NewVolume(path+".image", path, testbedDiskBytes)
		if err != nil {
			return err
		}
		t.onClose(v.Close)
		r.volumes = append(r.volumes, v)
	}
	if err := t.start(ctx); err != nil {
		return err
	}
	for _, pid := range t.Pids() {
		if err := r.group.add(pid); err != nil {
			return err
		}
	}
	fmt.Printf("three brokers whose disks stall for %v in turn; %v with stalls, and the better %v without, before or after\n\n", r.stall, r.duration, r.duration/2)
	fmt.Println("| record bytes | until | p50 ms: without stalls, with | p99 ms: without stalls, with | ratio of p99 | leader changes |")
	fmt.Println("|---:|---|---:|---:|---:|---:|")
	for i, size := range r.sizes {
		rate := min(stallsRecordsPerSecond, stallsBytesPerSecond/float64(size))
		calm, err := t.probe(fmt.Sprint("before-", i), size, rate, r.duration/2).latencyBeside(ctx, undisturbed)
		if err != nil {
			return err
		}
		stalled, changes, err := t.disturbedLatency(ctx, t.probe(fmt.Sprint("stalled-", i), size, rate, r.duration), r.stallInTurn)
		if err != nil {
			return err
		}
		after, err := t.probe(fmt.Sprint("after-", i), size, rate, r.duration/2).latencyBeside(ctx, undisturbed)
		if err != nil {
			return err
		}
		// A baseline that the cluster's start or another program has disturbed would flatter the ratio.
		if after.IntendedAckP99 < calm.IntendedAckP99 {
			calm = after
		}
		printLatencies(strconv.Itoa(size), calm, stalled, strconv.Itoa(changes))
	}
	return nil
}

func (r *stallsRun) stallInTurn(ctx context.Context) error {
	for turn := 0; ctxtime.Sleep(ctx, betweenStalls) == nil; turn++ {
		v := r.volumes[turn%len(r.volumes)]
		if err := r.group.holdReads(v.Device, true); err != nil {
			return err
		}
		if err := errors.Join(v.Freeze(r.stall), r.group.holdReads(v.Device, false)); err != nil {
			return err
		}
	}
	return nil
}
