package store

import (
	"time"

	"millrace/node/ordered"
	"millrace/partition"
)

// Copy describes this node's replica of a partition in one shard. During a reassignment there may be two.
type Copy struct {
	Bytes int64 `json:"bytes"`
	// Whole reports that no offset between log start and log end is missing.
	Whole bool `json:"whole"`
}

// CopyIn returns this node's replica of a partition in a shard.
func (s *Set) CopyIn(shard uint64, id partition.ID) (Copy, bool) {
	at, ok := s.shards.Load().Get(ordered.Int(shard))
	if !ok {
		return Copy{}, false
	}
	place, ok := at.Held(id)
	if !ok {
		return Copy{}, false
	}
	v := place.Log.View()
	c := Copy{v.Bytes, v.Whole}
	for _, f := range s.fillers {
		if now := f.filling.Load(); now.fillKey == (fillKey{shard, id}) {
			c.Bytes += now.bytes
		}
	}
	return c, true
}

// filling is a file that a filler gets from another node, and how much of it has come; the zero value when there is none.
type filling struct {
	fillKey
	bytes int64
}

// pace bounds how fast fillers use the disk and the network for what comes from a node; false when the set stops. Those that have
// something to do share the rate.
func (f *filler) pace(id partition.ID, from int32, bytes int) bool {
	rate := func() int64 {
		rate, busy := f.set.o.FillRate(f.set.Catalog(), id, from), int64(0)
		for _, other := range f.set.fillers {
			if *other.filling.Load() != (filling{}) {
				busy++
			}
		}
		if rate <= 0 || busy < 2 {
			return rate
		}
		return max(rate/busy, 1)
	}
	// What the work itself has taken counts, too.
	worked := min(f.set.host.Clock.Now().Sub(f.paced), time.Second)
	bytes -= int(float64(max(rate(), 0)) * worked.Seconds())
	defer func() { f.paced = f.set.host.Clock.Now() }()
	return f.set.paceBy(bytes, rate)
}

// lives says that the partition is one of the shard's, and not on its way there.
func (f *filler) lives(j *fillJob) bool {
	_, p, ok := f.set.Catalog().Partition(catalogID(j.id))
	return ok && p.Shard == j.shard.ID()
}
