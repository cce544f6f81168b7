package trial

import (
	"fmt"
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// checkSettled reports whether the group has settled: it is stable, and has consumed and committed all records. It
// fails the run if that takes longer than convergenceTimeout after all faults and other clients have ended.
func (g *groupState) checkSettled(x *memberState) bool {
	t := g.t
	if g.settled || !t.stop {
		return g.settled
	}
	down := slices.ContainsFunc(t.liveBrokers(), func(b *broker) bool { return !b.up() })
	now := t.host.Clock.Now()
	if t.loadTasks > g.workload.members || t.activeFaults > 0 || down {
		g.idleSince = 0
		return false
	}
	if g.idleSince == 0 {
		g.idleSince = now
	}
	why := g.unsettled()
	if why == "" {
		why = g.coordinatorMismatch(x)
	}
	switch {
	case g.settled:
	case why == "":
		g.settled = true
		g.reached["settled"]++
		t.world.Note("oracle: group %s has settled", g.name)
		t.changed.Wake()
	case now.Sub(g.idleSince) > convergenceTimeout:
		t.violate(checks.D17Group, "liveness: group %s has not settled %v after the last fault: %s%s",
			g.name, convergenceTimeout, why, g.states())
	}
	return g.settled
}

// states describes each member's assignment for a failure message.
func (g *groupState) states() string {
	var s strings.Builder
	for _, x := range g.members {
		fmt.Fprintf(&s, "\n%v", x)
		switch {
		case x.retired:
			s.WriteString(" is gone")
		case !x.m.Joined:
			s.WriteString(" has not joined")
		default:
			fmt.Fprintf(&s, " has %v", x.m.Owned)
		}
	}
	return s.String()
}

// live returns the members that have not stopped for good.
func (g *groupState) live() []*memberState {
	return slices.DeleteFunc(slices.Clone(g.members), func(x *memberState) bool { return x.retired })
}

// unsettled returns why the group has not settled, or "". Every member must have joined, and every subscribed partition
// must have exactly one owner, which has read and committed all of it.
func (g *groupState) unsettled() string {
	live := g.live()
	for _, x := range live {
		if x.m == nil || !x.m.Joined {
			return fmt.Sprintf("%v has not joined", x)
		}
	}
	for _, s := range g.t.topics {
		wanted := slices.ContainsFunc(live, func(x *memberState) bool {
			return slices.Contains(x.m.Topics(), s.plan.Name)
		})
		for i := range s.partitions {
			p := client.TopicPartition{Topic: s.plan.Name, Partition: i}
			var owner *memberState
			for _, x := range live {
				switch {
				case !x.m.Holds(p):
				case owner != nil:
					return fmt.Sprintf("%v belongs to %v and to %v", p, owner, x)
				default:
					owner = x
				}
			}
			switch {
			case wanted && owner == nil:
				return fmt.Sprintf("%v has no owner", p)
			case owner != nil:
				if why := owner.describeLag(p, s.logs[i]); why != "" {
					return why
				}
			}
		}
	}
	return ""
}

// describeLag returns "" if the member has read and committed all of a partition, and otherwise what is missing.
func (x *memberState) describeLag(p client.TopicPartition, l *partitionLog) string {
	i := x.r.find(p)
	if i < 0 {
		return fmt.Sprintf("%v does not read %v", x, p)
	}
	at, end := x.r.cursors[i].position.Offset, max(l.high, l.ackedEnd)
	if at < end {
		return fmt.Sprintf("%v has read %v up to %d, it ends at %d", x, p, at, end)
	}
	if x.r.cursors[i].committed != at {
		return fmt.Sprintf("%v has read %v up to %d and has committed %d", x, p, at, x.r.cursors[i].committed)
	}
	return ""
}

// coordinatorMismatch returns "" if the coordinator describes the group as Stable with exactly the live members, and
// otherwise the difference.
func (g *groupState) coordinatorMismatch(x *memberState) string {
	c := x.r.client
	addr, err := c.Coordinator(g.name)
	if err != nil {
		return fmt.Sprint("find coordinator: ", err)
	}
	state, ids, err := c.DescribeGroup(addr, g.name)
	if err != nil {
		return fmt.Sprint("describe: ", err)
	}
	live := g.live()
	if state != "Stable" || len(ids) != len(live) {
		return fmt.Sprintf("the coordinator says that it is %s and has the members %v", state, ids)
	}
	for _, y := range live {
		if !slices.Contains(ids, y.m.ID) {
			return fmt.Sprintf("the coordinator does not know %v, but %v", y, ids)
		}
	}
	return ""
}

// groupStates lists the valid states in a group description.
const groupStates = " Empty PreparingRebalance CompletingRebalance Stable Dead Assigning Reconciling "

// describe checks that a broker describes the group with a valid state and without duplicate members.
func (w *consumerGroups) describe(c *client.Client, g *groupState, addr string) {
	state, ids, err := c.DescribeGroup(addr, g.name)
	if client.IsCode(err, wire.ErrGroupIdNotFound) {
		return
	}
	w.t.check(g.name, "describe group", err)
	if err != nil {
		return
	}
	slices.Sort(ids)
	if !strings.Contains(groupStates, " "+state+" ") || len(slices.Compact(slices.Clone(ids))) != len(ids) {
		w.t.violate(checks.D17Group, "group %s: described as %s, with the members %v", g.name, state, ids)
	}
}
