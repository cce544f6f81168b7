package trial

import (
	"slices"
	"time"

	"millrace/sim"
	"millrace/sim/internal/checks"
)

// This file generates the families of faults that features.go lists.

// addFaults adds one to maxCount faults at random points of the load.
func (p *Plan) addFaults(d *sim.Draws, maxCount int64, draw func() FaultPlan) {
	for range d.Between(1, maxCount) {
		f := draw()
		f.After = int(d.Below(int64(p.Target)))
		f.Within = time.Duration(d.Skewed(50, 10_000)) * time.Millisecond
		if f.For == 0 {
			f.For = time.Duration(d.Skewed(2, 5000)) * time.Millisecond
		}
		p.Faults = append(p.Faults, f)
	}
}

// drawTarget chooses the broker of a fault that destroys no data.
func (p *Plan) drawTarget(d *sim.Draws) []int {
	if d.Chance(0.4) {
		return []int{currentLeader}
	}
	return []int{1 + int(d.Below(int64(p.Nodes)))}
}

func addNetworkFaults(d *sim.Draws, p *Plan) {
	n := int64(p.Nodes)
	p.addFaults(d, 6, func() FaultPlan {
		if d.Chance(0.4) {
			return drawCut(d, n)
		}
		a := d.Below(n + 1)
		b := (a + d.Between(1, n)) % (n + 1)
		kind := sim.Pick(d, faultClog, faultSlowLink, faultReset, faultHalfOpen)
		f := FaultPlan{Kind: kind, From: []int{int(a)}, To: []int{int(b)}, Both: d.Chance(0.5)}
		if kind == faultSlowLink {
			f.Delay = time.Duration(d.Skewed(1000, 1_500_000)) * time.Microsecond
		}
		return f
	})
}

// drawCut generates a network partition, symmetric or one-way, for a cluster of n brokers.
func drawCut(d *sim.Draws, n int64) FaultPlan {
	f := FaultPlan{Kind: faultCut, Both: d.Chance(0.6)}
	one := 1 + int(d.Below(n))
	if d.Chance(0.4) { // cut the leader off from the other brokers, but not from the clients
		f.From = []int{currentLeader}
		for i := range int(n) {
			f.To = append(f.To, i+1)
		}
		return f
	}
	switch d.Below(4) {
	case 0: // cut one broker off from all others, and perhaps from the clients
		f.From = []int{one}
	case 1: // split the brokers into two random sets
		for i := range int(n) {
			if d.Chance(0.5) {
				f.From = append(f.From, i+1)
			}
		}
		if len(f.From) == 0 {
			f.From = []int{one}
		}
	case 2: // cut one link; the other brokers reach both of its ends
		f.From, f.To = []int{one}, []int{1 + one%int(n)}
		return f
	default: // cut the clients off from one broker
		f.From, f.To = []int{0}, []int{one}
		return f
	}
	for i := range int(n) + 1 {
		if !slices.Contains(f.From, i) && (i > 0 || d.Chance(0.4)) {
			f.To = append(f.To, i)
		}
	}
	if len(f.To) == 0 {
		f.To = []int{0}
	}
	if !f.Both && d.Chance(0.5) {
		f.From, f.To = f.To, f.From
	}
	return f
}

func addPauses(d *sim.Draws, p *Plan) {
	p.addFaults(d, 3, func() FaultPlan { return FaultPlan{Kind: faultPause, From: p.drawTarget(d)} })
}

func addRestarts(d *sim.Draws, p *Plan) {
	p.addFaults(d, 3, func() FaultPlan {
		if d.Chance(0.2) {
			return FaultPlan{Kind: faultLoop, From: p.drawTarget(d), Times: d.Between(2, 4)}
		}
		return FaultPlan{Kind: faultRestart, From: p.drawTarget(d)}
	})
}

func addTransfers(d *sim.Draws, p *Plan) {
	p.addFaults(d, 2, func() FaultPlan {
		return FaultPlan{Kind: faultTransfer, From: []int{currentLeader}, Times: d.Between(1, 6)}
	})
}

func addClockJumps(d *sim.Draws, p *Plan) {
	p.avoids(checks.AvoidLargeClockJumps, true)
	if p.Nodes == 1 {
		p.World.WallJumps = int(d.Between(1, 3))
		return
	}
	p.addFaults(d, 3, func() FaultPlan {
		skew := time.Duration(d.Between(-maxWallSkew.Milliseconds(), maxWallSkew.Milliseconds())) * time.Millisecond
		return FaultPlan{Kind: faultWall, From: p.drawTarget(d), Delay: skew}
	})
}

func addSlowOrFullDisks(d *sim.Draws, p *Plan) {
	p.addFaults(d, 3, func() FaultPlan {
		f := FaultPlan{Kind: sim.Pick(d, faultSlowDisk, faultStuckDisk, faultFullDisk), From: p.drawTarget(d)}
		if f.Kind == faultSlowDisk {
			f.Times = d.Skewed(2, 100)
		}
		return f
	})
}

func addDiskErrors(d *sim.Draws, p *Plan) {
	p.addFaults(d, 2, func() FaultPlan {
		if d.Chance(0.35) {
			return FaultPlan{Kind: faultNoSpace, From: p.drawTarget(d), Times: d.Skewed(1<<10, 256<<10)}
		}
		return FaultPlan{Kind: faultDiskError, From: p.drawTarget(d), Rate: float64(d.Skewed(1, 50)) / 1000}
	})
}

func addBitFlips(d *sim.Draws, p *Plan) {
	p.addDataLoss(d, 2, sim.Pick(d, faultRot, faultRot, faultRotOnRead), "segments")
}

func (f FaultPlan) flipsSegmentBits() bool {
	return f.Files == "segments" && (f.Kind == faultRot || f.Kind == faultRotOnRead)
}

func addCorruptSectors(d *sim.Draws, p *Plan) {
	p.addDataLoss(d, 2, sim.Pick(d, faultBad, faultMisdirect, faultLying, faultStaleRead), "segments")
}

func (f FaultPlan) corruptsSegmentSectors() bool {
	return f.Files == "segments" && !f.flipsSegmentBits()
}

// addBrokerLoss destroys a broker or its disk, or corrupts its WAL, after which it may refuse to start.
func addBrokerLoss(d *sim.Draws, p *Plan) {
	if d.Chance(0.4) {
		p.addDataLoss(d, 2, sim.Pick(d, faultRot, faultRot, faultBad, faultMisdirect, faultLying), "wal")
		return
	}
	p.addDataLoss(d, 1, sim.Pick(d, faultWipe, faultStale, faultLose), "")
}

// victim returns the only broker whose data a generated plan destroys.
func (p *Plan) victim() int {
	return 1 + int(sim.NewDraws(p.Seed, "plan/victim").Below(int64(p.Nodes)))
}

// addDataLoss adds faults that destroy data on the victim.
func (p *Plan) addDataLoss(d *sim.Draws, maxCount int64, kind, files string) {
	p.addFaults(d, maxCount, func() FaultPlan {
		f := FaultPlan{Kind: kind, From: []int{p.victim()}, Files: files}
		switch kind {
		case faultRot, faultBad:
			f.Times = d.Between(1, 4)
		case faultRotOnRead:
			f.Rate = float64(d.Skewed(5, 300)) / 1000
		case faultMisdirect, faultLying, faultStaleRead:
			f.Rate = float64(d.Skewed(20, 500)) / 1000
			f.For = time.Duration(d.Skewed(500, 8000)) * time.Millisecond
		}
		return f
	})
	if p.avoids(checks.AvoidUncheckedFiles, files != "") {
		p.Broker.scrubOften(d)
	}
}

// destroysData reports whether a fault or a replaced disk takes stored records from a broker.
func (p *Plan) destroysData() bool {
	replaces := slices.ContainsFunc(p.Builds, func(b MembershipChangePlan) bool { return b.Kind == changeReplace })
	return replaces || slices.ContainsFunc(p.Faults, FaultPlan.lossy)
}

// addReplicasForDataLoss gives topics and reassignments the replicas that they need to survive the plan's faults.
func addReplicasForDataLoss(d *sim.Draws, p *Plan) {
	if !p.avoids(checks.AvoidSecondVictim, p.destroysData()) {
		return
	}
	corrupts := slices.ContainsFunc(p.Faults, func(f FaultPlan) bool { return f.Files != "" })
	needed := func(replicas int) int {
		if p.avoids(checks.AvoidLossOfOnlyReplica, replicas == 1) {
			replicas++
		}
		if p.avoids(checks.AvoidCorruptPair, replicas == 2 && corrupts) {
			replicas++
		}
		return replicas
	}
	extend := func(list []int32) []int32 {
		others := slices.DeleteFunc(drawNodes(d, p.Nodes), func(id int32) bool { return slices.Contains(list, id) })
		return append(list, others[:needed(len(list))-len(list)]...)
	}
	for i := range p.Topics {
		p.Topics[i].Replicas = int16(needed(int(p.Topics[i].Replicas)))
	}
	for i := range p.Moves {
		m := &p.Moves[i]
		m.Replicas, m.Other = extend(m.Replicas), extend(m.Other)
	}
}
