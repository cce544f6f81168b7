package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	// workName names the topic and the group of checkWork.
	workName = "work"
	workLock = 12 * time.Second
	// workWait is the wait of a worker that asks brokers in turn. idleBound, which is shorter, is how long a worker may
	// be idle beside a ready key.
	workWait  = 4 * time.Second
	idleBound = 3 * time.Second
)

// workLoad is a backlog for workers that ask for 500 records, run them one after another, and acknowledge them with
// their next fetch, as applications do at their clients' defaults.
type workLoad struct {
	partitions, workers int
	// The jobs go round the keys, and are followed by late ones that each have a key of their own.
	jobs, keys, late int
	// takes is the duration of a job, and firstTakes that of the first one if it is longer.
	takes, firstTakes time.Duration
	unordered         bool
	// parallel makes the workers fetch from all brokers at once.
	parallel bool
	// budget, if not 0, is the memory for key indexes. The load then ends after a few jobs of each key.
	budget int
}

var workLoads = map[string]workLoad{
	"long jobs": {partitions: 1, workers: 1, jobs: 60, keys: 50, takes: 300 * time.Millisecond},
	"parallel":  {partitions: 3, workers: 2, jobs: 18, keys: 12, takes: 1200 * time.Millisecond, parallel: true},
	"unordered": {partitions: 1, workers: 1, jobs: 30, keys: 30, takes: 450 * time.Millisecond, unordered: true},
	"slow job":  {partitions: 3, workers: 3, jobs: 30, keys: 30, takes: time.Millisecond, firstTakes: 7 * time.Second},
	"hot key":   {partitions: 3, workers: 1, jobs: 15, keys: 1, takes: time.Millisecond},
	"burst":     {partitions: 1, workers: 2, jobs: 96, keys: 8, late: 3, takes: 100 * time.Millisecond},
	"memory":    {partitions: 3, workers: 2, jobs: 2400, keys: 6, takes: 20 * time.Millisecond, budget: 16 << 10},
}

// workJob is a job of a workLoad. Its value is its index.
type workJob struct {
	key   int
	takes time.Duration
	// next is the following job of its key, or nil.
	next *workJob
	// ready is when the job before it was acknowledged, and 0 until then. A key's first job is ready once all jobs are
	// produced, and has host.Never before.
	ready      host.Instant
	deliveries int
	// ran is set once it has run in a fetch that fitted its lock.
	ran bool
	// mayRepeat is set if its last delivery was its worker's first to outlast the lock.
	mayRepeat bool
}

// workRun is the state of checkWork.
type workRun struct {
	workLoad
	w    *queueWorkload
	list []*workJob
	// runs counts the jobs that have run, and settled the workers that have fetched from every partition.
	runs, settled, running int
	// disturbed is set once a worker has lost a session or a leader.
	disturbed, done, failed bool
}

// checkWork checks Q14 to Q16 in the healed cluster.
func (w *queueWorkload) checkWork(c *client.Client) bool {
	t := w.t
	if w.plan.Work == "" {
		return true
	}
	r := &workRun{workLoad: workLoads[w.plan.Work], w: w}
	if !r.create(c) {
		return false
	}
	for i := range r.workers {
		name := fmt.Sprint("worker-", i)
		r.running++
		t.host.Tasks.Go(name, r.newWorker(name).run)
	}
	ok := r.await(checks.Q9, "the workers do not fetch", func() bool { return r.settled == r.workers }) &&
		r.produce(c) && r.awaitJobs()
	r.done = true
	if ok && !r.disturbed {
		w.reached["undisturbed work: "+w.plan.Work]++
	}
	return ok && r.await(checks.Q9, "the workers do not stop", func() bool { return r.running == 0 })
}

func (r *workRun) create(c *client.Client) bool {
	w, t := r.w, r.w.t
	var err error
	w.work, err = t.createTopic(c, TopicPlan{
		Name: workName, Partitions: int32(r.partitions), Replicas: t.plan.workloadReplicas(),
		Configs: []string{"internal.segment.bytes", "65536", "max.message.bytes", "65536"},
	})
	if err != nil {
		t.violate(checks.D18, "create topic %s: %w", workName, err)
		return false
	}
	group := ShareGroupPlan{Lock: workLock, Limit: 10, Ordered: !r.unordered}
	// Real clients send heartbeats from another thread, but these workers only between their fetches.
	configs := append(group.configs(), "share.session.timeout.ms", "60000")
	ok := w.retry(c, "configuring "+workName, func() error { return c.AlterGroup(workName, configs...) })
	w.awaitCatalog()
	return ok
}

func (r *workRun) produce(c *client.Client) bool {
	clock := r.w.t.host.Clock
	records := make([][]client.Record, r.partitions)
	var firsts []*workJob
	for i := range r.jobs + r.late {
		j := &workJob{key: i, takes: r.takes}
		if i >= r.keys && i < r.jobs {
			j.key = i % r.keys
			r.list[i-r.keys].next = j
		} else {
			j.ready = host.Never
			firsts = append(firsts, j)
		}
		r.list = append(r.list, j)
		records[j.key%r.partitions] = append(records[j.key%r.partitions], client.Record{
			Key: fmt.Append(nil, j.key), Value: fmt.Append(nil, i), Timestamp: clock.Wall().UnixMilli(),
		})
	}
	r.list[0].takes = max(r.takes, r.firstTakes)
	producer := client.NewProducer(c, client.ProducerOptions{
		Idempotent: true, Acks: -1, Delivery: progressTimeout, Done: func(b *client.Batch) {
			if b.Outcome != client.Acked {
				r.stopf(checks.Q9, "producing does not succeed within %v: %v", progressTimeout, b.Err)
			}
		},
	})
	for partition, all := range records {
		for some := range slices.Chunk(all, 200) {
			producer.Send(&client.Batch{Topic: workName, Partition: int32(partition), Records: some})
			for producer.Pump() {
			}
		}
	}
	for _, j := range firsts {
		j.ready = clock.Now()
	}
	return !r.failed
}

// awaitJobs waits until the jobs have run within their locks.
func (r *workRun) awaitJobs() bool {
	finished := func(jobs []*workJob) func() bool {
		return func() bool { return all(jobs, func(j *workJob) bool { return j.ran }) }
	}
	if r.budget == 0 {
		return r.await(checks.Q14, "the jobs are not finished", finished(r.list))
	}
	return r.await(checks.Q16, "a key does not progress", finished(r.list[:15*r.keys])) && r.checkMemory()
}

// checkMemory compares the key indexes of each broker with the budget.
func (r *workRun) checkMemory() bool {
	pending := 0
	for _, b := range r.w.t.liveBrokers() {
		running := b.running
		if !b.up() {
			continue
		}
		pending++
		b.node.Go("harness: metrics", func() {
			var used float64
			for _, metric := range running.Metrics() {
				for _, s := range metric.Samples {
					if metric.Name == "millrace_queue_key_index_bytes" && s.Labels[0][1] == workName {
						used += s.Value
					}
				}
			}
			if used > float64(r.budget) {
				r.stopf(checks.Q16, "%s has %v bytes of key indexes, want at most %d", b.node.Name(), used, r.budget)
			}
			pending--
		})
	}
	return r.await(checks.Q16, "a broker has no metrics", func() bool { return pending == 0 })
}

// await waits for a condition, and fails if no further job has run for several locks.
func (r *workRun) await(check *checks.Check, failure string, holds func() bool) bool {
	const patience = 5 * workLock
	clock := r.w.t.host.Clock
	for runs, since := r.runs, clock.Now(); !r.failed && !holds(); clock.Sleep(100 * time.Millisecond) {
		if r.runs > runs {
			runs, since = r.runs, clock.Now()
		} else if clock.Now().Sub(since) > patience {
			r.stopf(check, "%s: no progress for %v, after %d jobs", failure, patience, r.runs)
		}
	}
	return !r.failed
}

func (r *workRun) stopf(check *checks.Check, format string, args ...any) {
	if !r.failed {
		r.failed = true
		what := fmt.Sprintf(format, args...)
		r.w.t.violate(check, "share group %s with the load %q: %s", workName, r.w.plan.Work, what)
	}
}

// stopIfUndisturbed is stopf for what a lost session or leader can explain.
func (r *workRun) stopIfUndisturbed(check *checks.Check, format string, args ...any) {
	if !r.w.t.exempt(checks.ExemptDisturbedWork, r.disturbed) {
		r.stopf(check, format, args...)
	}
}
