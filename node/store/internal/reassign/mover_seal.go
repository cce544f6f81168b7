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
	// maxTails limits the partitions whose tails are copied, or are left at their seal, together.
	maxTails = 8
	// tailSlice is the time after which copying tails gives way to the mover's other steps.
	tailSlice = 250 * time.Millisecond
	// maxTurnWait limits the wait for another mover's tails, so that a slow move does not stop the others.
	maxTurnWait = 10 * time.Second
	// After maxStateRounds differences, the next is as small as it will get.
	maxStateRounds = 8
	// arrivalPoll is how often a mover asks whether a majority of the destination has a sealed partition.
	arrivalPoll = 2 * time.Millisecond
)

// tailTurn lets one mover of a node at a time copy tails. They share its WAL, so each would lengthen the others' seals.
type tailTurn struct {
	held bool
	// used is set if the current pass has left a tail unfinished, and wanted if it has asked for the turn.
	used, wanted bool
	waitingSince host.Instant
}

// takeTurn reports whether the mover may copy tails.
func (m *mover) takeTurn() bool {
	t, holders := &m.turn, m.turnHolders
	t.wanted = true
	if t.held {
		return true
	}
	now := m.Host.Clock.Now()
	if t.waitingSince == 0 {
		t.waitingSince = now
	}
	t.held = holders.Add(1) == 1 || now.Sub(t.waitingSince) > maxTurnWait
	if !t.held {
		holders.Add(-1)
	}
	return t.held
}

// endTurn gives up the turn after a pass, unless a tail is unfinished.
func (m *mover) endTurn() {
	t := &m.turn
	if t.held || !t.wanted {
		t.waitingSince = 0
	}
	if t.held && !t.used {
		t.held = false
		m.turnHolders.Add(-1)
	}
	t.used, t.wanted = false, false
}

// drain copies the tails of partitions in rounds, and hands over those that have little left.
func (m *mover) drain(all []moveStep) (progressed bool) {
	active := func(e moveStep) bool { return e.source.lag+e.source.unapplied+e.source.chunks > 0 }
	if slices.ContainsFunc(all, active) && !m.takeTurn() {
		all = slices.DeleteFunc(all, active)
	}
	deadline := m.Host.Clock.Now().Add(tailSlice)
	for len(all) > 0 {
		near, rest := m.sealable(all)
		progressed = m.handOver(near) || progressed
		if len(rest) == 0 || !m.turn.held {
			break
		}
		if m.Host.Clock.Now() >= deadline && progressed {
			m.turn.used = true
			break
		}
		if all = m.tailRound(m.nextTails(rest), deadline); len(all) > 0 {
			progressed = true
		}
	}
	return progressed
}

// nearEnd selects the partitions that may be sealed together: all that is left of them is within limits.TailBytes, or
// is one batch.
func (m *mover) nearEnd(all []moveStep) (near, rest []moveStep) {
	budget := int64(limits.TailBytes.On(m.Host))
	left := budget
	for _, e := range all {
		v := e.source
		records := v.lag + v.unapplied
		cost := records + v.stateBytes
		if records+v.chunks > 0 { // it needs calls of its own
			cost = max(cost, budget/maxTails)
		}
		fitsAlone := records <= max(budget, e.copy.largestBatch*3/2)
		stateReady := v.chunks <= 1 || e.copy.stateRounds >= maxStateRounds
		// A round often leaves nothing, so one comes before a seal that would use much of the limit.
		tried := e.copy.tailing || records <= budget/maxTails
		if stateReady && tried && (cost <= left || (len(near) == 0 && fitsAlone)) {
			near, left = append(near, e), left-cost
		} else {
			rest = append(rest, e)
		}
	}
	return near, rest
}

// nextTails selects the tails of the next round. Those that have begun come first, and a long one goes alone, since it
// gains only at the difference between its share of the bandwidth and its producers' rate.
func (m *mover) nextTails(all []moveStep) []moveStep {
	begun := slices.DeleteFunc(slices.Clone(all), func(e moveStep) bool { return !e.copy.tailing })
	if len(begun) > 0 {
		all = begun
	}
	n, left := 1, int64(limits.TailBytes.On(m.Host))-all[0].source.lag
	for ; n < min(len(all), maxTails) && all[n].source.lag <= left; n++ {
		left -= all[n].source.lag
	}
	return all[:n]
}

// tailRound copies the records and the state that were written since the last round. It returns the partitions that
// have advanced, with a new view of their source.
func (m *mover) tailRound(all []moveStep, deadline host.Instant) []moveStep {
	all = m.each(all, func(e moveStep) bool {
		c := e.copy
		if !c.tailing {
			c.tailing, c.lag = true, e.source.lag
		}
		if e.source.lag == 0 { // only unapplied batches are left
			m.Host.Clock.Sleep(arrivalPoll)
		}
		c.tailFailed = !m.copyTail(e, deadline)
		if c.tailFailed || e.source.chunks == 0 || m.end(partitionOf(e.id)) < e.source.Manifest.End {
			return !c.tailFailed
		}
		c.stateRounds++
		captured := m.askSource([]moveStep{e}, askState)
		return len(captured) == 1 && m.copyTail(captured[0], host.Never) && m.adopt(captured[0], false)
	})
	return m.askSource(all, 0)
}

// handOver seals partitions, copies what is left of them, and has the catalog decide their moves.
func (m *mover) handOver(all []moveStep) bool {
	all = m.each(m.askSource(all, askSeal|askState), func(e moveStep) bool {
		// Appending a batch needs the state before it. Otherwise, and on failure, the fillers fetch the rest.
		if e.copy.hasState {
			m.sendTail(e, host.Never) // the manifest follows in the same log
		}
		return m.adopt(e, true)
	})
	hasHole := func(e moveStep) bool {
		place, held := m.to.Held(partitionOf(e.id))
		return !held || !place.Log.Whole()
	}
	// Poll quickly: producers are blocked, and the followers only have to apply entries that are already committed.
	deadline := m.Peers.Deadline(moveEntryTimeout)
	for rest := slices.DeleteFunc(slices.Clone(all), hasHole); ; m.Host.Clock.Sleep(arrivalPoll) {
		rest = m.decideSealed(rest)
		if len(rest) == 0 || !m.leads() || m.Host.Clock.Now() >= deadline {
			return len(all) > 0
		}
	}
}

// decide continues the moves of partitions in stage Arrived.
func (m *mover) decide(all []moveStep) bool {
	all = m.askSource(all, askSeal)
	return len(m.decideSealed(all)) < len(all)
}

// decideSealed makes this shard the owner of the partitions that have arrived on a majority of its replicas, and opens
// them. It returns the others.
func (m *mover) decideSealed(all []moveStep) (rest []moveStep) {
	var c catalog.DecideMoves
	for i, have := range m.askProgress(all, true) {
		e := all[i]
		if have.enough(true) {
			c.Decisions = append(c.Decisions, catalog.Decision{Numbered: e.numbered(), Epoch: e.source.LeaderEpoch})
		} else {
			rest = append(rest, e)
		}
	}
	if len(c.Decisions) == 0 || !m.change(c) {
		return all
	}
	m.settle(all)
	return rest
}

// settle opens for clients the partitions whose move the catalog has decided in favour of this shard.
func (m *mover) settle(all []moveStep) bool {
	image := m.Node.Catalog()
	var pending []*shard.Pending
	var opened []moveStep
	for _, e := range all {
		id := partitionOf(e.id)
		place, held := m.to.Held(id)
		if !held || recovery.NextAction(image, e.id, m.to.ID(), place) != recovery.ActionOpen {
			continue
		}
		t, p, _ := image.Partition(e.id)
		settings := m.Settings(image, t)
		settings.Wants, settings.Moved = int(p.Wants), p.Moved
		// The partition needs settings before it opens, and the reconciler may not have seen the decision yet. If it has,
		// it may also have applied a newer image than this one. It sends settings only when they change, so it would
		// never repair an overwrite: these must not replace its own.
		m.to.ConfigureArrival(id, settings)
		pending = append(pending, m.to.Settle(id, place.Number, p.Base))
		opened = append(opened, e)
	}
	for _, p := range pending {
		if _, ok := m.commit(p); !ok {
			return false
		}
	}
	m.reportPauses(opened)
	return len(opened) > 0
}

// reportPauses records for how long partitions that have just opened were sealed.
func (m *mover) reportPauses(opened []moveStep) {
	now, longest := m.Host.Clock.Now(), time.Duration(0)
	for _, e := range opened {
		if e.copy.sealedAt != 0 {
			m.Metrics.MovePauses.Observe(int64(now.Sub(e.copy.sealedAt)))
			longest = max(longest, now.Sub(e.copy.sealedAt))
		}
	}
	if longest > 0 {
		m.Host.Log.Info("reassigned partitions switched to this shard", "shard", m.to.ID(), "partitions", len(opened),
			"writes stood still", longest)
	}
}
