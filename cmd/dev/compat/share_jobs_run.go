//go:build linux

package main

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/system/ctxtime"
)

const (
	jobPartitions = 6
	// settlingPolls is how many empty polls give a worker the time to join its group.
	settlingPolls = 10
)

// timedJob is a job with the times of its first run.
type timedJob struct {
	key, runs    int
	began, ended time.Time
	// before is the job that precedes it with its key, or nil.
	before *timedJob
}

// jobRun is one load of the job matrix, worked off by one library.
type jobRun struct {
	name  string
	load  jobLoad
	queue *shareQueue
	// settled counts the workers that have made settlingPolls.
	settled  atomic.Int64
	produced time.Time

	mu sync.Mutex
	// jobs are in the order in which they are produced. The value of each is its index.
	jobs []*timedJob
}

func newJobRun(library string, load jobLoad, queue *shareQueue) *jobRun {
	r := &jobRun{name: fmt.Sprint(library, ", ", load), load: load, queue: queue}
	random := rand.New(rand.NewPCG(1, 2))
	zipf := rand.NewZipf(random, 1.1, 4, uint64(load.keys-1))
	last := map[int]*timedJob{}
	for range load.jobs {
		key := random.IntN(load.keys)
		if load.zipf {
			key = int(zipf.Uint64())
		}
		last[key] = &timedJob{key: key, before: last[key]}
		r.jobs = append(r.jobs, last[key])
	}
	return r
}

// create creates the topic, and a group with the default lock duration.
func (r *jobRun) create(ctx context.Context) error {
	return r.queue.create(ctx, jobPartitions, 0, "millrace.share.order=key", "share.record.lock.duration.ms=30000")
}

// work is a worker that runs the jobs of a poll one after another. It returns only with an error.
func (r *jobRun) work(ctx context.Context) error {
	m, err := r.queue.client.join(ctx, memberOptions{group: r.queue.group, topic: r.queue.topic, implicit: true})
	if err != nil {
		return err
	}
	defer m.close(ctx) //nolint:errcheck // the run has ended
	for polls := 0; ctx.Err() == nil; polls++ {
		if polls == settlingPolls {
			r.settled.Add(1)
		}
		got, err := m.poll(ctx)
		if err != nil {
			return err
		}
		for _, d := range got {
			if err := r.runJob(ctx, d); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

func (r *jobRun) runJob(ctx context.Context, d delivery) error {
	n, err := strconv.Atoi(d.value)
	if err != nil || n < 0 || n >= len(r.jobs) {
		return fmt.Errorf("%+v was never produced", d)
	}
	began := time.Now()
	if err := ctxtime.Sleep(ctx, r.load.takes); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	j := r.jobs[n]
	j.runs++
	if j.runs == 1 {
		j.began, j.ended = began, time.Now()
	}
	return nil
}

func (r *jobRun) awaitWorkers(ctx context.Context) error {
	return until(ctx, "the workers poll", func() (bool, error) {
		return r.settled.Load() == int64(r.load.workers), nil
	})
}

func (r *jobRun) produce(ctx context.Context) error {
	var records []*kgo.Record
	for n, j := range r.jobs {
		records = append(records, &kgo.Record{
			Partition: int32(j.key % jobPartitions), Key: fmt.Append(nil, "key-", j.key), Value: fmt.Append(nil, n),
		})
	}
	r.produced = time.Now()
	return r.queue.produce(ctx, records...)
}

func (r *jobRun) awaitFinished(ctx context.Context) error {
	return until(ctx, "the group has finished all jobs", func() (bool, error) {
		err := r.queue.finished(ctx)
		return err == nil, err
	})
}

// check wants every job run after the one before it, and only once unless repeats is set. It prints the figures.
func (r *jobRun) check(repeats bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	repeated, took := 0, time.Duration(0)
	for n, j := range r.jobs {
		switch {
		case j.runs == 0 || (j.runs > 1 && !repeats):
			return fmt.Errorf("job %d ran %d times, want once", n, j.runs)
		case j.before != nil && j.began.Before(j.before.ended):
			return fmt.Errorf("job %d began %v before the one before it had ended", n, j.before.ended.Sub(j.began))
		}
		repeated += j.runs - 1
		took = max(took, j.ended.Sub(r.produced))
	}
	fmt.Printf("%s: %d jobs in %.1f s, %d repeated; %d workers busy for %.2f of the time while keys were ready\n",
		r.name, len(r.jobs), took.Seconds(), repeated, r.load.workers, r.busyRatio())
	return nil
}

// busyRatio divides the time spent on jobs by the time for which workers had a running or ready job each. A job is
// ready from the moment at which the one before it ends, so the acknowledgement's round trip counts as idle time.
func (r *jobRun) busyRatio() float64 {
	var busy, possible time.Duration
	ends := map[int]time.Duration{}
	for _, j := range r.jobs {
		busy += j.ended.Sub(j.began)
		ends[j.key] = j.ended.Sub(r.produced)
	}
	// Each key has a running or ready job until its end, so the keys that end last determine the sum.
	for _, end := range slices.Sorted(maps.Values(ends))[max(len(ends)-r.load.workers, 0):] {
		possible += end
	}
	return float64(busy) / float64(possible)
}
