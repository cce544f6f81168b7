package trial

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/sim"
	"millrace/sim/client"
)

// clientsNode is the name of the clients' node in failure reports.
const clientsNode = "clients"

func nodeName(id int) string {
	switch id {
	case 0:
		return clientsNode
	case currentLeader:
		return "the leader"
	}
	return fmt.Sprintf("n%d", id)
}

func nodeNames(ids []int) []string {
	var names []string
	for _, id := range ids {
		if name := nodeName(id); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprint(n, " ", what, "s")
}

func nth(n int) string {
	switch {
	case n%10 == 1 && n%100 != 11:
		return fmt.Sprintf("%dst", n)
	case n%10 == 2 && n%100 != 12:
		return fmt.Sprintf("%dnd", n)
	case n%10 == 3 && n%100 != 13:
		return fmt.Sprintf("%drd", n)
	}
	return fmt.Sprintf("%dth", n)
}

var crashKindText = map[sim.End]string{sim.Power: "loses power", sim.Kill: "is killed"}

var crashPointText = map[sim.Point]string{
	sim.PointYield:  "yield",
	sim.PointSend:   "network send",
	sim.PointWrite:  "write, in the middle of it",
	sim.PointSync:   "sync, in the middle of it",
	sim.PointSynced: "sync, just after it",
	sim.PointName:   "directory change, just after it",
}

// describe returns the crash as a sentence for a failure report.
func (c CrashPlan) describe() string {
	subject := nodeName(c.Node)
	if c.All {
		subject = "every node, triggered by " + subject + ","
	}
	point := crashPointText[c.At.Point]
	if point == "" {
		point = c.At.Point.String()
	}
	text := fmt.Sprintf("%s %s at its %s %s", subject, crashKindText[c.At.How], nth(int(c.At.Count)), point)
	if c.AtStart {
		text += " after its next start"
	} else {
		text += fmt.Sprintf(" once %d more records are acknowledged", c.After)
	}
	return text + fmt.Sprintf(", and is down for %v", c.Down.Round(time.Millisecond))
}

// describe returns the fault as a sentence for a failure report.
func (f FaultPlan) describe() string {
	from, to := strings.Join(nodeNames(f.From), ", "), strings.Join(nodeNames(f.To), ", ")
	way := "from " + from + " to " + to
	if f.Both {
		way = "between " + from + " and " + to
	}
	d := f.For.Round(time.Millisecond)
	switch f.Kind {
	case faultCut:
		return fmt.Sprintf("the link %s is cut for %v", way, d)
	case faultClog:
		return fmt.Sprintf("traffic %s is held back for %v", way, d)
	case faultSlowLink:
		return fmt.Sprintf("traffic %s is delayed by up to %v for %v", way, f.Delay.Round(time.Millisecond), d)
	case faultReset:
		return "all connections between " + from + " and " + to + " break"
	case faultHalfOpen:
		return "all connections between " + from + " and " + to + " break, and only " + from + " notices"
	case faultPause:
		return fmt.Sprintf("%s is paused for %v", from, d)
	case faultSlowDisk:
		return fmt.Sprintf("the disk of %s takes %d times as long for %v", from, f.Times, d)
	case faultStuckDisk:
		return fmt.Sprintf("the disk of %s stalls for %v", from, d)
	case faultDiskError:
		return fmt.Sprintf("one in %.0f writes and syncs of %s fails, for %v", 1/f.Rate, from, d)
	case faultFullDisk:
		return fmt.Sprintf("the disk of %s is nearly full for %v", from, d)
	case faultWall:
		return fmt.Sprintf("the wall clock of %s jumps by %v", from, f.Delay.Round(time.Second))
	case faultLoop:
		return fmt.Sprintf("%s loses power %d times within %v", from, f.Times, d)
	case faultRot:
		return fmt.Sprintf("%d bits flip on the disk of %s (%s)", f.Times, from, f.Files)
	case faultBad:
		return fmt.Sprintf("%d sectors of %s cannot be read (%s)", f.Times, from, f.Files)
	case faultRotOnRead:
		return fmt.Sprintf("one in %.0f reads of %s returns a wrong bit, for %v", 1/f.Rate, from, d)
	case faultRestart:
		return fmt.Sprintf("%s shuts down gracefully and restarts after %v", from, d)
	case faultWipe:
		return fmt.Sprintf("the disk of %s is replaced by an empty one", from)
	case faultStale:
		return fmt.Sprintf("the disk of %s is replaced by an old copy of itself", from)
	case faultTransfer:
		return fmt.Sprintf("leadership is transferred %d times within %v", f.Times, d)
	case "no space":
		return fmt.Sprintf("the disk of %s is full, including its reserve, for %v", from, d)
	case "misdirect":
		return fmt.Sprintf("one in %.0f writes of %s is misdirected, for %v", 1/f.Rate, from, d)
	case faultStaleRead:
		return fmt.Sprintf("one in %.0f reads of %s returns stale data, for %v", 1/f.Rate, from, d)
	case faultLying:
		return fmt.Sprintf("one in %.0f writes of %s is lost at a power failure despite fsync, for %v (%s)",
			1/f.Rate, from, d, f.Files)
	case faultSlowNames, faultFailingNames, faultStaleNames, faultSwappedNames:
		return f.describeNames(from, d)
	case faultLose:
		return fmt.Sprintf("%s is lost permanently", from)
	}
	text := f.Kind + ": " + from
	if to != "" {
		text += ", " + to
	}
	if f.For > 0 {
		text += fmt.Sprintf(", for %v", d)
	}
	return text
}

// describeFaults returns a sentence for each crash, followed by one for each fault. story.Event.Fault relies on this
// order.
func (p *Plan) describeFaults() []string {
	var all []string
	for _, c := range p.Crashes {
		all = append(all, c.describe())
	}
	for _, f := range p.Faults {
		all = append(all, f.describe())
	}
	if p.Lasting != nil {
		all = append(all, "in the end "+p.Lasting.describe())
	}
	if p.Plight != nil {
		all = append(all, "in the end "+p.Plight.describe())
	}
	return all
}

// Strikes counts a plan's crashes, faults and kinds of background fault.
func (p *Plan) Strikes() int { return len(p.Crashes) + len(p.Faults) + len(p.World.describeFaults()) }

// describeFaults returns a sentence for each enabled background fault.
func (w WorldPlan) describeFaults() []string {
	var all []string
	add := func(on bool, format string, args ...any) {
		if on {
			all = append(all, fmt.Sprintf(format, args...))
		}
	}
	add(w.Net.Reset > 0, "%.0f %% of connections break within %d bytes", 100*w.Net.Reset, w.Net.ResetWithin)
	add(w.Net.Refuse > 0, "%.0f %% of dials are refused", 100*w.Net.Refuse)
	add(w.FailSyncs > 0, "%.2f %% of syncs fail", 100*w.FailSyncs)
	add(w.Clogs > 0, "the clients' links are clogged %d times", w.Clogs)
	add(w.WallJumps > 0, "the wall clock jumps %d times", w.WallJumps)
	add(w.FullDisks > 0, "the disk is nearly full %d times", w.FullDisks)
	return all
}

// describeTiming returns a sentence for each enabled option that changes timing or scheduling but causes no errors.
func (w WorldPlan) describeTiming() []string {
	var all []string
	for _, x := range []struct {
		on   bool
		what string
	}{
		{w.Priorities, "tasks have fixed priorities"}, {w.Spurious > 0, "waits wake up spuriously"},
		{w.SlowDisks > 0 || w.DiskTimes > 1, "disks are occasionally slow"},
		{w.Net.Small > 0 || w.Net.Slow > 0, "network data is delayed and fragmented"},
		{w.Net.Window > 0, "TCP windows are small"},
		{w.Drift != 0 || len(w.Drifts) > 0, "clocks drift"},
	} {
		if x.on {
			all = append(all, x.what)
		}
	}
	return all
}

// describeSetup describes the plan's topics, clients, workloads and timing for a failure report.
func (p *Plan) describeSetup() []string {
	var all []string
	for _, t := range p.Topics {
		var s strings.Builder
		s.WriteString(fmt.Sprintf("topic %s: %s, %s",
			t.Name, plural(int(t.Partitions), "partition"), plural(int(t.Replicas), "replica")))
		for i := 0; i+1 < len(t.Configs); i += 2 {
			s.WriteString(", " + t.Configs[i] + "=" + t.Configs[i+1])
		}
		all = append(all, s.String())
	}
	for _, a := range p.Actors {
		s := a.Kind
		if a.Kind == "producer" {
			s = fmt.Sprintf("producer, acks=%d", a.Acks)
			if a.Idempotent {
				s += ", idempotent"
			}
			if a.Rules != client.Java {
				s += ", behaving like " + string(a.Rules)
			}
			s += fmt.Sprintf(", up to %d batches ahead of up to %d records", a.Depth, a.Records)
		}
		all = append(all, s)
	}
	for _, kind := range workloadTypes() {
		if kind.describe != nil {
			all = append(all, kind.describe(p)...)
		}
	}
	if slow := p.World.describeTiming(); len(slow) > 0 {
		all = append(all, strings.Join(slow, "; "))
	}
	return all
}

// isDisk reports whether the name of a fault denotes a disk fault.
func isDisk(kind string) bool {
	for _, word := range []string{"disk", "sync", "write", "read", "sector", "rot", "space", faultWipe, faultStale} {
		if strings.Contains(kind, word) {
			return true
		}
	}
	return false
}

// describeWorldFault formats a fault that the simulator injected, with the node's name if there is one.
func describeWorldFault(node, kind string) string {
	if node == "" {
		return kind
	}
	return fmt.Sprintf("%s: %s", node, kind)
}
