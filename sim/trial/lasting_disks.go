package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/node"
	"millrace/node/config"
	"millrace/partition"
	"millrace/sim"
	"millrace/sim/internal/checks"
)

// This file checks that brokers route around a disk that hangs or is slow, and use it again when it has recovered.

const (
	// diskStallTimeout is disk.stall.timeout.ms in plans with a lasting disk fault.
	diskStallTimeout = 4 * time.Second
	// stallDetectionLimit is the interval of a broker's disk probe, the longest that one may hang, and a margin.
	stallDetectionLimit = 5*time.Second + 3*diskStallTimeout + 2*time.Second
	// demotionLimit is how long a slow broker may take to notice it, and then to transfer its leaderships.
	demotionLimit = 12 * time.Second
	// longestDemotion is how long a broker may stay demoted after repeated faults of its disk.
	longestDemotion = 17 * time.Minute
	// slowWrites is the number of writes to a slow disk that are added to the time limit of an operation.
	slowWrites = 40
	// probedSegmentBytes is the segment size of the topics that probes write to. A segment costs three writes. At a plan's
	// tiny sizes the probes would fill segments faster than a slow disk stores them, so each checkpoint would take longer
	// than the last, and the WAL would stay full.
	probedSegmentBytes = "16384"

	minDiskDelay, maxDiskDelay = 50 * time.Millisecond, 400 * time.Millisecond
	allDiskOperations          = sim.DiskWrites | sim.DiskSyncs | sim.DiskReads | sim.DiskNames
)

var diskHangs = []sim.DiskOperations{
	sim.DiskWrites | sim.DiskSyncs, sim.DiskReads, sim.DiskSyncs, sim.DiskNames, allDiskOperations,
}

func (p *LastingPlan) slowsDisks() bool {
	return p.Kind == lastingSlowDisk || p.Kind == lastingSlowDisks
}

func (p *LastingPlan) affectsDisks() bool { return p.Kind == lastingHungDisk || p.slowsDisks() }

func (p *LastingPlan) drawDisks(d *sim.Draws) {
	if p.Kind == lastingHungDisk {
		p.Hangs = sim.Pick(d, diskHangs...)
	}
	if p.slowsDisks() {
		p.Delay = time.Duration(d.Between(minDiskDelay.Milliseconds(), maxDiskDelay.Milliseconds())) * time.Millisecond
	}
}

func (p *LastingPlan) checkDisks() error {
	if p.Kind == lastingHungDisk && p.Hangs&allDiskOperations == 0 {
		return fmt.Errorf("the lasting fault %q needs operations that hang", p.Kind)
	}
	if p.slowsDisks() && (p.Delay < minDiskDelay || p.Delay > maxDiskDelay) {
		return fmt.Errorf("the lasting fault %q needs a delay from %v to %v", p.Kind, minDiskDelay, maxDiskDelay)
	}
	return nil
}

// configureForDiskFaults shortens the detection of a stall, and enables ACLs for checkNewcomers.
func (b *BrokerPlan) configureForDiskFaults() {
	b.Properties["disk.stall.timeout.ms"] = fmt.Sprint(diskStallTimeout.Milliseconds())
	b.Properties["authorizer.class.name"] = config.StandardAuthorizer
	b.Properties["allow.everyone.if.no.acl.found"] = "true"
}

func (x *lastingFault) configure(_ *broker, c *node.Config) {
	if x.plan.affectsDisks() {
		c.Properties["transaction.state.log.segment.bytes"] = probedSegmentBytes
		c.Properties["offsets.topic.segment.bytes"] = probedSegmentBytes
	}
}

// outlastDiskFault injects the fault while the probes run, checks the reaction, and heals it.
func (x *lastingFault) outlastDiskFault() bool {
	if x.plan.Kind == lastingHungDisk {
		return x.outlastHungDisk()
	}
	// A disk that was slow or stuck a moment ago may still be demoted for that.
	stuck := workloadOf[*faultInjector](x.t).stuckUntil - x.t.world.Now()
	x.t.host.Clock.Sleep(max(stuck, 0) + diskStallTimeout)
	if !x.awaitNoDemotion() {
		return false
	}
	x.t.world.Struck(x.plan.Kind)
	x.timeLimit = lastingTimeLimit + slowWrites*x.plan.Delay
	slowed, check := []*broker{x.victim}, x.checkDemotion
	if x.plan.Kind == lastingSlowDisks {
		slowed, check = x.t.liveBrokers(), x.checkNoDemotion
	}
	for _, b := range slowed {
		b.node.DelayDisk(x.plan.Delay)
	}
	if !check() || !x.checkNewcomers() || !x.everyProbeCompletes() {
		return false
	}
	x.timeLimit = convergenceTimeout
	for _, b := range slowed {
		b.node.DelayDisk(0)
	}
	if x.plan.Kind == lastingSlowDisks && !x.checkNoDemotion() {
		return false
	}
	return x.deleteNewTopic() && x.awaitNoDemotion()
}

func (x *lastingFault) outlastHungDisk() bool {
	limit := stallDetectionLimit + lastingTimeLimit
	x.t.world.Struck(x.plan.Kind)
	x.timeLimit = limit + lastingTimeLimit
	for _, p := range x.probes {
		x.allowForReplicas(p)
	}
	x.victim.node.HangDisk(x.plan.Hangs)
	if !x.within(limit, "the broker is fenced", x.victimFenced) || !x.everyProbeCompletes() {
		return false
	}
	if !x.checkNewcomers() || !x.throughout(2*time.Second, "the broker stays fenced", x.victimFenced) {
		return false
	}
	x.timeLimit = convergenceTimeout
	// A disk that recovers slowly leaves time to serve the old metadata.
	x.victim.node.DelayDisk(maxDiskDelay)
	x.victim.node.HangDisk(0)
	serves := func() bool { return x.checkCurrent(x.victim) }
	if !x.within(convergenceTimeout, "the broker serves clients again", serves) {
		return false
	}
	x.victim.node.DelayDisk(0)
	return x.within(convergenceTimeout, "the broker is unfenced", func() bool { return !x.victimFenced() }) &&
		x.deleteNewTopic()
}

// witness returns a broker other than the victim.
func (x *lastingFault) witness() *broker {
	live := x.t.liveBrokers()
	return live[slices.IndexFunc(live, func(b *broker) bool { return b != x.victim })]
}

func (x *lastingFault) victimFenced() bool {
	b, _ := node.Newest(x.witness().running).Broker(int32(x.victim.id))
	return b.Fenced
}

// checkDemotion checks that the victim gives up the probes' partitions, and does not get them back as their preferred
// leader.
func (x *lastingFault) checkDemotion() bool {
	if !x.within(demotionLimit, "the broker is demoted", func() bool { return node.Disk(x.victim.running).Demoted }) {
		return false
	}
	x.t.host.Clock.Sleep(time.Second + 4*x.plan.Delay) // a transfer to the victim may have begun before
	if !x.within(demotionLimit, "the broker gives up leadership", func() bool { return len(x.ledShards()) == 0 }) {
		return false
	}
	// A shard that a reassignment creates later begins with its preferred leader.
	image := node.Newest(x.victim.running)
	moving := x.t.exempt(checks.ExemptDemotedNewLeader, image.Moves.Len() > 0)
	return x.throughout(x.victim.options().PreferredInterval+3*time.Second, "the broker leads nothing", func() bool {
		return moving || !slices.ContainsFunc(x.ledShards(), func(id uint64) bool {
			listed, existed := image.Shard(id)
			return existed && listed.Partitions > 0
		})
	})
}

// ledShards returns the shards of the probes' topic that the victim leads.
func (x *lastingFault) ledShards() (shards []uint64) {
	topic, _ := node.Newest(x.victim.running).Topic(probedTopic)
	for _, p := range topic.Partitions {
		if _, leads := node.Stage(x.victim.running, p.Shard, partition.ID{}); leads {
			shards = append(shards, p.Shard)
		}
	}
	return shards
}

func (x *lastingFault) noneDemoted() bool {
	return !slices.ContainsFunc(x.t.liveBrokers(), func(b *broker) bool { return node.Disk(b.running).Demoted })
}

func (x *lastingFault) checkNoDemotion() bool {
	return x.throughout(6*time.Second, "no broker is demoted", x.noneDemoted)
}

// awaitNoDemotion waits for the demotions of earlier faults to end. The probes pause meanwhile, to save time.
func (x *lastingFault) awaitNoDemotion() bool {
	x.paused = true
	defer func() { x.paused = false }()
	return x.within(longestDemotion, "all demotions end", x.noneDemoted)
}

// diskPoll is how often the conditions of this file are evaluated.
const diskPoll = 50 * time.Millisecond

// within waits for a condition, and fails the run if it does not hold in time.
func (x *lastingFault) within(limit time.Duration, want string, holds func() bool) bool {
	clock := x.t.host.Clock
	for deadline := clock.Now().Add(limit); !holds(); clock.Sleep(diskPoll) {
		if clock.Now() > deadline {
			x.t.violate(checks.D17Disk, "disk fault: %s: want that %s, but that did not happen within %v", x.plan.describe(), want, limit)
			return false
		}
	}
	return true
}

// throughout fails the run unless a condition holds for a whole period.
func (x *lastingFault) throughout(period time.Duration, want string, holds func() bool) bool {
	clock := x.t.host.Clock
	for began := clock.Now(); clock.Now().Sub(began) < period; clock.Sleep(diskPoll) {
		if !holds() {
			x.t.violate(checks.D17Disk, "disk fault: %s: want that %s, but that ended after %v", x.plan.describe(), want, clock.Now().Sub(began))
			return false
		}
	}
	return true
}
