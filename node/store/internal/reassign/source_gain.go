package reassign

import (
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
)

const (
	// GainWindow is the least time over which a copy's rate is compared with that of the producers.
	GainWindow = 500 * time.Millisecond
	// A copy that has not advanced for copyIdleAfter is stalled or suspended, and slower producers would not help it.
	copyIdleAfter = 3 * time.Second
	// minProducerRate is the lowest limit for the producers of a partition, in bytes per second.
	minProducerRate = 64 << 10
)

// gainControl runs on the leader of a source shard. It observes the nodes that copy a partition's new records, and
// limits its producers while one of them does not gain.
type gainControl []copyMeter

// copyMeter measures one copying node.
type copyMeter struct {
	node int32
	// At began, the node was at offset, and the log ended at end. seen is when it last advanced, to latest.
	began, seen         host.Instant
	offset, end, latest int64
	// limit is the rate that this node needs, or 0.
	limit int64
}

// nextLimit returns the limit for the producers after a window with the given rates. It changes by at most half or
// double, so that one slow window does little harm.
func nextLimit(limit, copied, produced int64) int64 {
	gains := produced*4 <= copied*3
	switch {
	case produced < max(limit, minProducerRate)/2:
		return 0
	case gains:
		return min(max(limit, copied/2), 2*limit)
	case limit > 0:
		return max(min(limit, produced)/2, minProducerRate)
	}
	return max(produced/2, minProducerRate)
}

// meter returns the meter of a node, which is new unless the node has advanced recently.
func (g *gainControl) meter(node int32, now host.Instant, offset, end int64) *copyMeter {
	*g = slices.DeleteFunc(*g, func(c copyMeter) bool { return now.Sub(c.seen) > copyIdleAfter })
	i := slices.IndexFunc(*g, func(c copyMeter) bool { return c.node == node })
	if i < 0 {
		i = len(*g)
		*g = append(*g, copyMeter{node: node, began: now, seen: now, offset: offset, end: end, latest: offset})
	}
	return &(*g)[i]
}

// limit returns the lowest limit that a node needs, or 0.
func (g *gainControl) limit() (lowest int64) {
	for _, c := range *g {
		if c.limit > 0 && (lowest == 0 || c.limit < lowest) {
			lowest = c.limit
		}
	}
	return lowest
}

// observeCopy notes that a node has copied the new records of a moving partition up to an offset.
func (s *Manager) observeCopy(node int32, place *shard.Place, offset int64) {
	if place.Stage != shard.Expected {
		return
	}
	n := catalog.Numbered{ID: CatalogID(place.Log.ID()), Number: place.Number}
	now, end := s.Host.Clock.Now(), place.Log.View().End
	var window copyMeter
	s.outgoing.with(n, func(move *outgoingMove) {
		c := move.gain.meter(node, now, offset, end)
		if offset > c.latest {
			c.seen, c.latest = now, offset
			window = *c
		}
	})
	elapsed := window.seen.Sub(window.began)
	if elapsed < GainWindow {
		return
	}
	// This may read the disk, so it is outside the lock.
	rate := func(from, to int64) int64 {
		return int64(float64(place.Log.BytesBetween(from, to)) / elapsed.Seconds())
	}
	limit := nextLimit(window.limit, rate(window.offset, offset), rate(window.end, end))
	s.outgoing.with(n, func(move *outgoingMove) {
		c := move.gain.meter(node, now, offset, end)
		c.began, c.offset, c.end, c.limit = now, offset, end, limit
		place.Traffic.Limit.Set(move.gain.limit(), now.Add(copyIdleAfter))
	})
}

// ProducerLimit returns the rate to which this node slows the producers of a moving partition, or 0.
func (s *Manager) ProducerLimit(shard uint64, id partition.ID) int64 {
	if place, held := s.HeldIn(shard, id); held {
		return place.Traffic.Limit.Rate(s.Host.Clock)
	}
	return 0
}
