package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/sim"
)

// This file injects faults at a chosen step of a reassignment, into one of the leaders that take part in it.

// The steps by which a reassignment moves a partition from its old shard to a new one, in order.
const (
	stepExpected = "expected" // the old shard knows of the reassignment
	stepSealing  = "sealing"  // the old shard rejects new records; its seal entry may be uncommitted
	stepArrived  = "arrived"  // the new shard has all records; the controller has not switched owners yet
	stepDecided  = "decided"  // the controller has switched owners; the new shard may not know yet
	stepSettled  = "settled"  // the new shard accepts records; the old shard still has its copy
)

// The targets of the fault: the leader of the old shard, the leader of the new shard, or the controller.
const (
	targetOldLeader  = "from"
	targetNewLeader  = "to"
	targetController = "catalog"
)

// The kinds of fault, for ReassignmentFaultPlan.What.
const (
	injectPowerLoss     = "power"
	injectKill          = "kill"
	injectPause         = "pause"
	injectIsolation     = "cut"    // the target is cut off from all other brokers
	injectStaleMetadata = "behind" // the target receives nothing from the controller
)

// ReassignmentFaultPlan injects the fault What into the broker Who when a reassignment reaches Step.
type ReassignmentFaultPlan struct {
	Step, Who, What string
	// Later is the delay between the step and the fault. For is the fault's duration.
	Later, For time.Duration
}

func (s *ReassignmentFaultPlan) describe() string {
	return fmt.Sprintf("fault %q hits the leader of %q %v after a reassignment is %s, for %v",
		s.What, s.Who, s.Later, s.Step, s.For)
}

// drawReassignmentFault returns a fault for 40% of the reassignments, and otherwise nil.
func drawReassignmentFault(d *sim.Draws) *ReassignmentFaultPlan {
	if !d.Chance(0.4) {
		return nil
	}
	return &ReassignmentFaultPlan{
		Step:  sim.Pick(d, stepExpected, stepSealing, stepSealing, stepArrived, stepDecided, stepDecided, stepSettled),
		Who:   sim.Pick(d, targetOldLeader, targetNewLeader, targetController),
		What:  sim.Pick(d, injectPowerLoss, injectKill, injectPause, injectIsolation, injectStaleMetadata),
		Later: time.Duration(d.Skewed(1, 20_000)-1) * time.Microsecond,
		For:   time.Duration(d.Skewed(5, 4000)) * time.Millisecond,
	}
}

const (
	// The fault's task checks for its step every stepPollInterval, for at most stepTimeout.
	stepPollInterval = 300 * time.Microsecond
	stepTimeout      = 5 * time.Second
)

// scheduleFault starts a task that waits for the reassignment to reach p.Step, and then injects the fault. The fault is
// skipped if stepTimeout passes or the load ends first, or if no live broker is the targeted leader.
func (m *reassigner) scheduleFault(history *assignmentHistory, p *ReassignmentFaultPlan) {
	t := m.t
	t.activeFaults++
	t.host.Tasks.Go("reassignment fault", func() {
		defer func() {
			t.activeFaults--
			t.changed.Wake()
		}()
		id := catalog.PartitionID{Topic: catalog.ID(history.key.topic), Index: history.key.partition}
		end := t.host.Clock.Now().Add(stepTimeout)
		for ; t.host.Clock.Now() < end && !t.stop; t.host.Clock.Sleep(stepPollInterval) {
			move, ok := t.oracle.shards.newest().Moves.Get(id)
			if !ok || !t.oracle.shards.reached(move, p.Step) {
				continue
			}
			t.host.Clock.Sleep(p.Later)
			if b := t.oracle.shards.leader(move, p.Who); b != nil && b.lost == "" && b.node.Running() {
				t.world.Note("plan: %s: %v moves from shard %d to %d", p.describe(), history, move.From, move.To)
				t.world.Struck("strike at a move that is " + p.Step)
				m.inject(b, p)
			}
			return
		}
	})
}

// inject applies the fault p.What to b.
func (m *reassigner) inject(b *broker, p *ReassignmentFaultPlan) {
	t := m.t
	switch p.What {
	case injectPowerLoss, injectKill:
		how := sim.Power
		if p.What == injectKill {
			how = sim.Kill
		}
		b.node.Crash(how)
		t.crashes++
		b.restartAt = t.host.Clock.Now().Add(p.For)
	case injectPause:
		b.node.Pause(p.For)
	case injectIsolation, injectStaleMetadata:
		f := FaultPlan{Kind: faultCut, From: []int{b.id}, Both: true, For: p.For}
		for _, x := range t.brokers {
			f.To = append(f.To, x.id)
		}
		if leads := t.oracle.shards.leader(nil, targetController); p.What == injectStaleMetadata && leads != nil &&
			leads != b {
			f.From, f.To, f.Both = []int{leads.id}, []int{b.id}, false
		}
		workloadOf[*faultInjector](t).disconnect(f)
	}
}

// reached reports whether a reassignment has reached or passed a step.
func (o *shardTracker) reached(m *catalog.Move, step string) bool {
	if step == stepDecided {
		return m.Decided
	}
	shardID := m.From
	if step == stepArrived || step == stepSettled {
		shardID = m.To
	}
	return slices.ContainsFunc(o.trial.brokers, func(b *broker) bool {
		if !b.up() {
			return false
		}
		p, leads := node.Stage(b.running, shardID, partition.ID{Topic: m.ID.Topic, Index: m.ID.Index})
		if p == nil || !leads {
			return false
		}
		switch step {
		case stepExpected:
			return p.Number == m.Number
		case stepSealing:
			return !p.Lives()
		case stepArrived:
			return p.Number == m.Number && p.Stage != shard.Incoming
		}
		return p.Number == m.Number && p.Stage == shard.Open
	})
}

// leader returns a broker that considers itself the leader that target names (old shard, new shard or controller), or
// nil.
func (o *shardTracker) leader(m *catalog.Move, target string) *broker {
	shardID := uint64(0)
	switch target {
	case targetOldLeader:
		shardID = m.From
	case targetNewLeader:
		shardID = m.To
	}
	for _, b := range o.trial.brokers {
		if b.up() {
			if _, leads := node.Stage(b.running, shardID, partition.ID{}); leads {
				return b
			}
		}
	}
	return nil
}
