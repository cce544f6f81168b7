package reassign

import (
	"slices"
	"time"

	"millrace/internal/base/limits"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
)

const (
	// After maxPoorRounds rounds of segments that have not shortened the lag, their fixed cost is taken as the cause.
	maxPoorRounds = 3
	// maxRefreshPause limits the back-off between the rounds that uploads cause. Each rolls a segment, whose upload
	// would cause the next.
	maxRefreshPause = 10 * time.Second
)

// incomingCopy is what a mover knows of one move beyond the replicated state. A new mover starts without it, at the
// cost of one more round.
type incomingCopy struct {
	// hasState is set if the partition has the source's producers as of its own log end. version names the source's
	// image on which the next difference may build, or is 0.
	hasState bool
	version  uint64
	// holeEnd is the end of the last hole. A replica that has not reached it looks complete, but is not.
	holeEnd int64
	// lag is the lag at the start of the last round of segments or, with tailing, of the tail.
	lag                     int64
	tailing, tailFailed     bool
	poorRounds, stateRounds int
	// largestBatch and offsetBytes, the size for each offset, describe the last read of the tail.
	largestBatch, offsetBytes int64
	// notBefore delays the next step, and nextRefresh the next comparison of the log starts.
	notBefore, nextRefresh host.Instant
	refreshPause           time.Duration
	sealedAt               host.Instant
}

// attachCopies gives each step of a move into the shard its incomingCopy, and forgets all others.
func (m *mover) attachCopies(all []moveStep) {
	copies := map[catalog.Numbered]*incomingCopy{}
	for i := range all {
		e := &all[i]
		if e.action != recovery.ActionCopy && e.action != recovery.ActionOpen {
			continue
		}
		key := e.numbered()
		if copies[key] = m.copies[key]; copies[key] == nil {
			copies[key] = &incomingCopy{holeEnd: m.end(partitionOf(e.id))}
		}
		e.copy = copies[key]
	}
	m.copies = copies
}

// bringIn advances the undecided moves into the shard, and reports whether any made progress. A move has four steps:
//
//  1. The source marks the partition as Expected and returns its manifest. Each destination replica copies or links the
//     segments. That is repeated for the new records while it shortens the lag.
//  2. The newest records (the tail) are replicated through the destination's Raft log.
//  3. When little is left and nothing else is awaited (mover_wait.go), the source seals the partition. The last records
//     and the final manifest follow.
//  4. The catalog makes the destination the owner.
func (m *mover) bringIn(image *catalog.Image, all []moveStep) (progressed bool) {
	incoming := map[int]int{} // counted apart, so that routine moves do not keep urgent ones from starting
	for len(all) > 0 {
		from, now := all[0].from, m.Host.Clock.Now()
		var fresh, coming, arrived, others []moveStep
		for _, e := range all {
			switch {
			case e.from != from:
				others = append(others, e)
			case e.place != nil && e.place.Stage != shard.Incoming:
				arrived = append(arrived, e)
			case now < e.copy.notBefore:
			case e.place == nil:
				fresh = append(fresh, e)
			default:
				coming = append(coming, e)
			}
		}
		all = others
		if len(fresh) > 0 {
			class := m.Node.Urgency(image, fresh[0].id)
			fresh = fresh[:min(len(fresh), max(0, maxIncoming-incoming[class]-len(coming)))]
			incoming[class] += len(fresh)
		}
		if len(coming) > 0 {
			incoming[m.Node.Urgency(image, coming[0].id)] += len(coming)
		}
		for group := range slices.Chunk(arrived, maxMoveQueries) {
			progressed = m.decide(group) || progressed
		}
		for group := range slices.Chunk(coming, maxMoveQueries) {
			progressed = m.follow(group) || progressed
		}
		progressed = m.begin(image, from, fresh) || progressed
	}
	return progressed
}

// begin starts moves: it fetches their first manifests, and creates the partitions in the destination shard.
func (m *mover) begin(image *catalog.Image, from uint64, all []moveStep) (progressed bool) {
	throttled := paced(image, from)
	if throttled {
		all = all[:min(len(all), m.allowed())]
	}
	for group := range slices.Chunk(all, maxMoveQueries) {
		if m.segmentRound(group) {
			progressed = true
			if throttled {
				m.delayNextStart(len(group))
			}
		}
	}
	return progressed
}

// segmentRound has the replicas copy or link all records that the source has now. The source rolls its active segment,
// because only whole files can be linked.
func (m *mover) segmentRound(all []moveStep) bool {
	return len(m.each(m.askSource(all, askRoll|askState), func(e moveStep) bool {
		c, ok := e.copy, m.adopt(e, false)
		c.tailing, c.tailFailed, c.stateRounds = false, false, 0
		c.nextRefresh = m.Host.Clock.Now().Add(catchUpEvery + c.refreshPause)
		if !ok { // each attempt leaves a segment
			c.notBefore = m.Host.Clock.Now().Add(catchUpEvery)
		}
		return ok
	})) > 0
}

// follow advances partitions in stage Incoming.
func (m *mover) follow(all []moveStep) bool {
	var ready, waiting, filling, sealed, far, near []moveStep
	for i, have := range m.askProgress(all, false) {
		e := all[i]
		e.complete = have.completeNodes()
		switch {
		// A broker that is fenced may still respond, but the source would restart the move as soon as it is sealed.
		case !have.enough(false), recovery.CannotBeDecided(m.Node.Catalog(), e.move):
			filling = append(filling, e)
		case m.lacksReplicas(e):
			waiting = append(waiting, e)
		default:
			ready = append(ready, e)
		}
	}
	for _, e := range m.askSource(waiting, omitLag) {
		if e.source.Stage == shard.Sealed {
			sealed = append(sealed, e)
		} else {
			m.deferIfOutOfSync(e)
			filling = append(filling, e)
		}
	}
	for _, e := range m.askSource(ready, 0) {
		switch {
		case e.source.Stage == shard.Sealed:
			sealed = append(sealed, e)
		case m.needsSegments(e):
			e.copy.countRound(e.source.lag)
			far = append(far, e)
		default:
			near = append(near, e)
		}
	}
	if len(sealed) > 0 && m.handOver(sealed) {
		return true // the other views are out of date now
	}
	progressed := m.drain(near)
	return m.segmentRound(append(far, m.outdated(filling)...)) || progressed
}

// needsSegments reports whether a partition catches up by another round of segments, rather than by its tail. A round
// takes checkpoints, but every replica writes the tail twice.
func (m *mover) needsSegments(e moveStep) bool {
	c, lag := e.copy, e.source.lag
	small := int64(limits.TailBytes.On(m.Host))
	large := small * int64(limits.TailReads.On(m.Host))
	switch {
	case !c.hasState:
		return true
	case c.tailFailed: // the tail may have an offset gap, or the source's log start may have passed it
		return true
	case lag <= small:
		return false
	case c.tailing:
		return lag > large+2*c.lag
	case lag <= large:
		return c.lag == 0 || lag <= c.lag/2
	}
	limits.TailReads.Reach(m.Host)
	return c.poorRounds < maxPoorRounds
}

func (c *incomingCopy) countRound(lag int64) {
	if c.lag > 0 && lag*4 > c.lag*3 {
		c.poorRounds++
	} else {
		c.poorRounds = 0
	}
	c.lag = lag
}

// outdated returns the partitions whose source has deleted records or uploaded them to the object store. They need a
// new manifest: deleted records can no longer be copied, and uploaded ones need not be.
func (m *mover) outdated(all []moveStep) (passed []moveStep) {
	now := m.Host.Clock.Now()
	all = slices.DeleteFunc(all, func(e moveStep) bool { return now < e.copy.nextRefresh })
	for _, e := range all {
		e.copy.nextRefresh = now - now%host.Instant(catchUpEvery) + host.Instant(catchUpEvery) // all share one call
	}
	for _, e := range m.askSource(all, omitLag) {
		manifest, needed := &e.source.Manifest, e.place.Log.View().PendingFrom()
		if manifest.Remote.End() > needed {
			e.copy.refreshPause = min(e.copy.refreshPause+catchUpEvery, maxRefreshPause)
		}
		if max(manifest.LogStart, manifest.Remote.End()) > needed {
			passed = append(passed, e)
		}
	}
	return passed
}
