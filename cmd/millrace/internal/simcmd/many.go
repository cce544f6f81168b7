package simcmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/sim/story"
)

// onceEnvironment is for workers that run each seed once. A simulation is single-threaded and there is one job per core, so
// background GC threads would only interfere. A collector decides when garbage is collected, and the memory limit is a
// fallback. madvdontneed=0 makes released memory cheap to reuse, and stacks that shrank would only grow again.
var onceEnvironment = []string{"GOGC=off", "GOMEMLIMIT=1000MiB", "GOMAXPROCS=1", "GODEBUG=madvdontneed=0,gcshrinkstackoff=1"}

// twiceEnvironments are the two worker environments of --twice. The second collects garbage often, on other threads.
var twiceEnvironments = [][]string{onceEnvironment, {"GOGC=20", "GOMAXPROCS=3"}}

// pool runs seeds in several processes.
type pool struct {
	ctx  context.Context
	jobs int
}

// job is a seed and the kind of worker to run it.
type job struct {
	seed uint64
	kind int
}

// each runs the jobs from next in workers of their kind until next is exhausted. Calls of took are serialized.
func (p pool) each(kinds []workerKind, next func() (job, bool), took func(simReport)) error {
	var all sync.WaitGroup
	var mu sync.Mutex
	var failed error
	for range max(1, p.jobs) {
		all.Go(func() {
			workers := make([]*worker, len(kinds))
			defer func() {
				for _, w := range workers {
					if w != nil {
						w.stop()
					}
				}
			}()
			for {
				mu.Lock()
				x, more := next()
				more = more && failed == nil && p.ctx.Err() == nil
				mu.Unlock()
				if !more {
					return
				}
				if workers[x.kind] == nil {
					var err error
					if workers[x.kind], err = startWorker(p.ctx, kinds[x.kind]); err != nil {
						mu.Lock()
						failed = err
						mu.Unlock()
						return
					}
				}
				r, ok := workers[x.kind].run(x.seed)
				if !ok {
					workers[x.kind] = nil
				}
				mu.Lock()
				if p.ctx.Err() == nil {
					took(r)
				}
				mu.Unlock()
			}
		})
	}
	all.Wait()
	if failed == nil {
		failed = p.ctx.Err()
	}
	return failed
}

// counter yields a job for each of a shard's seeds in an inclusive range and every kind of worker.
func counter(from, to uint64, part shard, kinds int) func() (job, bool) {
	next, left := job{seed: from + uint64(part.Index-1)}, part.size(from, to)
	return func() (job, bool) {
		if left == 0 {
			return job{}, false
		}
		x := next
		if next.kind++; next.kind == kinds {
			left--
			next = job{seed: next.seed + uint64(part.Count)}
		}
		return x, true
	}
}

// simMany runs a range of seeds in worker processes, each once or twice, and prints a summary.
func (s *simulation) simMany(ctx context.Context, from, to uint64) error {
	began := time.Now()
	first := make(map[uint64]simReport)
	failed := make(map[uint64]string)
	reports := make(map[uint64]*story.Report)
	var partings []divergence
	total := newSummary()
	fail := func(r simReport, what string) {
		if failed[r.Seed] == "" {
			failed[r.Seed] = what
			if r.Report != nil {
				reports[r.Seed] = r.Report
			}
			s.printFailure(r.Seed, what, r.Report)
			s.savePlan(s.generate(r.Seed), "")
		}
	}
	var done atomic.Int64
	took := func(r simReport) {
		done.Add(1)
		total.add(r)
		if r.Error != "" {
			fail(r, r.Error)
		}
		before, again := first[r.Seed]
		if !again {
			first[r.Seed] = r
			return
		}
		if before.Hash != r.Hash || before.Events != r.Events {
			where := findDivergence(before, r)
			partings = append(partings, where)
			fail(r, where.String())
		}
		first[r.Seed] = simReport{Hash: r.Hash}
	}
	kinds, seeds := s.kinds(), int(s.shard.size(from, to))
	if seeds == 0 { // no error, because sim merge needs the report of every shard
		fmt.Fprintf(s.Err, "warning: shard %v has none of the seeds %d-%d, so this run checks nothing\n", s.shard, from, to)
	}
	progress := cli.Progress{Noun: "run", Done: &done}
	progress.SetGoal(int64(seeds)*int64(len(kinds)), 0)
	stop := s.ShowProgress(progress)
	err := (pool{ctx, s.jobs}).each(kinds, counter(from, to, s.shard, len(kinds)), took)
	stop()
	if err != nil {
		return err
	}
	s.reportDivergences(ctx, partings)
	header, err := s.shardHeader(campaign{From: from, To: to})
	if err != nil {
		return err
	}
	elapsed := time.Since(began)
	if header != nil {
		header.Summary, header.Elapsed = total, elapsed
	}
	verdict := s.reportSeeds(seedResults{seeds, failed, reports, total, elapsed}, header)
	if err := s.examine(ctx, from, slices.Sorted(maps.Keys(failed))); err != nil {
		return err
	}
	return verdict
}

// examine applies the flags of a single run to a range. It shrinks the first failed seed. It records that seed too, or
// the first of the range if none failed.
func (s *simulation) examine(ctx context.Context, seed uint64, failed []uint64) error {
	if len(failed) > 0 {
		seed = failed[0]
	}
	if s.shrink && len(failed) > 0 {
		if _, err := s.shrinkAndSave(ctx, s.generate(seed)); err != nil {
			s.Note("seed %d was not shrunk: %v", seed, err)
		}
	}
	if s.trace == "" && s.log == "" && s.history == "" {
		return nil
	}
	s.Note("recording seed %d", seed)
	_, err := s.runRecorded(s.generate(seed))
	return err
}

// seedResults is the outcome of a range of seeds.
type seedResults struct {
	seeds   int
	failed  map[uint64]string
	reports map[uint64]*story.Report // of the failed seeds that have one
	total   *summary
	elapsed time.Duration
}

// reportSeeds prints the results, and fails if a seed did. header is nil unless they are those of a shard.
func (s *simulation) reportSeeds(r seedResults, header *shardHeader) error {
	total, failed := r.total, r.failed
	if s.JSON {
		out := map[string]any{"passed": r.seeds - len(failed), "failed": len(failed), "failures": failed, "fired": times(total.Fired),
			"reached": times(total.Reached), "never_fired": total.unfired(), "virtual_ns": total.Virtual, "cpu_ns": total.CPU,
			"acked": total.Acked, "answered": total.Answered, "never_met": total.unmet(), "exemptions": total.Exemptions}
		if len(r.reports) > 0 {
			out["reports"] = r.reports
		}
		if header != nil {
			out["shard"] = header
		}
		if err := s.PrintJSON(out); err != nil {
			return err
		}
	} else {
		if s.counters {
			total.printCounters(s.Out)
		}
		total.print(s.Out, r.elapsed, s.beyond)
		for _, seed := range slices.Sorted(maps.Keys(failed)) {
			s.Note("failed: %s", s.command(seed))
		}
		fmt.Fprintf(s.Out, "%d passed, %d failed\n", r.seeds-len(failed), len(failed))
	}
	if len(failed) > 0 {
		return &cli.Failure{Exit: cli.ExitFailed, Message: fmt.Sprintf("%d seeds failed", len(failed))}
	}
	return nil
}

// kinds are the workers that run each seed.
func (f *simFlags) kinds() (kinds []workerKind) {
	environments := [][]string{onceEnvironment}
	if f.twice {
		environments = twiceEnvironments
	}
	for _, env := range environments {
		kinds = append(kinds, workerKind{f.generator, f.mutant, env})
	}
	return kinds
}
