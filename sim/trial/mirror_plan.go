package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/sim"
)

// MirrorPlan adds a second cluster that mirrors the first; see mirror.go.
type MirrorPlan struct {
	// Nodes is the size of the second cluster, which begins to copy after Delay.
	Nodes int
	Delay time.Duration `json:",omitempty"`
	// Faults is how many times during the load the second cluster crashes, reassigns a partition, or loses its link to
	// the source.
	Faults int `json:",omitempty"`
	// Failovers is the number of unplanned failovers, each with a failback, before the final planned one. Crashes is
	// the number of crashes during each operator step.
	Failovers int `json:",omitempty"`
	Crashes   int `json:",omitempty"`
	// Moves is how often one application fails over between two further clusters; see mirror_application.go.
	Moves int `json:",omitempty"`
	// Returns is how often the source of yet another pair of clusters returns to a snapshot; see mirror_history.go.
	Returns int `json:",omitempty"`
	// State takes a Schema Registry and a queue through failovers between a last pair of clusters; see failover_state.go.
	State bool `json:",omitempty"`
	// Ordered adds a group that keeps the order of each key to that queue; see failover_order.go.
	Ordered bool `json:",omitempty"`
	// Named has the mirrors select that queue's topic by its name, so that they must find the rest of the queue.
	Named bool `json:",omitempty"`
	// Rolling moves running applications between two more clusters; see mirror_rolling.go.
	Rolling *RollingPlan `json:",omitempty"`
}

// RollingPlan is a migration by rolling deploy.
type RollingPlan struct {
	// Faults is the number of faults in each phase.
	Faults int `json:",omitempty"`
	// Ending is a failover that is "planned", "unplanned", or unplanned after the source was "truncated".
	Ending string
}

const endingPlanned, endingUnplanned, endingTruncated = "planned", "unplanned", "truncated"

func (p *RollingPlan) faulty() bool { return p.Faults > 0 || p.Ending != endingPlanned }

func drawRolling(d *sim.Draws) *RollingPlan {
	if d.Chance(0.4) {
		return nil
	}
	ending := sim.Pick(d, endingPlanned, endingPlanned, endingPlanned, endingUnplanned, endingTruncated)
	return &RollingPlan{Faults: int(d.Below(4)), Ending: ending}
}

func addMirror(d *sim.Draws, p *Plan) {
	p.Mirror = &MirrorPlan{
		Nodes:     sim.Pick(d, 1, 3),
		Delay:     time.Duration(d.Skewed(1, 5000)) * time.Millisecond,
		Faults:    int(d.Below(6)),
		Failovers: sim.Pick(d, 0, 1, 1, 1, 2),
		Crashes:   sim.Pick(d, 0, 1, 1, 2),
		Moves:     sim.Pick(d, 0, 0, 1, 2, 3),
		Returns:   sim.Pick(d, 0, 1, 1, 2),
		State:     d.Chance(0.5),
		Ordered:   sim.NewDraws(p.Seed, "mirror/order").Chance(0.5),
		Named:     sim.NewDraws(p.Seed, "mirror/named").Chance(0.5),
		Rolling:   drawRolling(sim.NewDraws(p.Seed, "mirror/rolling")),
	}
}

func validateMirror(p *Plan) error {
	if x := p.Mirror; x != nil && x.Nodes != 1 && x.Nodes != 3 {
		return errors.New("a mirror's cluster has 1 or 3 nodes")
	}
	endings := []string{endingPlanned, endingUnplanned, endingTruncated}
	if x := p.Mirror; x != nil && x.Rolling != nil && !slices.Contains(endings, x.Rolling.Ending) {
		return fmt.Errorf("the ending of a rolling deploy is one of %q", endings)
	}
	return nil
}

func lessMirror(p *Plan) []*Plan {
	if p.Mirror == nil {
		return nil
	}
	return variants(p, []func(*Plan){
		func(c *Plan) { c.Mirror = nil },
		func(c *Plan) { c.Mirror.Nodes = 1 },
		func(c *Plan) { c.Mirror.Faults = 0 },
		func(c *Plan) { c.Mirror.Crashes = 0 },
		func(c *Plan) { c.Mirror.Failovers /= 2 },
		func(c *Plan) { c.Mirror.Moves /= 2 },
		func(c *Plan) { c.Mirror.Returns /= 2 },
		func(c *Plan) { c.Mirror.State = false },
		func(c *Plan) { c.Mirror.Ordered = false },
		func(c *Plan) { c.Mirror.Named = false },
		func(c *Plan) { c.Mirror.Rolling = nil },
	})
}

func describeMirror(p *Plan) []string {
	if x := p.Mirror; x != nil {
		return []string{
			fmt.Sprintf("a cluster of %s mirrors the topics, with %s and a planned one",
				plural(x.Nodes, "node"), plural(x.Failovers, "unplanned failover")),
		}
	}
	return nil
}
