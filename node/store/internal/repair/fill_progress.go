package repair

import (
	"cmp"
	"math"
	"time"

	locks "millrace/internal/base/tasks"
	"millrace/node/host"
	"millrace/partition"
)

// Progress returns the bytes that a replica has received of its current file, and whether they were written during its
// move.
func (f *Filler) Progress(shard uint64, id partition.ID) (bytes int64, newRecords bool) {
	j, ok := f.known.Load().Get(fillKey{shard, id})
	if !ok {
		return 0, false
	}
	p := j.progress.Load()
	return p.bytes, p.newRecords
}

// LacksSpace reports whether the copy of a replica is paused, because the disk is nearly full.
func (f *Filler) LacksSpace(shard uint64, id partition.ID) bool {
	j, ok := f.known.Load().Get(fillKey{shard, id})
	return ok && j.progress.Load().lacksSpace
}

// Throttle returns the lowest rate, in bytes per second, to which configs limit this node's copying of a partition from
// the given brokers, or 0 if none does.
func (f *Filler) Throttle(id partition.ID, sources []int32) (limit int64) {
	image := f.o.Node.PeekCatalog()
	unthrottled := f.o.FillRate(image, id, -1)
	for _, from := range sources {
		if rate := f.o.FillRate(image, id, from); rate < cmp.Or(limit, unthrottled) {
			limit = rate
		}
	}
	return limit
}

// fillProgress is what other tasks know of a job.
type fillProgress struct {
	// bytes have been received of the current file. missing counts the offsets in holes.
	bytes, missing int64
	// newRecords is that of the latest fileCopy.
	newRecords bool
	// lacksSpace is set while the job is paused by a nearly full disk.
	lacksSpace bool
}

func (j *fillJob) publish() {
	j.bytes = 0
	if j.copying != nil {
		j.bytes = j.copying.fill.Bytes()
	}
	j.progress.Store(new(j.fillProgress))
}

// throttleOf returns the replication throttle of a copy, or 0.
func (f *Filler) throttleOf(j *fillJob, c *fileCopy) int64 {
	if c.newRecords {
		return 0
	}
	return f.Throttle(j.id, []int32{c.from.node})
}

// pace delays a copy that has written bytes. Throttled copies share their rate equally.
func (f *Filler) pace(j *fillJob, c *fileCopy, bytes int) {
	if c.newRecords {
		return
	}
	f.paceRate(j, bytes)
	if j.pool != poolThrottled {
		return
	}
	share := func() int64 {
		rate := f.throttleOf(j, c)
		return max(rate/f.throttled.Load(), min(rate, 1))
	}
	// The time spent working since the last pause counts towards this one.
	worked := f.o.Host.Clock.Now().Sub(j.paced)
	f.o.Tasks.PaceBy(bytes-int(float64(share())*min(worked, time.Second).Seconds()), share)
	j.paced = f.o.Host.Clock.Now()
}

// fillRate is the account of Options.FillRate, which all repairs share.
type fillRate struct {
	lock locks.Lock
	// owed is the number of bytes, as of settled, that the rate has not paid for yet.
	owed    float64
	settled host.Instant
}

// paceRate delays a repair for Options.FillRate. It returns false if the node is stopping.
func (f *Filler) paceRate(j *fillJob, bytes int) bool {
	// burst is for how long an unused rate accumulates, so that the time of a fetch counts.
	const burst = 100 * time.Millisecond
	rate := func() int64 { return f.o.FillRate(f.o.Node.Catalog(), j.id, -1) }
	perSecond, r := float64(rate()), &f.rate
	if perSecond <= 0 || perSecond >= math.MaxInt64 {
		return !f.o.Tasks.Stopped()
	}
	r.lock.Do(func() {
		now := f.o.Host.Clock.Now()
		r.owed = max(r.owed-perSecond*now.Sub(r.settled).Seconds(), -perSecond*burst.Seconds()) + float64(bytes)
		r.settled, bytes = now, int(r.owed)
	})
	return f.o.Tasks.PaceBy(bytes, rate)
}

// shardOwns reports whether the catalog names the job's shard as the partition's owner. It does not while the partition
// is still moving in.
func (f *Filler) shardOwns(j *fillJob) bool {
	_, p, ok := f.o.Node.Catalog().Partition(catalogID(j.id))
	return ok && p.Shard == j.shard.ID()
}
