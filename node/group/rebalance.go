package group

import (
	"time"

	"millrace/net/wire"
)

// rebalanceOrComplete starts a rebalance unless one is in its join phase, which may now be complete. cause is
// the reason, or empty if the rebalance was waiting for this member.
func (c *classicProtocol) rebalanceOrComplete(g *classic, cause string) {
	if g.state != preparingRebalance {
		c.prepareRebalance(g, cause)
		return
	}
	if cause != "" {
		c.history.note(g.id, typeClassic, g.generation+1, cause)
	}
	c.maybeCompleteJoin(g)
}

// maybeCompleteJoin ends the join phase when everybody is there. An initial rebalance waits for its delay in any case.
func (c *classicProtocol) maybeCompleteJoin(g *classic) {
	if g.state == preparingRebalance && g.previous != empty && g.allJoined() {
		c.completeJoin(g)
	}
}

// maybeCompleteGathering is maybeCompleteJoin after a member has left. It also skips the initial rebalance
// delay, which matters when no members remain.
func (c *classicProtocol) maybeCompleteGathering(g *classic) {
	if g.state == preparingRebalance && g.allJoined() {
		c.completeJoin(g)
	}
}

// prepareRebalance starts to gather members for the next generation. cause says why; empty when that is noted already.
func (c *classicProtocol) prepareRebalance(g *classic, cause string) {
	if cause != "" {
		c.history.note(g.id, typeClassic, g.generation+1, cause)
	}
	if g.state == completingRebalance {
		c.dropAssignments(g, wire.ErrRebalanceInProgress)
	}
	for _, m := range g.members {
		m.syncDue = false
	}
	c.timers.cancel(timerKey{kind: timerSync, group: g.id})
	initial := g.state == empty
	g.transition(preparingRebalance, c.now.WallMillis)
	switch {
	case initial:
		g.newMember = false
		g.initialRemaining = max(g.rebalanceTimeout()-c.config.InitialRebalanceDelay, 0)
		c.timers.start(timerKey{kind: timerInitialJoin, group: g.id}, c.config.InitialRebalanceDelay)
	case g.allJoined():
		c.completeJoin(g)
	default:
		c.timers.start(timerKey{kind: timerJoin, group: g.id}, g.rebalanceTimeout())
	}
}

// expireInitialJoin ends the initial rebalance delay, or extends it if a member joined in the meantime, up to
// the rebalance timeout in total.
func (c *classicProtocol) expireInitialJoin(g *classic) {
	if !g.newMember || g.initialRemaining == 0 {
		c.completeJoin(g)
		return
	}
	g.newMember = false
	delay := min(c.config.InitialRebalanceDelay, g.initialRemaining)
	g.initialRemaining -= delay
	c.timers.start(timerKey{kind: timerInitialJoin, group: g.id}, delay)
}

// completeJoin ends the join phase: dynamic members that did not come are out, static ones stay, and the others learn
// of the next generation.
func (c *classicProtocol) completeJoin(g *classic) {
	if g.state != preparingRebalance {
		return
	}
	c.timers.cancel(timerKey{kind: timerJoin, group: g.id})
	c.timers.cancel(timerKey{kind: timerInitialJoin, group: g.id})
	for _, m := range g.absent() {
		c.removeMember(g, m, wire.ErrUnknownMemberId)
		c.history.note(g.id, typeClassic, g.generation+1, m.label()+" did not join again in time")
	}
	if len(g.members) == 0 {
		c.becomeEmpty(g)
		return
	}
	if !g.electJoined() {
		// Only silent static members: until their sessions end nobody could lead. The pause keeps a timeout of zero
		// from turning this into a loop.
		pause := max(g.rebalanceTimeout(), time.Second)
		c.timers.start(timerKey{kind: timerJoin, group: g.id}, pause)
		return
	}
	g.generation++
	g.protocolName = g.choose()
	g.readTopics()
	g.transition(completingRebalance, c.now.WallMillis)
	for _, m := range g.members {
		if c.answerJoin(g, m, g.joined(m)) {
			m.loaded = false
		}
		m.missedJoin = m.loaded
		c.session(g, m)
		m.fresh, m.syncDue = false, true
	}
	c.timers.start(timerKey{kind: timerSync, group: g.id}, g.rebalanceTimeout())
}

// absent returns the dynamic members that do not wait for the next generation.
func (g *classic) absent() []*member {
	var out []*member
	for _, m := range g.members {
		if m.instanceID == "" && m.joinTag == 0 {
			out = append(out, m)
		}
	}
	return out
}

// becomeEmpty starts a generation without members and stores it. If that fails, a successor finds the last stored
// generation, whose members will time out there too.
func (c *classicProtocol) becomeEmpty(g *classic) {
	g.generation++
	g.protocolName = ""
	g.readTopics()
	g.transition(empty, c.now.WallMillis)
	if record, err := g.record(nil); err == nil {
		c.journal.append([]string{g.id}, []Record{record}, nil, nil)
	}
}

// expireSync ends the sync phase: who has not asked for an assignment is out, and the others start again.
func (c *classicProtocol) expireSync(g *classic) {
	if g.state != completingRebalance && g.state != stable {
		return
	}
	var late []*member
	for _, m := range g.members {
		if m.syncDue {
			late = append(late, m)
		}
	}
	if len(late) == 0 {
		return
	}
	for _, m := range late {
		c.removeMember(g, m, wire.ErrUnknownMemberId)
		c.history.note(g.id, typeClassic, g.generation+1, m.label()+" did not ask in time what to read")
	}
	c.prepareRebalance(g, "")
}
