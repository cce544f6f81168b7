package cleaning

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
)

const (
	// maxCompactionBackoff limits the wait before a failed compaction of a partition is retried.
	maxCompactionBackoff = 5 * time.Minute
	// maxSpaceDoublings limits how often that wait doubles while a partition lacks space.
	maxSpaceDoublings = 4
	// maxCompactionRequests limits the queued partitions whose compaction other replicas wait for.
	maxCompactionRequests = 1024
	// maxWaitRounds limits the rounds between two queries of replicas that hold back tombstones.
	maxWaitRounds = 240
	// maxUninstalledBytes is how much output of finished compactions may wait for a common checkpoint.
	maxUninstalledBytes = 8 << 20
)

// ErrCorruptRange is why a partition is not compacted until it is repaired.
var ErrCorruptRange = errors.New("a corrupt segment has not been repaired")

// CompactionOptions configures log compaction.
type CompactionOptions struct {
	// Every is log.cleaner.backoff.ms, the interval between searches for partitions to compact; 15 s when 0. A negative
	// value at startup disables compaction.
	Every time.Duration
	// Rate is log.cleaner.io.max.bytes.per.second, which counts reads and writes; no limit when 0.
	Rate int64
	// Memory is log.cleaner.dedupe.buffer.size, the bytes for the map of record keys; 128 MiB when 0.
	Memory int64
	// Threads is log.cleaner.threads: how many partitions are compacted concurrently. They share Rate and Memory.
	Threads int
	// Paused starts no compaction, because a backup is copying the compacted topics.
	Paused bool
}

// Cleaner is the task that compacts the partitions of a node, the dirtiest first. Other tasks may call only clean,
// config and the exported methods.
type Cleaner struct {
	o        *Options
	policies *Policies
	counters Counters
	// compactionRequests receives the partitions whose local compaction another replica waits for.
	compactionRequests *host.Queue[partition.ID]
	// setbacks has the partitions whose last compaction did not finish. stuck publishes those that need an operator.
	setbacks map[partition.ID]*setback
	stuck    *host.Snapshot[[]StuckCompaction]
	// waits has the partitions whose expired tombstones other replicas hold back, or that wait for a mirror's source.
	waits map[partition.ID]queryWait
	// needsCheckpoint is set when a compaction has finished: only a checkpoint makes its result permanent.
	needsCheckpoint bool
	settings        settingsCache
}

// setback describes a compaction that failed, or that lacked disk space.
type setback struct {
	// err is the failure. Without one, needed is the free space with which the next run makes progress.
	err    error
	needed int64
	// retryAt is the earliest time at which the run is repeated after a failure, or for records after the offset to.
	retryAt host.Instant
	to      int64
	// since is the Unix milliseconds of the first of consecutive setbacks, and count their number. warned is set once
	// lack of space is logged.
	since  int64
	count  int
	warned bool
}

// queryWait spaces the queries of other replicas. They may hold back a tombstone for a long time: while one is
// offline, or has it in an active segment that nothing closes.
type queryWait struct {
	since, next host.Instant
	// forSource is set if the partition waits for its mirror's source instead, which holds back all its compaction.
	forSource bool
}

// NewCleaner returns a cleaner whose task has not started.
func NewCleaner(o *Options, policies *Policies) *Cleaner {
	c := &Cleaner{
		o: o, policies: policies, setbacks: map[partition.ID]*setback{},
		stuck:              host.NewSnapshot(o.Host.Tasks, new([]StuckCompaction)),
		compactionRequests: host.NewQueue[partition.ID](o.Host.Tasks, maxCompactionRequests, nil),
	}
	for _, n := range []**host.Counter{&c.counters.Runs, &c.counters.Failed, &c.counters.Removed} {
		*n = host.NewCounter(o.Host.Tasks)
	}
	return c
}

// config returns the current compaction settings, with defaults applied.
func (c *Cleaner) config() CompactionOptions {
	config := c.o.Cleaning(c.o.Node.Catalog())
	if config.Every == 0 {
		config.Every = 15 * time.Second
	}
	if config.Memory == 0 {
		config.Memory = 128 << 20
	}
	config.Threads = max(config.Threads, 1)
	return config
}

// Start starts the task, unless compaction is disabled. catalogChanges is woken by each new image.
func (c *Cleaner) Start(catalogChanges *host.Watchers) {
	if c.config().Every >= 0 {
		c.o.Tasks.Start("log-cleaner", func(w host.Waiter) { c.run(w, catalogChanges) })
	}
}

// run starts a round of compaction at the configured interval, until the node stops.
func (c *Cleaner) run(w host.Waiter, catalogChanges *host.Watchers) {
	catalogChanges.Add(w)
	defer catalogChanges.Remove(w)
	clock := c.o.Host.Clock
	for last := clock.Now(); ; last = clock.Now() {
		// A catalog change ends the wait early, because it may have changed the interval.
		for w.WaitUntil(last.Add(c.config().Every)) {
			if c.o.Tasks.Stopped() {
				return
			}
		}
		c.cleanAll()
	}
}

// cleanAll compacts each partition that is due, once.
func (c *Cleaner) cleanAll() {
	if c.awaitsCheckpoint() && !c.checkpoint() {
		return
	}
	runs := c.plan()
	for len(runs) > 0 && !c.o.Tasks.Stopped() {
		config := c.config()
		if config.Paused || !c.o.Space.Current.Load().Coordinate {
			break
		}
		n := concurrentRuns(runs, config.Threads)
		c.cleanConcurrently(runs[:n])
		runs = runs[n:]
		large := c.o.Partitions.CompactionUsage().Output >= maxUninstalledBytes
		if large && c.needsCheckpoint && !c.checkpoint() {
			return
		}
	}
	if c.needsCheckpoint {
		c.needsCheckpoint = false
		c.o.Node.RequestCheckpoint()
	}
}

// checkpoint takes a checkpoint and waits for it. It returns false if the node has failed or is stopping.
func (c *Cleaner) checkpoint() bool {
	c.needsCheckpoint = false
	return c.o.Node.TakeCheckpoint() == nil
}

// concurrentRuns returns how many of the first runs start together. One that was short of space gets all of it.
func concurrentRuns(runs []*cleanRun, threads int) int {
	runs = runs[:min(len(runs), threads)]
	if i := slices.IndexFunc(runs, func(r *cleanRun) bool { return r.alone }); i >= 0 {
		return max(i, 1)
	}
	return len(runs)
}

// awaitsCheckpoint reports whether a compacted partition has a closed segment that no checkpoint covers. Compaction
// cannot read such a segment, nor tell whether it makes the partition due, so a round takes the checkpoint first.
func (c *Cleaner) awaitsCheckpoint() bool {
	for p := range c.compactedPartitions(&c.settings) {
		if p.backlog.Waiting > 0 {
			return true
		}
	}
	return false
}

// plan returns the runs of a round, the dirtiest partition first, and publishes the partitions that are stuck.
func (c *Cleaner) plan() (runs []*cleanRun) {
	requested := map[partition.ID]bool{}
	requests, _ := c.compactionRequests.Drain(nil)
	for _, id := range requests {
		requested[id] = true
	}
	setbacks, waits := map[partition.ID]*setback{}, map[partition.ID]queryWait{}
	now := c.o.Host.Clock.Now()
	var stuck []StuckCompaction
	for p := range c.compactedPartitions(&c.settings) {
		id := p.log.ID()
		// Partitions are being copied out of a fenced shard, and the copies need all tombstones.
		if p.shard.Status().Fence != 0 {
			continue
		}
		dirty := p.backlog.DirtyDue || (requested[id] && p.servesRequest())
		last := c.setbacks[id]
		if p.view.HasCorruptRange() {
			last = cmp.Or(last, &setback{since: p.wall})
			last.err, setbacks[id] = ErrCorruptRange, last
			stuck = append(stuck, StuckCompaction{ID: id, Since: last.since, Err: last.err})
			continue
		}
		pending := p.backlog.Due || p.backlog.Offsets > 0 || p.view.Compacting
		if last != nil && pending {
			setbacks[id] = last
		}
		if !dirty && !p.backlog.Due {
			continue
		}
		wait, waiting := c.waits[id]
		onlyTombstones := !dirty && !p.backlog.Overlong
		if waiting && (onlyTombstones || wait.forSource) {
			waits[id] = wait
			if now < wait.next {
				continue
			}
		}
		retry, problem := c.judgeSetback(p, last)
		if problem != nil {
			stuck = append(stuck, *problem)
		}
		if retry {
			runs = append(runs, &cleanRun{compactedPartition: p, skipDirty: !dirty, alone: last != nil && last.err == nil})
		}
	}
	c.setbacks, c.waits = setbacks, waits
	c.stuck.Store(&stuck)
	slices.SortStableFunc(runs, func(a, b *cleanRun) int { return cmp.Compare(b.backlog.Ratio(), a.backlog.Ratio()) })
	return runs
}

// servesRequest reports whether the partition is compacted below its dirty ratio when another replica waits for that.
// It is at most once per delete.retention.ms, because each run reads the whole partition.
func (p *compactedPartition) servesRequest() bool {
	marks := p.view.Marks
	recent := len(marks) > 0 && marks[len(marks)-1].Horizon > p.wall
	return p.backlog.Offsets > 0 && !recent
}

// judgeSetback reports whether a partition that is due is compacted in this round, and what an operator should know.
func (c *Cleaner) judgeSetback(p compactedPartition, last *setback) (retry bool, problem *StuckCompaction) {
	if last == nil {
		return true, nil
	}
	problem = &StuckCompaction{ID: p.log.ID(), Since: last.since, Err: last.err}
	waited := c.o.Host.Clock.Now() >= last.retryAt
	if last.err != nil {
		return waited, problem
	}
	if !c.o.Space.DataInodes().MayCompact(p.internal) {
		problem.Err = errors.New("the data volume is nearly out of inodes")
		return false, problem
	}
	// The run itself may have freed the space that it lacked.
	problem.Needed = last.needed - c.o.Space.CompactionRoom(p.internal)
	if problem.Needed <= 0 {
		return true, nil
	}
	if !last.warned {
		last.warned = true
		c.o.Host.Log.Warn("log compaction needs more free disk space: delete topics or records, or enlarge the disk",
			"partition", p.log.ID(), "missing bytes", problem.Needed)
	}
	// New records may supersede enough old ones to make the output fit.
	return waited && p.backlog.To > last.to, problem
}

// cleanConcurrently compacts the first partition in the calling task and each other one in a new task, and waits for
// all.
func (c *Cleaner) cleanConcurrently(runs []*cleanRun) {
	var others []*host.Future[struct{}]
	for _, r := range runs[1:] {
		ended := host.NewFuture[struct{}](c.o.Host.Tasks)
		others = append(others, ended)
		c.o.Host.Tasks.Go("log-cleaner", func() {
			c.clean(r, len(runs))
			ended.Set(struct{}{})
		})
	}
	c.clean(runs[0], len(runs))
	for _, ended := range others {
		ended.Get()
	}
	for _, r := range runs {
		c.recordOutcome(r)
	}
}

// recordOutcome counts and logs a finished compaction, and remembers why it fell short.
func (c *Cleaner) recordOutcome(r *cleanRun) {
	log, id := c.o.Host.Log, r.log.ID()
	switch {
	case r.stats == nil:
		delete(c.setbacks, id)
		c.recordWait(id, r.awaitsSource)
	case errors.Is(r.err, partition.ErrEnded), errors.Is(r.err, partition.ErrDropped):
	case errors.Is(r.err, errLogChanged):
		log.Info("log compaction stopped, because the partition was repaired, reassigned or reconfigured", "partition", id)
	case r.err != nil:
		c.counters.Failed.Add(1)
		c.recordSetback(r)
		log.Warn("log compaction failed", "partition", id, "reason", r.err)
	default:
		c.recordStats(r)
	}
}

// recordWait delays the next query by a quarter of the time that the partition has waited.
func (c *Cleaner) recordWait(id partition.ID, forSource bool) {
	now := c.o.Host.Clock.Now()
	wait, waiting := c.waits[id]
	if !waiting {
		wait.since = now
	}
	limit := maxWaitRounds * min(c.config().Every, time.Hour/maxWaitRounds)
	wait.next = now.Add(min(now.Sub(wait.since)/4, limit))
	wait.forSource = forSource
	c.waits[id] = wait
}

func (c *Cleaner) recordSetback(r *cleanRun) {
	clock, id := c.o.Host.Clock, r.log.ID()
	s := c.setbacks[id]
	if s == nil {
		s = &setback{since: clock.Wall().UnixMilli()}
		c.setbacks[id] = s
	}
	s.err, s.needed, s.to = r.err, r.stats.Needed, r.backlog.To
	backoff := 20 * min(maxCompactionBackoff/20, c.config().Every)
	if r.err == nil { // each attempt reads the whole partition, and free space ends the wait anyway
		backoff <<= min(s.count, maxSpaceDoublings)
	}
	s.count++
	s.retryAt = clock.Now().Add(backoff)
}

// recordStats handles a run without an error, whose last files wait for a checkpoint.
func (c *Cleaner) recordStats(r *cleanRun) {
	stats, id := r.stats, r.log.ID()
	c.needsCheckpoint = true
	delete(c.waits, id)
	c.counters.Removed.Add(stats.Records - stats.Kept)
	if stats.Needed > 0 {
		c.recordSetback(r)
		return
	}
	delete(c.setbacks, id)
	c.counters.Runs.Add(1)
	c.o.Host.Log.Info("log compaction finished",
		"partition", id, "from", stats.From, "to", stats.To, "records", stats.Records,
		"kept", stats.Kept, "bytes read", stats.Read, "bytes written", stats.Written, "took", r.took.Round(time.Millisecond))
}

// settingsCache caches topic settings for one image.
type settingsCache struct {
	image  *catalog.Image
	topics map[catalog.ID]shard.Settings
}

func (c *settingsCache) of(o *Options, image *catalog.Image, id catalog.ID) shard.Settings {
	if c.image != image {
		c.image, c.topics = image, make(map[catalog.ID]shard.Settings)
	}
	settings, known := c.topics[id]
	if !known {
		if topic, ok := image.StoredTopic(id); ok {
			settings = o.Settings(image, topic)
		}
		c.topics[id] = settings
	}
	return settings
}
