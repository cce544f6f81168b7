package trial

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/sim"
)

// MembershipChangePlan is a membership change under load; see membership.go.
type MembershipChangePlan struct {
	Kind string
	// After is the number of acknowledged records at which the change begins.
	After int
	// Node is the affected broker; a join ignores it. The change is skipped if the broker is lost or has never started.
	Node int `json:",omitempty"`
	// Named gives a joining broker an explicit node id instead of one that the cluster assigns. A replaced broker then
	// restarts with --join.
	Named bool `json:",omitempty"`
	// How is the way in which a removed broker is stopped: killed or powered off.
	How sim.End `json:",omitempty"`
	// Returns adds a start that must be refused: of a removed broker, or of a wiped one before its old disk is declared
	// lost.
	Returns bool `json:",omitempty"`
	// Old starts a replaced broker once from its old disk after that was declared lost. The start must be refused.
	Old bool `json:",omitempty"`
	// Automatic, if not nil, leaves a replacement to the cluster. Returns and Old then have no effect.
	Automatic *AutomaticPlan `json:",omitempty"`
	// At, if not nil, is a crash point for the first start with an empty directory.
	At *sim.CrashPoint `json:",omitempty"`
	// First selects the broker that the operator asks first.
	First int `json:",omitempty"`
}

// The kinds of MembershipChangePlan.
const (
	changeJoin    = "join"    // a new broker joins with an empty directory
	changeRemove  = "remove"  // a broker is drained, stopped and unregistered
	changeReplace = "replace" // a broker loses its disk and comes back with an empty one
	changeVote    = "vote"    // a broker joins or leaves the controller quorum
)

// maxBrokers limits the number of brokers, including those that join.
func maxBrokers(nodes int) int { return max(7, nodes+2) }

func addMembershipChanges(d *sim.Draws, p *Plan) {
	victim := p.victim()
	total, members, minBrokers := p.Nodes, p.Nodes, p.minBrokers()
	kinds := drawChangeKinds(d)
	gone := map[int]bool{}
	for len(kinds) > 0 {
		i := int(d.Below(int64(len(kinds))))
		b := MembershipChangePlan{
			Kind:    kinds[i],
			After:   int(d.Below(int64(p.Target))),
			First:   int(d.Below(int64(p.Nodes))),
			Named:   d.Chance(0.4),
			Returns: d.Chance(0.4),
		}
		if d.Chance(0.3) {
			b.At = &sim.CrashPoint{
				How:   sim.Power,
				Point: sim.Pick(d, sim.PointYield, sim.PointSend, sim.PointSynced, sim.PointName),
				Count: uint64(d.Skewed(1, 40)),
			}
			if b.At.Point == sim.PointYield {
				b.At.Count = uint64(d.Skewed(1, 5000))
			}
		}
		switch b.Kind {
		case changeJoin:
			if total == maxBrokers(p.Nodes) {
				kinds = slices.Delete(kinds, i, i+1)
				continue
			}
			total, members = total+1, members+1
		case changeVote:
			b.Node, b.At = 1+int(d.Below(int64(total))), nil
		case changeReplace:
			b.Node, b.Old, b.Automatic = victim, d.Chance(0.3), drawAutomatic(p, victim)
		case changeRemove:
			if members <= minBrokers { // postpone the removal until a broker has joined, or drop it if none will
				if !slices.Contains(kinds, changeJoin) {
					kinds = slices.Delete(kinds, i, i+1)
				}
				continue
			}
			b.Node = 0
			for b.Node == 0 || gone[b.Node] || b.Node == victim {
				b.Node = 1 + int(d.Below(int64(total)))
			}
			gone[b.Node], b.How, b.At = true, sim.Pick(d, sim.Kill, sim.Power), nil
			members--
		}
		kinds = slices.Delete(kinds, i, i+1)
		p.Builds = append(p.Builds, b)
	}
	p.adaptToMembershipChanges(d, total)
}

// drawChangeKinds chooses which membership changes a plan has.
func drawChangeKinds(d *sim.Draws) []string {
	var kinds []string
	if d.Chance(0.7) {
		kinds = append(kinds, changeReplace)
	}
	for range d.Between(1, 2) {
		kinds = append(kinds, changeJoin)
	}
	if d.Chance(0.6) {
		kinds = append(kinds, changeRemove)
	}
	if d.Chance(0.1) {
		kinds = append(kinds, changeJoin, changeJoin)
	}
	for range d.Below(4) - 1 {
		kinds = append(kinds, changeVote)
	}
	return kinds
}

// minBrokers returns the highest replication factor of the plan's topics, and at least 3.
func (p *Plan) minBrokers() int {
	count := 3
	for _, t := range p.Topics {
		count = max(count, int(t.Replicas))
	}
	return count
}

// adaptToMembershipChanges adjusts the rest of the plan: reassignments and balancing give partitions to the brokers
// that join.
func (p *Plan) adaptToMembershipChanges(d *sim.Draws, total int) {
	slices.SortStableFunc(p.Builds, func(a, b MembershipChangePlan) int { return a.After - b.After })
	for i := range p.Moves {
		m := &p.Moves[i]
		for _, list := range []*[]int32{&m.Replicas, &m.Other} {
			if *list != nil {
				*list = drawNodes(d, total)[:len(*list)]
			}
		}
	}
	p.balance()
}

func validateMembershipChanges(p *Plan) (err error) {
	for _, b := range p.Builds {
		err = cmp.Or(err, b.check(p.Nodes))
	}
	return err
}

func (b *MembershipChangePlan) check(nodes int) error {
	if !slices.Contains([]string{changeJoin, changeRemove, changeReplace, changeVote}, b.Kind) || nodes == 1 ||
		b.Node < 0 || (b.Node == 0 && b.Kind != changeJoin) || b.Node > maxBrokers(nodes) {
		return fmt.Errorf("there is no change %q of broker %d of %d", b.Kind, b.Node, nodes)
	}
	if a := b.Automatic; a != nil && (b.Kind != changeReplace || a.Second < 0 || (a.Second > 0 && a.ReturnAfter <= 0)) {
		return fmt.Errorf("there is no automatic change %q with the second broker %d, which returns after %v", b.Kind, a.Second, a.ReturnAfter)
	}
	return nil
}

// fewerMembershipChanges returns variants of p with some membership changes removed.
func fewerMembershipChanges(p *Plan) []*Plan {
	return without(p, len(p.Builds), func(c *Plan, from, to int) { c.Builds = slices.Delete(c.Builds, from, to) })
}

func describeMembershipChanges(p *Plan) (lines []string) {
	for _, b := range p.Builds {
		lines = append(lines, b.describe())
	}
	return lines
}

// describe returns the membership change as a sentence for a failure report.
func (b *MembershipChangePlan) describe() string {
	when := fmt.Sprintf("once %d records are acknowledged", b.After)
	text := fmt.Sprintf("another broker joins %s", when)
	switch b.Kind {
	case changeRemove:
		text = fmt.Sprintf("%s is drained and removed %s", nodeName(b.Node), when)
		if b.Returns {
			text += ", and started again"
		}
	case changeVote:
		text = fmt.Sprintf("%s joins or leaves the controller quorum %s", nodeName(b.Node), when)
	case changeReplace:
		text = fmt.Sprintf("%s loses its disk %s and comes back with an empty one", nodeName(b.Node), when)
		if b.Automatic != nil {
			text += b.Automatic.describe()
		}
	}
	if b.At != nil {
		text += fmt.Sprintf("; it crashes during its first start: %v", *b.At)
	}
	return text
}

const (
	// operatorPollInterval is how often the operator checks a condition that it waits for.
	operatorPollInterval = 20 * time.Millisecond
	// drainPollInterval is how often the operator asks whether a broker is drained. It is longer, because the request
	// queries all brokers.
	drainPollInterval = 300 * time.Millisecond
	// maxLoadExtension is how long the load continues past its target for the operator, who then finishes without
	// faults.
	maxLoadExtension = 20 * time.Second
	// extendedLoadPause is added to the clients' pauses while the load continues past its target.
	extendedLoadPause = 100 * time.Millisecond
)
