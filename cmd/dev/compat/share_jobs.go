//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"millrace/internal/system/ctxtime"
)

// jobLibraries are the clients whose workers run the job matrix, at their defaults.
var jobLibraries = []struct {
	name    string
	install func(context.Context) (startShareClient, error)
}{
	{"Java", javaShares},
	{"librdkafka", librdkafkaShares},
	{"franz-go", franzShares},
	{"HTTP", httpShares},
	{"HTTP beside Java", httpAndJavaShares},
}

// jobLoad is one case of the job matrix: a backlog of an ordered group.
type jobLoad struct {
	takes               time.Duration
	workers, jobs, keys int
	zipf                bool
}

func (l jobLoad) String() string {
	if l.zipf {
		return fmt.Sprintf("jobs of %v with Zipf keys", l.takes)
	}
	return fmt.Sprintf("jobs of %v with uniform keys", l.takes)
}

// steadyLoads run without faults, and killLoads while a broker is killed.
var (
	steadyLoads = []jobLoad{
		{takes: time.Millisecond, workers: 4, jobs: 4000, keys: 500},
		{takes: time.Millisecond, workers: 4, jobs: 4000, keys: 500, zipf: true},
		{takes: 100 * time.Millisecond, workers: 20, jobs: 4000, keys: 2000},
		{takes: 100 * time.Millisecond, workers: 20, jobs: 2000, keys: 2000, zipf: true},
		{takes: 5 * time.Second, workers: 20, jobs: 100, keys: 100},
		{takes: 5 * time.Second, workers: 8, jobs: 40, keys: 100, zipf: true},
	}
	killLoads = []jobLoad{
		{takes: time.Millisecond, workers: 2, jobs: 10_000, keys: 500},
		{takes: 100 * time.Millisecond, workers: 4, jobs: 600, keys: 200, zipf: true},
		{takes: 5 * time.Second, workers: 4, jobs: 20, keys: 20},
	}
)

// installJobMatrix prepares the scenario in which each library works off backlogs of short and long jobs.
func installJobMatrix(ctx context.Context) (runner, error) {
	var libraries []orderedLibrary
	var names []string
	for _, l := range jobLibraries {
		start, err := l.install(ctx)
		if err != nil {
			return nil, err
		}
		libraries = append(libraries, orderedLibrary{l.name, start})
		names = append(names, l.name)
	}
	return func(ctx context.Context, p *place, r *report) {
		r.is(strings.Join(names, ", "))
		check := func(name, detail string, m jobMatrix) {
			m.p = &place{name: threeNodes, factor: 3, areas: p.areas, binary: p.binary}
			r.check(ctx, m.p, shareArea, name, func(ctx context.Context) (string, error) {
				return "jobs of 1 ms, 100 ms and 5 s in six partitions, uniform and Zipf keys: " + detail,
					onOwnCluster(ctx, m.p, func(admin *cluster) error { return m.run(ctx, admin) })
			})
		}
		for i, l := range libraries {
			check("jobs of "+l.name, "each runs once, in order",
				jobMatrix{libraries: libraries[i : i+1], loads: steadyLoads})
		}
		check("jobs through a kill", "none is lost, or begins before the one before it has ended",
			jobMatrix{libraries: libraries, loads: killLoads, kills: true})
	}, nil
}

// jobMatrix runs each of some loads with each of some libraries, side by side on one cluster.
type jobMatrix struct {
	p         *place
	libraries []orderedLibrary
	loads     []jobLoad
	kills     bool
}

func (m *jobMatrix) run(ctx context.Context, admin *cluster) error {
	ctx, workers := newShareWorkers(ctx)
	defer workers.stop()
	var runs []*jobRun
	for _, l := range m.libraries {
		client, err := l.start(ctx, m.p, l.name)
		if err != nil {
			return err
		}
		workers.clients = append(workers.clients, client)
		for _, load := range m.loads {
			run := newJobRun(l.name, load, newShareQueue(m.p, client, admin, fmt.Sprint("jobs-", len(runs))))
			runs = append(runs, run)
			if err := run.create(ctx); err != nil {
				return err
			}
			workers.start(run.name, load.workers, func() error { return run.work(ctx) })
		}
	}
	forAll := func(step func(*jobRun, context.Context) error) func() error {
		return func() (all error) {
			for _, run := range runs {
				if err := step(run, ctx); err != nil {
					all = errors.Join(all, fmt.Errorf("%s: %w", run.name, err))
				}
			}
			return all
		}
	}
	err := steps(forAll((*jobRun).awaitWorkers), forAll((*jobRun).produce), func() error { return m.kill(ctx) },
		forAll((*jobRun).awaitFinished), forAll(func(r *jobRun, _ context.Context) error { return r.check(m.kills) }))
	return errors.Join(err, context.Cause(ctx))
}

// kill kills a broker for good while the workers hold jobs, if the matrix has that fault.
func (m *jobMatrix) kill(ctx context.Context) error {
	if !m.kills {
		return nil
	}
	if err := ctxtime.Sleep(ctx, 2*time.Second); err != nil {
		return err
	}
	return m.p.cluster.Nodes[1].Kill()
}
