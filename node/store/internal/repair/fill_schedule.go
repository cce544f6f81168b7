package repair

import (
	"errors"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	locks "millrace/internal/base/tasks"
	"millrace/node/host"
	"millrace/node/internal/holes"
	"millrace/node/shard"
	"millrace/node/store/internal/reassign"
	"millrace/partition"
)

// fillPool is a set of tasks for repairs. A job changes its pool when its work changes, so that neither a throttle nor
// an unreachable source occupies the tasks of other copies.
type fillPool uint8

const (
	// poolPrepare finds holes and sources, salvages and links. Every attempt starts there.
	poolPrepare fillPool = iota
	poolCopy
	poolThrottled
	fillPools
)

// fillPoolTasks is the size of each pool. The schedulers of the volume and the links limit what is in flight.
var fillPoolTasks = [fillPools]int{poolPrepare: 8, poolCopy: 8, poolThrottled: 2}

// rankEvery is how often all jobs are ranked again, since ISRs change.
const rankEvery = time.Second

// errSuspended ends an attempt that continues later, where it has stopped.
var errSuspended = errors.New("the copy is suspended")

// Filler repairs the incomplete partitions of a node. Its task schedules the jobs, and starts a task for each attempt.
type Filler struct {
	o        *Options
	scrubber *Scrubber
	waiter   host.Waiter // woken by requests and ended
	requests *host.Queue[fillRequest]
	// ended has the jobs whose attempt has returned.
	ended *host.Queue[*fillJob]
	known *host.Snapshot[ordered.Map[fillKey, *fillJob]]
	// rate is for Options.FillRate without throttles. throttled counts the tasks that share a throttle.
	rate      fillRate
	throttled *host.Counter
	// copying counts the tasks that copy a file, and started all jobs that have chosen a source.
	copying, started *host.Counter
	// links has the result of linkTo for each source.
	links     map[int32]*copyLink
	linksLock host.Mutex

	// The remaining fields belong to the scheduling task. jobs are in the order of their first requests.
	jobs     []*fillJob
	running  [fillPools][]*fillJob
	rankedAt host.Instant
	// unsaved is set if a job waits for a checkpoint that has only been requested as deferred.
	unsaved bool
}

// fillSchedule is the part of a job that belongs to the scheduling task.
type fillSchedule struct {
	rank    fillRank
	running bool
	// requested is the replica of a request that has arrived during the attempt, or nil.
	requested *shard.Shard
}

// NewFiller returns a filler that queues requests until Start.
func NewFiller(o *Options, scrubber *Scrubber) *Filler {
	t := o.Host.Tasks
	w := t.NewWaiter()
	return &Filler{
		o: o, scrubber: scrubber, waiter: w,
		requests: host.NewQueue[fillRequest](t, 1, w), ended: host.NewQueue[*fillJob](t, 1, w),
		known: host.NewSnapshot(t, &ordered.Map[fillKey, *fillJob]{}),
		rate:  fillRate{lock: locks.NewLock(t)}, throttled: host.NewCounter(t),
		copying: host.NewCounter(t), started: host.NewCounter(t),
		links: map[int32]*copyLink{}, linksLock: host.NewMutex(t),
	}
}

func (f *Filler) newJob(o fillRequest) *fillJob {
	t := f.o.Host.Tasks
	return &fillJob{
		fillRequest: o, source: -1, salvaged: map[[2]int64]bool{},
		suspend: host.NewCounter(t), progress: host.NewSnapshot(t, &fillProgress{}),
		report: host.NewSnapshot(t, &holes.Report{}), salvagedFiles: host.NewSnapshot(t, new([][2]int64)),
	}
}

// Fill requests the repair of a partition. Any task may call it.
func (f *Filler) Fill(shard *shard.Shard, id partition.ID) { f.requests.Post(fillRequest{shard, id}) }

// Start starts the scheduling task.
func (f *Filler) Start() { f.o.Tasks.StartWith("replica-repair", f.waiter, f.run) }

// run schedules the jobs until the node stops.
func (f *Filler) run(w host.Waiter) {
	for !f.o.Tasks.Stopped() {
		f.collect()
		requests, _ := f.requests.Drain(nil)
		for _, o := range requests {
			f.enqueue(o)
		}
		w.WaitUntil(f.schedule())
	}
	for f.collect(); f.busy(); f.collect() {
		w.Wait()
	}
	for _, j := range f.jobs {
		j.abandonCopy()
	}
}

func (f *Filler) busy() bool {
	return slices.ContainsFunc(f.running[:], func(jobs []*fillJob) bool { return len(jobs) > 0 })
}

func (f *Filler) enqueue(o fillRequest) {
	j, ok := f.known.Peek().Get(o.key())
	if !ok {
		j = f.newJob(o)
		f.known.Store(new(f.known.Peek().Set(o.key(), j)))
		f.jobs = append(f.jobs, j)
	}
	if j.running {
		j.requested = o.shard
		j.suspend.Add(1) // the holes or the urgency may have changed
		return
	}
	j.shard, j.requested, j.due, j.delay = o.shard, nil, f.o.Host.Clock.Now(), minFillBackoff
	j.pool, j.rank = poolPrepare, f.rankOf(j)
}

// collect takes back the jobs whose attempts have ended.
func (f *Filler) collect() {
	ended, _ := f.ended.Drain(nil)
	for _, j := range ended {
		same := func(o *fillJob) bool { return o == j }
		for pool := range f.running {
			f.running[pool] = slices.DeleteFunc(f.running[pool], same)
		}
		j.running, j.rank = false, f.rankOf(j)
		if j.outcome == fillAwaitsCheckpoint {
			f.unsaved = true
			f.o.Node.RequestDeferredCheckpoint()
		}
		switch {
		case j.requested != nil:
			f.enqueue(fillRequest{j.requested, j.id})
		case j.outcome == fillDone:
			f.known.Store(new(f.known.Peek().Delete(j.key())))
			f.jobs = slices.DeleteFunc(f.jobs, same)
		}
	}
}

// schedule starts and suspends attempts, and returns when it must run again.
func (f *Filler) schedule() host.Instant {
	now, next := f.o.Host.Clock.Now(), host.Never
	if now >= f.rankedAt.Add(rankEvery) {
		f.rankedAt = now
		for _, j := range f.jobs {
			j.rank = f.rankOf(j)
		}
	}
	var due [fillPools][]*fillJob
	for _, j := range f.jobs {
		switch {
		case j.running:
		case j.due > now:
			next = min(next, j.due)
		default:
			due[j.pool] = keepBest(j.pool, due[j.pool], j)
		}
	}
	for pool := range fillPools {
		f.schedulePool(pool, due[pool])
	}
	if f.busy() {
		return min(next, f.rankedAt.Add(rankEvery))
	}
	if f.unsaved && !reassign.HasManyMoves(f.o.Node.Catalog()) { // no further job could share the checkpoint
		f.o.Node.RequestCheckpoint()
	}
	f.unsaved = false
	return next
}

// keepBest inserts a job into a sorted list, after its equals, and keeps as many as a pool can run.
func keepBest(pool fillPool, best []*fillJob, j *fillJob) []*fillJob {
	at := len(best)
	for at > 0 && j.rank.compare(best[at-1].rank) < 0 {
		at--
	}
	best = slices.Insert(best, at, j)
	return best[:min(len(best), fillPoolTasks[pool])]
}

// schedulePool gives the tasks of a pool to the best of its running and due jobs.
func (f *Filler) schedulePool(pool fillPool, due []*fillJob) {
	wanted := due
	if pool != poolPrepare {
		wanted = nil
		for _, j := range slices.Concat(f.running[pool], due) {
			wanted = keepBest(pool, wanted, j)
		}
		// A less urgent copy would take a share of the disk.
		wanted = slices.DeleteFunc(wanted, func(j *fillJob) bool { return j.rank.urgency < wanted[0].rank.urgency })
		for _, j := range f.running[pool] {
			if !slices.Contains(wanted, j) {
				j.suspend.Add(1)
			}
		}
	}
	for _, j := range wanted {
		if j.running || len(f.running[pool]) == fillPoolTasks[pool] {
			continue
		}
		j.running = true
		j.suspend.Add(-j.suspend.Peek())
		f.running[pool] = append(f.running[pool], j)
		f.o.Host.Tasks.Go("replica-repair", func() {
			j.outcome = f.attempt(j)
			f.ended.Post(j)
		})
	}
}
