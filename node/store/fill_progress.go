package store

import (
	"cmp"
	"math"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/host"
	locks "millrace/node/tasks"
	"millrace/partition"
)

// Copy describes this node's replica of a partition in one shard. During a reassignment there may be two.
type Copy = adminapi.ReplicaCopy

// ReplicaIn returns this node's replica of a partition in a shard.
func (s *Set) ReplicaIn(shard uint64, id partition.ID) (Copy, bool) {
	place, ok := s.moves.HeldIn(shard, id)
	if !ok {
		return Copy{}, false
	}
	v := place.Log.View()
	return Copy{Bytes: v.Bytes + s.fillProgressOf(shard, id).bytes, Whole: v.Whole}, true
}

// CatchesUp reports whether a replica is copying records that were written during its move, which no throttle limits.
func (s *Set) CatchesUp(shard uint64, id partition.ID) bool {
	return s.fillProgressOf(shard, id).newRecords
}

func (s *Set) fillProgressOf(shard uint64, id partition.ID) fillProgress {
	if j, ok := s.filler.known.Load().Get(fillKey{shard, id}); ok {
		return *j.progress.Load()
	}
	return fillProgress{}
}

// Throttle returns the lowest rate, in bytes per second, to which configs limit this node's copying of a partition from
// the given brokers, or 0 if none does.
func (s *Set) Throttle(id partition.ID, sources []int32) (limit int64) {
	image := s.PeekCatalog()
	unthrottled := s.o.FillRate(image, id, -1)
	for _, from := range sources {
		if rate := s.o.FillRate(image, id, from); rate < cmp.Or(limit, unthrottled) {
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
}

func (j *fillJob) publish() {
	j.bytes = 0
	if j.copying != nil {
		j.bytes = j.copying.fill.Bytes()
	}
	j.progress.Store(new(j.fillProgress))
}

// throttleOf returns the replication throttle of a copy, or 0.
func (f *filler) throttleOf(j *fillJob, c *fileCopy) int64 {
	if c.newRecords {
		return 0
	}
	return f.set.Throttle(j.id, []int32{c.from.node})
}

// pace delays a copy that has written bytes. Throttled copies share their rate equally.
func (f *filler) pace(j *fillJob, c *fileCopy, bytes int) {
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
	worked := f.set.host.Clock.Now().Sub(j.paced)
	f.set.tasks.PaceBy(bytes-int(float64(share())*min(worked, time.Second).Seconds()), share)
	j.paced = f.set.host.Clock.Now()
}

// fillRate is the account of Options.FillRate, which all repairs share.
type fillRate struct {
	lock locks.Lock
	// owed is the number of bytes, as of settled, that the rate has not paid for yet.
	owed    float64
	settled host.Instant
}

// paceRate delays a repair for Options.FillRate. It returns false if the node is stopping.
func (f *filler) paceRate(j *fillJob, bytes int) bool {
	// burst is for how long an unused rate accumulates, so that the time of a fetch counts.
	const burst = 100 * time.Millisecond
	rate := func() int64 { return f.set.o.FillRate(f.set.Catalog(), j.id, -1) }
	perSecond, r := float64(rate()), &f.rate
	if perSecond <= 0 || perSecond >= math.MaxInt64 {
		return !f.set.tasks.Stopped()
	}
	r.lock.Do(func() {
		now := f.set.host.Clock.Now()
		r.owed = max(r.owed-perSecond*now.Sub(r.settled).Seconds(), -perSecond*burst.Seconds()) + float64(bytes)
		r.settled, bytes = now, int(r.owed)
	})
	return f.set.tasks.PaceBy(bytes, rate)
}

// shardOwns reports whether the catalog names the job's shard as the partition's owner. It does not while the partition
// is still moving in.
func (f *filler) shardOwns(j *fillJob) bool {
	_, p, ok := f.set.Catalog().Partition(catalogID(j.id))
	return ok && p.Shard == j.shard.ID()
}
