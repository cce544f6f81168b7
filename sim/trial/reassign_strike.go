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

// A strike is a fault that is aimed at a step of a move, and at one of those who take part in it.

// The steps of a move.
const (
	stepExpected = "expected" // the old shard knows of the move
	stepSealing  = "sealing"  // it refuses what is new, and its seal may be on its way
	stepArrived  = "arrived"  // the new shard has the end, and the catalog has not decided
	stepDecided  = "decided"  // the catalog has, and the new shard may not know
	stepSettled  = "settled"  // the new shard takes records, and the old one still has its own
)

// Who is struck: the leaders of the old shard, of the new one, and of the catalog.
const (
	strikesFrom    = "from"
	strikesTo      = "to"
	strikesCatalog = "catalog"
)

// What comes over them.
const (
	strikePower = "power"
	strikeKill  = "kill"
	strikePause = "pause"
	strikeCut   = "cut"    // it is cut off from all other nodes
	strikeStale = "behind" // it receives nothing from the controller
)

// StrikePlan is one strike.
type StrikePlan struct {
	Step, Who, What string
	// Later is how much later than the step it comes, For how long it lasts.
	Later, For time.Duration
}

func (s *StrikePlan) words() string {
	return fmt.Sprintf("fault %q hits the leader of %q %v after a reassignment is %s, for %v", s.What, s.Who, s.Later, s.Step, s.For)
}

// drawStrike aims at some moves.
func drawStrike(d *sim.Draws) *StrikePlan {
	if !d.Chance(0.4) {
		return nil
	}
	return &StrikePlan{
		Step:  sim.Pick(d, stepExpected, stepSealing, stepSealing, stepArrived, stepDecided, stepDecided, stepSettled),
		Who:   sim.Pick(d, strikesFrom, strikesTo, strikesCatalog),
		What:  sim.Pick(d, strikePower, strikeKill, strikePause, strikeCut, strikeStale),
		Later: time.Duration(d.Skewed(1, 20_000)-1) * time.Microsecond, For: time.Duration(d.Skewed(5, 4000)) * time.Millisecond,
	}
}

const (
	// strikeLook is how often it is looked for the step, strikeWait for how long.
	strikeLook = 300 * time.Microsecond
	strikeWait = 5 * time.Second
)

// strike waits for a step of a move, and strikes.
func (m *reassigner) strike(at *place, p *StrikePlan) {
	t := m.t
	t.faulting++
	t.host.Tasks.Go("strike", func() {
		defer func() {
			t.faulting--
			t.changed.Wake()
		}()
		id := catalog.PartitionID{Topic: catalog.ID(at.key.topic), Index: at.key.partition}
		for end := t.host.Clock.Now().Add(strikeWait); t.host.Clock.Now() < end && !t.stop; t.host.Clock.Sleep(strikeLook) {
			move, ok := t.oracle.homes.newest().Moves.Get(id)
			if !ok || !t.oracle.homes.reached(move, p.Step) {
				continue
			}
			t.host.Clock.Sleep(p.Later)
			if b := t.oracle.homes.leader(move, p.Who); b != nil && b.lost == "" && b.node.Running() {
				t.world.Note("plan: %s: %v moves from shard %d to %d", p.words(), at, move.From, move.To)
				t.world.Struck("strike at a move that is " + p.Step)
				m.hit(b, p)
			}
			return
		}
	})
}

// hit is what comes over a node.
func (m *reassigner) hit(b *broker, p *StrikePlan) {
	t := m.t
	switch p.What {
	case strikePower, strikeKill:
		how := sim.Power
		if p.What == strikeKill {
			how = sim.Kill
		}
		b.node.Crash(how)
		t.crashes++
		b.down = t.host.Clock.Now().Add(min(p.For, time.Second))
	case strikePause:
		b.node.Pause(p.For)
	case strikeCut, strikeStale:
		f := FaultPlan{Kind: faultCut, From: []int{b.id}, Both: true, For: p.For}
		for _, x := range t.brokers {
			f.To = append(f.To, x.id)
		}
		if leads := t.oracle.homes.leader(nil, strikesCatalog); p.What == strikeStale && leads != nil && leads != b {
			f.From, f.To, f.Both = []int{leads.id}, []int{b.id}, false
		}
		workloadOf[*faultInjector](t).disconnect(f)
	}
}

// reached says that a move is at a step, or behind it.
func (o *homes) reached(m *catalog.Move, step string) bool {
	if step == stepDecided {
		return m.Decided
	}
	in := m.From
	if step == stepArrived || step == stepSettled {
		in = m.To
	}
	return slices.ContainsFunc(o.trial.brokers, func(b *broker) bool {
		if !b.up() {
			return false
		}
		p, leads := node.Stage(b.running, in, partition.ID{Topic: m.ID.Topic, Index: m.ID.Index})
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

// leader is who leads a shard of a move, or the catalog; nil when nobody does.
func (o *homes) leader(m *catalog.Move, who string) *broker {
	in := uint64(0)
	switch who {
	case strikesFrom:
		in = m.From
	case strikesTo:
		in = m.To
	}
	for _, b := range o.trial.brokers {
		if b.up() {
			if _, leads := node.Stage(b.running, in, partition.ID{}); leads {
				return b
			}
		}
	}
	return nil
}
