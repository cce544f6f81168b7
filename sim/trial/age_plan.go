package trial

import (
	"fmt"
	"math"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/sim"
	"millrace/sim/internal/checks"
)

const (
	featureAge = "old age"
	// reachedOldCluster is the key of Result.Reached that counts old clusters.
	reachedOldCluster = "(age) cluster started"

	day = 24 * time.Hour
	// maxSkipped keeps the simulated clocks far from overflowing.
	maxSkipped = 3650 * day
	// exhaustedEpoch is the leader epoch above which no reassignment can raise it.
	exhaustedEpoch = catalog.MaxMovableEpoch
)

// AgePlan describes an old cluster; see age.go.
type AgePlan struct {
	// Ballast is a name from ballastKinds, and Amount the number of its items.
	Ballast string
	Amount  int
	// Offset, LeaderEpoch and Sequence are the initial counters of the ballast's partition and of its producer.
	Offset                int64
	LeaderEpoch, Sequence int32
	// Throttled puts a replication throttle on the large copy of check A3.
	Throttled bool `json:",omitempty"`
	// Skips are the periods that pass while all nodes are paused.
	Skips []time.Duration `json:",omitempty"`
	// Cycles ends the script with the cycles of check R3.
	Cycles bool `json:",omitempty"`
	// Strict names exemptions of the old cluster that do not apply, so that a known defect fails the run.
	Strict []string `json:",omitempty"`
}

func addAge(d *sim.Draws, p *Plan) {
	kind := sim.Pick(d, ballastKinds()...)
	if d.Chance(0.25) { // only producers are cheap enough to exceed a frame or the WAL
		kind = *ballastNamed(ballastProducers)
	}
	p.Age = &AgePlan{
		Ballast:     kind.name,
		Amount:      sim.Pick(d, kind.amounts...),
		Offset:      sim.Pick[int64](d, 1<<31, 1<<32, 1<<40) - d.Between(1, 40),
		LeaderEpoch: sim.Pick[int32](d, 1<<16-2, catalog.MaxEpochBase, exhaustedEpoch-1000, exhaustedEpoch),
		Sequence:    math.MaxInt32 - int32(d.Below(30)),
		Throttled:   d.Chance(0.5),
		// The sums are just below and above one day and one week.
		Skips: []time.Duration{23 * time.Hour, 2 * time.Hour, 5*day + 18*time.Hour, day, 400 * day},
	}
	p.Age.Cycles = d.Chance(0.25)
}

func validateAge(p *Plan) error {
	a := p.Age
	switch {
	case a == nil:
		return nil
	case ballastNamed(a.Ballast) == nil:
		return fmt.Errorf("there is no ballast %q", a.Ballast)
	case a.Amount < 0 || a.Offset < 0 || a.LeaderEpoch < 0 || a.Sequence < 0:
		return fmt.Errorf("the old cluster has a negative amount or counter: %+v", *a)
	}
	left := maxSkipped
	for _, d := range a.Skips {
		if d <= 0 || d > left {
			return fmt.Errorf("got the skips %v, want positive ones with a sum of at most %v", a.Skips, maxSkipped)
		}
		left -= d
	}
	for _, name := range a.Strict {
		ofAge := func(e *checks.Exemption) bool {
			return e.Name == name && slices.Contains([]*checks.Check{checks.A1, checks.A2, checks.A3, checks.A4}, e.Check)
		}
		if !slices.ContainsFunc(checks.Exemptions(), ofAge) {
			return fmt.Errorf("the checks A1 to A4 have no exemption %q", name)
		}
	}
	return nil
}

func lessAge(p *Plan) []*Plan {
	if p.Age == nil {
		return nil
	}
	return variants(p, []func(*Plan){
		func(p *Plan) { p.Age = nil },
		func(p *Plan) { p.Age.Cycles = false },
		func(p *Plan) { p.Age.Skips = nil },
		func(p *Plan) { p.Age.Amount = 0 },
		func(p *Plan) { p.Age.Offset = 0 },
		func(p *Plan) { p.Age.LeaderEpoch = 0 },
		func(p *Plan) { p.Age.Sequence = 0 },
	})
}

func describeAge(p *Plan) []string {
	a := p.Age
	if a == nil {
		return nil
	}
	return []string{fmt.Sprintf("an old cluster has %d %s, starts at offset %d, epoch %d and sequence %d, and skips %v",
		a.Amount, a.Ballast, a.Offset, a.LeaderEpoch, a.Sequence, a.Skips)}
}
