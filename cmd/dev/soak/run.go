//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/system/ctxtime"
)

const (
	month  = 30
	minDay = 40 * time.Second
	// warmUpDays are not judged: retention has not begun yet, and the disks are filled at their end.
	warmUpDays = 3
	// minMinutes gives enough samples even if the days take half as long again as planned.
	minMinutes = int((warmUpDays + minSamples) * minDay * 3 / 2 / time.Minute)
)

// run is the state of one soak test.
type run struct {
	options
	cluster   *cluster
	workloads []workload
	// day is the planned length of a day.
	day   time.Duration
	began time.Time

	samples  samples
	progress *progress
	// history has the progress at the end of each day.
	history []map[string]int64
}

func soak(ctx context.Context, o options) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	dir, err := createRunDirectory(o.dir)
	if err != nil {
		return err
	}
	r := &run{options: o, cluster: &cluster{binary: o.broker, dir: dir}, day: max(o.duration/month, minDay), began: time.Now(),
		progress: &progress{counts: map[string]int64{}}}
	defer r.cluster.close()
	r.workloads = []workload{
		&stream{topic: "events", retention: r.day, progress: r.progress},
		&stream{topic: "archive", retention: 2 * r.day, tiered: true, progress: r.progress},
		// The live data of customers is larger than the free space. It becomes dirty enough about every other day.
		&compacted{topic: "customers", keys: 7000, valueBytes: 16 * kib, dirtyRatio: 0.05, interval: r.day / 120, progress: r.progress},
		&compacted{topic: "sessions", keys: 1000, valueBytes: 2 * kib, dirtyRatio: 0.1, interval: 250 * time.Millisecond, progress: r.progress},
		&transactions{progress: r.progress},
		&queue{retention: patience + r.day, progress: r.progress},
		&churn{progress: r.progress},
	}
	fmt.Printf("soak: %v in days of %v; logs and samples are in %s\n", o.duration, r.day, dir)
	err = r.runDays(ctx)
	if ctx.Err() != nil {
		err = errors.New("interrupted")
	} else if exit := r.cluster.exited(); exit != nil {
		err = exit // the cause of whatever else failed
	}
	return errors.Join(err, r.report(err == nil))
}

func createRunDirectory(parent string) (string, error) {
	parent, err := filepath.Abs(parent)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	return os.MkdirTemp(parent, time.Now().Format("20060102-150405-"))
}

func (r *run) runDays(ctx context.Context) error {
	if err := r.cluster.start(ctx); err != nil {
		return err
	}
	if err := r.startWorkloads(ctx, workload.prepare)(); err != nil {
		return err
	}
	for day := 1; time.Since(r.began)+r.day/2 < r.duration; day++ {
		if err := r.runDay(ctx, day); err != nil {
			return fmt.Errorf("day %d: %w", day, err)
		}
	}
	return nil
}

// startWorkloads runs a step of all workloads concurrently, each with a new client. The first failure cancels the others, and wait
// returns it.
func (r *run) startWorkloads(ctx context.Context, step func(workload, context.Context, *kgo.Client) error) (wait func() error) {
	ctx, cancel := context.WithCancelCause(ctx)
	var group sync.WaitGroup
	for _, w := range r.workloads {
		group.Go(func() {
			client, err := newClient()
			if err != nil {
				cancel(err)
				return
			}
			defer client.Close()
			if err := step(w, ctx, client); err != nil {
				cancel(err)
			}
		})
	}
	return func() error {
		defer cancel(nil)
		group.Wait()
		return context.Cause(ctx)
	}
}

func (r *run) runDay(ctx context.Context, day int) error {
	end := time.Now().Add(r.day)
	restart, err := r.loadAndRestart(ctx, day)
	if err != nil {
		return err
	}
	rack := rackName(1 + day%brokers)
	wait := r.startWorkloads(ctx, func(w workload, ctx context.Context, client *kgo.Client) error { return w.compare(ctx, client, rack) })
	if err := wait(); err != nil {
		return err
	}
	window := r.day / 8
	if err := ctxtime.Sleep(ctx, max(time.Until(end)-window, window)); err != nil {
		return err
	}
	if day == warmUpDays {
		for _, n := range r.cluster.nodes {
			if err := n.disk.fill(); err != nil {
				return fmt.Errorf("fill the disk of %s: %w", n.Name, err)
			}
		}
	}
	if err := r.samples.take(ctx, r.cluster, window); err != nil {
		return err
	}
	r.history = append(r.history, r.progress.snapshot())
	r.printDay(day, restart)
	label := "last"
	if day <= warmUpDays {
		label = "first"
	}
	return saveProfiles(ctx, r.cluster.nodes[0], r.cluster.dir, label)
}

// loadAndRestart runs the workloads for half a day, or until the restarted brokers are in sync if that takes longer.
func (r *run) loadAndRestart(ctx context.Context, day int) (restart string, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := make(chan struct{})
	wait := r.startWorkloads(ctx, func(w workload, ctx context.Context, client *kgo.Client) error { return w.load(ctx, client, stop) })
	end := time.Now().Add(r.day / 2)
	if err := ctxtime.Sleep(ctx, r.day/8); err != nil {
		return "", err
	}
	restart, err = r.cluster.restart(ctx, day, r.swaps)
	if err != nil {
		return "", err
	}
	if err := ctxtime.Sleep(ctx, time.Until(end)); err != nil {
		return "", err
	}
	close(stop)
	return restart, wait()
}
