package store

import (
	"cmp"
	"time"

	"millrace/internal/adminapi"
	"millrace/node/ordered"
	"millrace/partition"
)

// Copy describes this node's replica of a partition in one shard. During a reassignment there may be two.
type Copy = adminapi.ReplicaCopy

// ReplicaIn returns this node's replica of a partition in a shard.
func (s *Set) ReplicaIn(shard uint64, id partition.ID) (Copy, bool) {
	at, ok := s.shards.Load().Get(ordered.Int(shard))
	if !ok {
		return Copy{}, false
	}
	place, ok := at.Held(id)
	if !ok {
		return Copy{}, false
	}
	v := place.Log.View()
	c := Copy{Bytes: v.Bytes, Whole: v.Whole}
	for _, f := range s.fillers {
		if now := f.progress.Load(); now.fillKey == (fillKey{shard, id}) {
			c.Bytes += now.bytes
		}
	}
	return c, true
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

// fillProgress names the partition for which a filler is fetching a file, and the bytes received of that file. It is
// zero between files.
type fillProgress struct {
	fillKey
	bytes int64
}

// pace throttles a repair that has read bytes from a node (-1 for local files). Busy fillers share Options.FillRate
// equally. It returns false if the node is stopping.
func (f *filler) pace(id partition.ID, from int32, bytes int) bool {
	rate := func() int64 {
		rate, busy := f.set.o.FillRate(f.set.Catalog(), id, from), int64(0)
		for _, other := range f.set.fillers {
			if *other.progress.Load() != (fillProgress{}) {
				busy++
			}
		}
		if rate <= 0 || busy < 2 {
			return rate
		}
		return max(rate/busy, 1)
	}
	// The time spent working since the last pause counts towards this one.
	worked := min(f.set.host.Clock.Now().Sub(f.paced), time.Second)
	bytes -= int(float64(max(rate(), 0)) * worked.Seconds())
	defer func() { f.paced = f.set.host.Clock.Now() }()
	return f.set.paceBy(bytes, func() int64 {
		f.yieldIfThrottled(id, from)
		return rate()
	})
}

// shardOwns reports whether the catalog names the job's shard as the partition's owner. It does not while the partition
// is still moving in.
func (f *filler) shardOwns(j *fillJob) bool {
	_, p, ok := f.set.Catalog().Partition(catalogID(j.id))
	return ok && p.Shard == j.shard.ID()
}
