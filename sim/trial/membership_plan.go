package trial

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/sim"
)

// BuildPlan is a membership change under load; see membership.go.
type BuildPlan struct {
	Kind string
	// After is how many records are acknowledged since the load began when it comes.
	After int
	// Node is who leaves, or loses its disk. One that is not there then is left alone.
	Node int `json:",omitempty"`
	// Named says that a broker is started with its node id: the cluster gives it none. One that comes back joins then.
	Named bool `json:",omitempty"`
	// How is how the process ends that is to leave.
	How sim.End `json:",omitempty"`
	// Returns says that a broker that was removed is started once more, or one with an empty disk before the old one was given up.
	Returns bool `json:",omitempty"`
	// Old says that the disk that was given up turns up again, and is started once more before the empty one.
	Old bool `json:",omitempty"`
	// At, if not nil, is where the process of a new directory dies at its first start.
	At *sim.CrashPoint `json:",omitempty"`
	// First is the broker that the operator asks.
	First int `json:",omitempty"`
}

// The kinds of BuildPlan.
const (
	buildJoin    = "join"    // another broker with an empty directory
	buildRemove  = "remove"  // a broker is drained, stopped and forgotten
	buildReplace = "replace" // a broker loses its disk and comes back with an empty one
	buildVote    = "vote"    // a broker gets a vote in the catalog, or loses the one that it has
)

const (
	// buildsShare is how many of the plans of clusters have changes of the brokers.
	buildsShare = 0.08
	// mostBrokers is how many a cluster grows to.
	mostBrokers = 7
)

// drawSomeBuilds gives some plans changes of the brokers.
func drawSomeBuilds(d *sim.Draws, p *Plan) {
	if d.Chance(buildsShare) {
		p.Build()
	}
}

// Build gives the plan of a cluster changes of its brokers, if it has none.
func (p *Plan) Build() {
	if len(p.Builds) > 0 || p.Nodes == 1 || p.Beyond != nil {
		return
	}
	d := sim.NewDraws(p.Seed, "builds")
	victim := 1 + int(d.Below(int64(p.Nodes)))
	for _, f := range p.Faults {
		if f.lossy() {
			victim = f.From[0]
		}
	}
	costly := slices.ContainsFunc(p.Faults, FaultPlan.costsNode)
	total, there, least := p.Nodes, p.Nodes, p.mostReplicas()
	var kinds []string
	if costly || d.Chance(0.5) {
		kinds = append(kinds, buildReplace)
	}
	for range d.Between(1, 2) {
		kinds = append(kinds, buildJoin)
	}
	if d.Chance(0.6) {
		kinds = append(kinds, buildRemove)
	}
	if d.Chance(0.1) {
		kinds = append(kinds, buildJoin, buildJoin)
	}
	for range d.Below(4) - 1 {
		kinds = append(kinds, buildVote)
	}
	gone := map[int]bool{}
	for len(kinds) > 0 {
		i := int(d.Below(int64(len(kinds))))
		b := BuildPlan{Kind: kinds[i], After: int(d.Below(int64(p.Target))), First: int(d.Below(int64(p.Nodes))), Named: d.Chance(0.4), Returns: d.Chance(0.4)}
		if d.Chance(0.3) {
			b.At = &sim.CrashPoint{How: sim.Power, Point: sim.Pick(d, sim.PointYield, sim.PointSend, sim.PointSynced, sim.PointName), Count: uint64(d.Skewed(1, 40))}
			if b.At.Point == sim.PointYield {
				b.At.Count = uint64(d.Skewed(1, 5000))
			}
		}
		switch b.Kind {
		case buildJoin:
			if total == mostBrokers {
				kinds = slices.Delete(kinds, i, i+1)
				continue
			}
			total, there = total+1, there+1
		case buildVote:
			b.Node, b.At = 1+int(d.Below(int64(total))), nil
		case buildReplace:
			b.Node, b.Old = victim, d.Chance(0.3)
		case buildRemove:
			if there <= least { // somebody has to join first
				if !slices.Contains(kinds, buildJoin) {
					kinds = slices.Delete(kinds, i, i+1)
				}
				continue
			}
			for b.Node = 0; b.Node == 0 || gone[b.Node] || b.Node == victim; {
				b.Node = 1 + int(d.Below(int64(total)))
			}
			gone[b.Node], b.How, b.At = true, sim.Pick(d, sim.Kill, sim.Power), nil
			there--
		}
		kinds = slices.Delete(kinds, i, i+1)
		p.Builds = append(p.Builds, b)
	}
	p.fitBuilds(d, total)
}

// mostReplicas is how many brokers the topics of the plan need.
func (p *Plan) mostReplicas() int {
	most := 3
	for _, t := range p.Topics {
		most = max(most, int(t.Replicas))
	}
	return most
}

// fitBuilds adjusts the rest of the plan: the only node loss is the one that the operator repairs, and topics have enough replicas for it.
func (p *Plan) fitBuilds(d *sim.Draws, total int) {
	slices.SortStableFunc(p.Builds, func(a, b BuildPlan) int { return a.After - b.After })
	p.Plight = nil
	if p.Faults = slices.DeleteFunc(p.Faults, FaultPlan.costsNode); len(p.Faults) == 0 {
		p.Faults = nil
	}
	for i := range p.Topics {
		p.Topics[i].Replicas = max(p.Topics[i].Replicas, 3)
	}
	for i := range p.Moves {
		m := &p.Moves[i]
		for _, list := range []*[]int32{&m.Replicas, &m.Other} {
			if *list != nil {
				*list = drawNodes(d, total)[:3]
			}
		}
	}
	p.balance()
}

func validateBuilds(p *Plan) (err error) {
	for _, b := range p.Builds {
		err = cmp.Or(err, b.check(p.Nodes))
	}
	return err
}

func (b *BuildPlan) check(nodes int) error {
	if !slices.Contains([]string{buildJoin, buildRemove, buildReplace, buildVote}, b.Kind) || nodes == 1 || b.Node < 0 || b.Node > mostBrokers {
		return fmt.Errorf("there is no change %q of broker %d of %d", b.Kind, b.Node, nodes)
	}
	return nil
}

// fewerBuilds leaves changes of the brokers out.
func fewerBuilds(p *Plan) []*Plan {
	return without(p, len(p.Builds), func(c *Plan, from, to int) { c.Builds = slices.Delete(c.Builds, from, to) })
}

func describeBuilds(p *Plan) (lines []string) {
	for _, b := range p.Builds {
		lines = append(lines, b.words())
	}
	return lines
}

// words describes a change of the brokers.
func (b *BuildPlan) words() string {
	when := fmt.Sprintf("once %d records are acknowledged", b.After)
	text := fmt.Sprintf("another broker joins %s", when)
	switch b.Kind {
	case buildRemove:
		text = fmt.Sprintf("%s is drained and removed %s", nodeName(b.Node), when)
		if b.Returns {
			text += ", and started again"
		}
	case buildVote:
		text = fmt.Sprintf("%s joins or leaves the controller quorum %s", nodeName(b.Node), when)
	case buildReplace:
		text = fmt.Sprintf("%s loses its disk %s and comes back with an empty one", nodeName(b.Node), when)
	}
	if b.At != nil {
		text += fmt.Sprintf("; it crashes during its first start: %v", *b.At)
	}
	return text
}

const (
	// buildLook is how often the operator looks whether something has happened.
	buildLook = 20 * time.Millisecond
	// drainLook is how often it asks whether a broker is empty, which queries all brokers.
	drainLook = 300 * time.Millisecond
	// buildTime is how long the load continues past its target for the operator, who then finishes without faults.
	buildTime = 20 * time.Second
	// lingering is how long clients wait meanwhile between requests, beside their usual pauses.
	lingering = 100 * time.Millisecond
)
