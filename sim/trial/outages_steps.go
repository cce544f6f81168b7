package trial

import (
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// outageKind is how a broker becomes absent.
type outageKind string

const (
	outageStop      outageKind = "graceful stop"
	outageKill      outageKind = "kill"
	outagePower     outageKind = "power failure"
	outageIsolation outageKind = "isolation"
)

// step takes a random step. The controller quorum works before and after it.
func (x *outages) step() {
	steps := []func(){x.lastingOutage, x.lastingOutage, x.briefOutages, x.stopWithStuckDisk, x.reassign, x.reassign}
	if absent := filter(x.ids, x.absent); len(absent) > 0 {
		back := func() { x.bringBack(sim.Pick(x.d, absent...)) }
		steps = append(steps, back, back, x.failDuringReturn)
	} else {
		steps = append(steps, x.lastingOutage, x.stall, x.restartWithoutOne)
	}
	sim.Pick(x.d, steps...)()
}

func (x *outages) drawKind() outageKind {
	return sim.Pick(x.d, outageStop, outageKill, outagePower, outageIsolation)
}

func (x *outages) drawPresent() int32 { return sim.Pick(x.d, filter(x.ids, x.present)...) }

// drawDuration returns a time near the detection of a failure, a takeover, or the end of a session.
func (x *outages) drawDuration() time.Duration {
	timeout := sim.Pick(x.d, 20*time.Millisecond, 400*time.Millisecond, takeoverDelay(x.session), x.session)
	return timeout * time.Duration(x.d.Between(80, 140)) / 100
}

// takeAway makes a broker absent.
func (x *outages) takeAway(id int32, kind outageKind) {
	b := x.brokers[id]
	x.log(string(kind), "broker", id)
	switch kind {
	case outageStop:
		x.t.restart(b.broker, 0)
		b.node.Crash(sim.Kill) // it may have been starting
	case outageKill:
		b.node.Crash(sim.Kill)
	case outagePower:
		b.node.Crash(sim.Power)
	}
	b.absent, b.since = true, x.t.world.Now()
	if kind != outageIsolation {
		b.crashedAt = b.since
	}
	x.setLinks()
	x.noteRescues()
}

// noteRescues marks the partitions with four replicas of which two may count as down: they are absent, or have not
// settled since their return.
func (x *outages) noteRescues() {
	for _, p := range x.partitions {
		steady := filter(p.replicas, func(id int32) bool { return x.present(id) && !slices.Contains(x.returned, id) })
		switch {
		case len(p.replicas) != 4 || len(steady) > 2:
		case !p.rescued && len(steady) == 2:
			p.rescued, p.survivors = true, steady
		case !slices.Equal(steady, p.survivors):
			p.rescued, p.survivors = true, p.replicas
		}
	}
}

func (x *outages) bringBack(id int32) {
	x.log("return", "broker", id)
	x.brokers[id].absent = false
	x.returned = append(x.returned, id)
	x.setLinks()
	x.brokers[id].boot()
	for _, p := range x.partitions {
		if p.on(id) {
			p.returns++
		}
	}
}

// setLinks cuts the links of the absent brokers that are running, and heals all others.
func (x *outages) setLinks() {
	isolated := func(id int32) bool { return x.absent(id) && x.brokers[id].node.Running() }
	for _, from := range x.ids {
		for _, to := range x.ids {
			a, b := x.brokers[from].node, x.brokers[to].node
			together := slices.Contains(x.apart, from) && slices.Contains(x.apart, to)
			if from != to && !together && (isolated(from) || isolated(to)) {
				x.t.world.Cut(a, b)
			} else {
				x.t.world.Heal(a, b)
			}
		}
	}
}

// lastingOutage takes a broker away. If that ends the controller quorum, any of the absent voters returns later.
func (x *outages) lastingOutage() {
	// The margins cover the producers' timeouts and pauses. After a crash they add its detection and an election.
	const gracefulMargin, crashMargin = 1500 * time.Millisecond, 4 * time.Second
	if x.d.Chance(0.3) {
		x.idleUntil = x.t.world.Now() + 3*time.Second // the shards quiesce
		x.sleep(3 * time.Second)
	}
	id, kind := x.drawPresent(), x.drawKind()
	pairs, spared := x.pairsOf(id), x.canSpare(id)
	x.takeAway(id, kind)
	switch {
	case kind == outageStop:
		x.expectTakeover(pairs, gracefulMargin)
	case spared:
		x.expectNoTakeover(pairs, takeoverDelay(x.session)-300*time.Millisecond, "before the delay has passed")
		x.expectTakeover(pairs, crashMargin)
	default:
		x.log("no controller quorum", "brokers", len(x.ids))
		x.expectNoTakeover(pairs, takeoverDelay(x.session)+crashMargin, "without the controller quorum")
	}
	if !spared {
		x.sleep(x.drawDuration())
		if kind == outageStop {
			x.expectTakeover(pairs, gracefulMargin)
		}
		x.bringBack(sim.Pick(x.d, filter(x.voters, x.absent)...))
	}
}

// briefOutages takes brokers away in quick succession, so that some fail during a takeover or a release.
func (x *outages) briefOutages() {
	for range x.d.Between(1, 4) {
		id := x.drawPresent()
		x.takeAway(id, x.drawKind())
		x.sleep(x.drawDuration())
		x.bringBack(id)
		x.sleep(time.Duration(x.d.Skewed(10, 1500)) * time.Millisecond)
	}
}

// stopWithStuckDisk restarts a broker gracefully while batches wait for its disk, so that they are in flight when their
// leader takes over. After a crash they are not: the leader steps down first, and fails them.
func (x *outages) stopWithStuckDisk() {
	const stuckFor = 900 * time.Millisecond
	id := x.drawPresent()
	b := x.brokers[id]
	x.log("stuck disk", "broker", id)
	b.node.StickDisk(stuckFor)
	b.stuckSince, b.stuckUntil = x.t.world.Now(), x.t.world.Now()+stuckFor
	x.sleep(stuckFor / 2)
	x.takeAway(id, outageStop)
	x.bringBack(id)
}

// failDuringReturn takes a broker away for a time while another catches up.
func (x *outages) failDuringReturn() {
	victim, returning := x.drawPresent(), sim.Pick(x.d, filter(x.ids, x.absent)...)
	x.bringBack(returning)
	for _, p := range x.partitions {
		if all(p.replicas, x.present) {
			p.stale = 0 // it may catch up in time
		}
	}
	x.sleep(time.Duration(x.d.Skewed(10, 1000)) * time.Millisecond)
	x.takeAway(victim, x.drawKind())
	x.sleep(takeoverDelay(x.session) + x.drawDuration())
	x.bringBack(victim)
}

// restartWithoutOne cuts the power of all brokers, and starts all but one, if the quorum can spare that.
func (x *outages) restartWithoutOne() {
	left := pickSome(x.d, filter(x.ids, x.canSpare), 1)
	for _, id := range x.ids {
		x.takeAway(id, outagePower)
	}
	for _, id := range x.ids {
		if !slices.Contains(left, id) {
			x.bringBack(id)
		}
	}
}

// stall pauses a broker for less than a second, which must not cause a takeover (P5).
func (x *outages) stall() {
	x.sleep(time.Second) // a broker logs a takeover up to that much later
	id, before := x.drawPresent(), x.takeovers()
	d := time.Duration(x.d.Between(500, 999)) * time.Millisecond
	x.log("stall", "broker", id, "for", d)
	x.brokers[id].node.Pause(d)
	x.sleep(d + 2*time.Second)
	if x.takeovers() > before {
		x.violate(checks.P5, "a stall of broker %d for %v has caused a takeover", id, d)
	}
}

// reassign moves a partition among the present brokers, mostly with a throttle, and disturbs one of its brokers.
func (x *outages) reassign() {
	candidates := filter(x.partitions, func(p *outagePartition) bool { return all(p.replicas, x.present) })
	if len(candidates) == 0 {
		return
	}
	p := sim.Pick(x.d, candidates...)
	target := pickSome(x.d, filter(x.ids, x.present), max(p.minInSync, sim.Pick(x.d, 1, 2, 2, 2, 3, 4, 5)))
	throttled := sim.Pick(x.d, "*", "*", "")
	x.log("reassignment", "partition", p, "to", target, "throttled", throttled)
	x.throttle(p, throttled)
	p.target, p.rebuilt = target, true
	x.await(checks.P2, func() error { return client.Reassign(x.c, x.anyAddr(), p.topic, 0, target) })
	x.sleep(time.Duration(x.d.Skewed(1, 1000)) * time.Millisecond)
	x.disturbReassignment(p, sim.Pick(x.d, slices.Concat(p.replicas, target)...))
	x.throttle(p, "")
	x.await(checks.P2, func() error { return x.reassigned(p) })
	p.replicas, p.target = target, nil
}

// disturbReassignment takes a broker away. It stays absent if the reassignment can finish without it.
func (x *outages) disturbReassignment(p *outagePartition, victim int32) {
	lasts := x.canSpare(victim) && x.d.Chance(0.7)
	x.takeAway(victim, x.drawKind())
	if !lasts {
		x.sleep(x.drawDuration())
		x.bringBack(victim)
		return
	}
	x.settle()
	if len(p.replicas) > 1 && !slices.Contains(p.target, victim) {
		return
	}
	if x.canLoseDisk(victim) && x.d.Chance(0.7) {
		x.replaceDisk(victim)
	}
	x.bringBack(victim)
}

// canLoseDisk reports whether a broker is the only absent one, and every partition has a leader without it.
func (x *outages) canLoseDisk(id int32) bool {
	return len(filter(x.ids, x.absent)) == 1 && all(x.partitions, func(p *outagePartition) bool {
		got, err := p.describe(x.c, x.anyAddr())
		return err == nil && slices.ContainsFunc(got.IsrNodes, x.present)
	})
}

func (x *outages) replaceDisk(id int32) {
	b := x.brokers[id]
	x.log("disk replacement", "broker", id)
	b.node.Crash(sim.Power)
	b.node.ReplaceDisk()
	b.joins = true
	x.await(checks.P2, func() error { return client.Unregister(x.c, x.anyAddr(), id, adminapi.GoneForReplace) })
	x.sleep(time.Second) // a peer that has not learned of this would refuse the new disk
	for _, p := range x.partitions {
		p.rebuilt = p.rebuilt || p.on(id)
	}
}
