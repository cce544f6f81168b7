package trial

import (
	"slices"
	"time"

	"millrace/sim"
	"millrace/sim/internal/checks"
)

// drive is the driver's task: it follows the plan from the first boot to the last check.
func (t *trial) drive() {
	if !t.formCluster() {
		return
	}
	created := false
	t.host.Tasks.Go("topic creator", func() {
		created = t.createTopics()
		t.changed.Wake()
	})
	if !t.await("the creation of topics", func() bool { return created }) {
		return
	}
	t.startActors()
	for _, w := range t.workloads {
		w.start()
	}
	for i := range t.plan.Crashes {
		if !t.crash(i) {
			return
		}
	}
	enough := func() bool {
		exercised := t.oracle.acked >= t.plan.Target && t.rolls() >= minRolls && t.checkpoints() >= minCheckpoints
		if exercised && !slices.ContainsFunc(t.workloads, workload.needsLoad) {
			return true
		}
		// Stop anyway far beyond the target: large segments may never roll.
		return t.oracle.acked > 20*t.plan.Target
	}
	if !t.await("the load", enough) || !t.enter(phaseLoaded) {
		return
	}
	t.stop = true
	t.setFaults(false)
	if !t.await("the end of the faults", func() bool { return t.activeFaults == 0 }) {
		return
	}
	if !t.await("the clients to finish", func() bool { return t.loadTasks == 0 }) {
		return
	}
	for _, b := range t.brokers { // cancel crash points that were never reached
		b.node.Disarm()
		b.nextCrash = nil
	}
	running := func() bool {
		return !slices.ContainsFunc(t.brokers, func(b *broker) bool { return b.lost == "" && !b.node.Running() })
	}
	if !t.await("a restart after the last crash", running) {
		return
	}
	if t.enter(phaseRepaired) {
		t.verifyCluster()
	}
}

// progressTimeout is how long, in simulated time, the driver or a client waits without progress before the run fails.
const progressTimeout = 2 * time.Minute

// These limits detect livelocks. While no record is acknowledged, a run may use maxStalledYields plus
// maxStalledYieldsPerSecond for each simulated second. The rate allows for consumers that keep fetching while a
// producer waits for a dead broker. A task that spins exceeds it.
const (
	maxStalledYields          = 8_000_000
	maxStalledYieldsPerSecond = 2_000_000
)

// await waits until reached returns true, and restarts crashed brokers meanwhile. If no record is acknowledged for too
// long, it fails the run and returns false.
func (t *trial) await(what string, reached func() bool) bool {
	last, since, steps := t.oracle.acked, t.host.Clock.Now(), t.world.Steps()
	for !reached() {
		t.keepRunning(nil)
		now := t.host.Clock.Now()
		if t.oracle.acked != last {
			last, since, steps = t.oracle.acked, now, t.world.Steps()
		}
		t.allowTakeover(now.Sub(since))
		allowed := maxStalledYields + maxStalledYieldsPerSecond*uint64(now.Sub(since)/time.Second)
		if t.world.Steps()-steps > allowed*uint64(LimitFactor(t.plan.Nodes)) {
			t.violate(checks.D17Progress, "no progress: still waiting for %s after %v and %d yields (%d records acknowledged)",
				what, now.Sub(since), t.world.Steps()-steps, last)
			return false
		}
		if now.Sub(since) > progressTimeout {
			t.violate(checks.D17Progress, "no progress: still waiting for %s after %v (%d records acknowledged)", what, progressTimeout, last)
			return false
		}
		t.changed.WaitUntil(now.Add(20 * time.Millisecond))
	}
	return true
}

// takeoverPatience is how long no record may be acknowledged before allowTakeover acts: several session timeouts.
const takeoverPatience = 30 * time.Second

// allowTakeover suspends failing syncs while they can keep a survivor from taking over. Once a broker is lost, each of
// them may end the controller quorum, and every new controller starts the session timeout again. The run would then
// never acknowledge the records after which its faults end.
func (t *trial) allowTakeover(stalled time.Duration) {
	chance := t.plan.World.FailSyncs
	if chance == 0 || t.stop || len(t.liveBrokers()) == len(t.brokers) {
		return
	}
	if t.exempt(checks.ExemptChangingController, stalled > takeoverPatience) {
		chance = 0
	}
	t.world.SetFailingSyncs(chance)
}

// crash executes Plan.Crashes[i] and schedules the restart. If the broker does not reach the crash point within two
// seconds, it is crashed wherever it is. It returns false if the run has failed.
func (t *trial) crash(i int) bool {
	c := t.plan.Crashes[i]
	goal := t.oracle.acked + c.After
	b := t.brokers[t.resolveNodes([]int{c.Node})[0]-1]
	b = t.unlessLost(b)
	n := b.node
	switch {
	case c.AtStart && i > 0 && !n.Running():
		boots := n.Boots()
		t.world.Note(noteCrashArmed, i, n.Name(), c.describe())
		b.nextCrash = &c.At
		if !t.await("a start", func() bool { return n.Boots() > boots || b.lost != "" }) {
			return false
		}
	default:
		if !t.await("a crash", func() bool { return t.oracle.acked >= goal }) {
			return false
		}
		t.world.Note(noteCrashArmed, i, n.Name(), c.describe())
		n.Arm(c.At)
	}
	for end := t.host.Clock.Now().Add(2 * time.Second); n.Running() && t.host.Clock.Now() < end; {
		t.host.Clock.Sleep(2 * time.Millisecond)
		t.keepRunning(b)
	}
	n.Disarm()
	b = t.unlessLost(b)
	for _, x := range t.brokers {
		if x != b && !c.All {
			continue
		}
		// Keep a lost broker down: after this crash its peers may no longer recognize its disk as outdated.
		if x.lost != "" {
			x.node.Crash(sim.Power)
			if !x.operatorManaged {
				x.lost = "it is gone"
			}
			continue
		}
		x.node.Crash(c.At.How)
		t.crashes++
		x.restartAt = t.host.Clock.Now().Add(c.Down)
	}
	return true
}

// unlessLost returns b, or another broker if b is lost and any is left.
func (t *trial) unlessLost(b *broker) *broker {
	live := t.liveBrokers()
	if b.lost == "" || len(live) == 0 {
		return b
	}
	return live[0]
}
