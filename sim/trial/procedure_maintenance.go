package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The procedure "maintenance" checks that a partition whose own replicas are healthy keeps taking writes (P10). It has
// a cluster of its own, with five voters. The partitions avoid three of them, so the controller quorum can fail beside
// them. Reassignments, restarts and failed destinations coincide with that.

// maxWritePause is the longest time without an acknowledgement. It covers the detection of a crash, an election, and
// the producers' timeouts and pauses.
const maxWritePause = 4 * time.Second

// maintenance is the state of that procedure.
type maintenance struct {
	outages
	// majority are the voters without partitions, and others the remaining brokers.
	majority, others []int32
}

func maintainCluster(r *round) {
	x := &maintenance{t: r.t, d: r.d, session: sim.Pick(r.d, defaultSession, 3*time.Second)}
	r.err = x.inCluster("maintenance-", sim.Pick(r.d, 6, 7, 7), x.configure, x.run)
}

func (x *maintenance) run() {
	x.await(checks.P1, func() error {
		x.settle()
		return differs("the number of voters", len(x.voters), 5)
	})
	if x.failed() {
		return
	}
	x.majority = pickSome(x.d, x.voters, 3)
	x.others = filter(x.ids, func(id int32) bool { return !slices.Contains(x.majority, id) })
	x.createPartitionOn(pickSome(x.d, x.others, 3), 2)
	for _, replicas := range []int{3, 2, 1} {
		x.createPartitionOn(pickSome(x.d, x.others, replicas), replicas)
	}
	x.startLoad()
	x.settle()
	steps := []func(){x.restartWithoutQuorum, x.reassignWithoutQuorum, x.disturbDestination}
	for _, step := range pickSome(x.d, steps, 2) {
		step()
		x.settle()
	}
	x.stopLoad()
	for _, p := range x.partitions {
		x.await(checks.P4, func() error { return x.readBack(p, checks.P4) })
	}
}

// expectWrites checks for a time that no partition pauses, unless too few of its replicas are usable without a broker.
// without is 0 if all are.
func (x *maintenance) expectWrites(d time.Duration, without int32, while string) {
	since := x.t.world.Now()
	healthy := filter(x.partitions, func(p *outagePartition) bool {
		if len(p.replicas) == 1 && x.brokers[p.replicas[0]].unregistered {
			return false // its only broker serves no client
		}
		return !p.on(without) || len(p.replicas) > max(p.minInSync, 2)
	})
	for x.t.world.Now() < since+d && !x.failed() {
		x.sleep(100 * time.Millisecond)
		for _, p := range healthy {
			if pause := x.t.world.Now() - max(p.served, since); pause > maxWritePause {
				x.violate(checks.P10, "%v has taken no write for %v while %s", p, pause, while)
			}
		}
	}
}

// withoutQuorum runs a step while the majority of the voters is absent.
func (x *maintenance) withoutQuorum(step func()) {
	x.log("the controller quorum fails beside working partitions", "brokers", x.majority)
	kinds := []outageKind{outageKill, outageIsolation}
	x.apart = nil
	if x.d.Chance(0.3) {
		x.log("the quorum works beyond a network split")
		x.apart, kinds = x.majority, []outageKind{outageIsolation}
	}
	for _, id := range x.majority {
		x.takeAway(id, sim.Pick(x.d, kinds...))
	}
	step()
	for _, id := range x.majority {
		x.bringBack(id)
	}
	x.expectWrites(2*maxWritePause, 0, "the controller quorum returns")
}

// restartWithoutQuorum restarts a preferred leader, which then cannot register.
func (x *maintenance) restartWithoutQuorum() {
	p := sim.Pick(x.d, x.partitions[:3]...)
	b := x.brokers[p.replicas[0]]
	id := int32(b.id)
	x.withoutQuorum(func() {
		x.expectWrites(x.drawDuration(), 0, "there is no controller")
		x.takeAway(id, sim.Pick(x.d, outageStop, outageKill))
		x.expectWrites(x.drawDuration(), id, "a replica is down, and there is no controller")
		b.unregistered = true
		x.bringBack(id)
		x.expectWrites(15*time.Second, 0, fmt.Sprint("broker ", id, " cannot register"))
	})
	b.unregistered = false
}

// startReassignment replaces a replica of some partition by a broker of others. The copy takes ten seconds.
func (x *maintenance) startReassignment() (p *outagePartition, destination int32) {
	p = sim.Pick(x.d, filter(x.partitions, func(p *outagePartition) bool { return len(p.replicas) < len(x.others) })...)
	destination = sim.Pick(x.d, filter(x.others, func(id int32) bool { return !p.on(id) })...)
	target := slices.Clone(p.replicas)
	target[x.d.Below(int64(len(target)))] = destination
	x.log("reassignment", "partition", p, "to", target)
	x.throttle(p, "*")
	p.target, p.rebuilt = target, true
	x.await(checks.P2, func() error { return client.Reassign(x.c, x.anyAddr(), p.topic, 0, target) })
	x.sleep(time.Duration(x.d.Skewed(100, 2000)) * time.Millisecond)
	return p, destination
}

func (x *maintenance) finishReassignment(p *outagePartition) {
	x.throttle(p, "")
	x.await(checks.P2, func() error { return x.reassigned(p) })
	p.replicas, p.target = p.target, nil
}

// reassignWithoutQuorum lets a copy end while nothing can decide its reassignment.
func (x *maintenance) reassignWithoutQuorum() {
	p, _ := x.startReassignment()
	x.withoutQuorum(func() { x.expectWrites(25*time.Second, 0, "a reassignment has no controller") })
	x.settle()
	x.finishReassignment(p)
}

// disturbDestination takes the new broker of a reassignment away during its copy.
func (x *maintenance) disturbDestination() {
	p, destination := x.startReassignment()
	x.log("a destination restarts", "broker", destination)
	x.takeAway(destination, x.drawKind())
	x.expectWrites(2*maxWritePause+x.drawDuration(), destination, "the destination of a reassignment is down")
	x.bringBack(destination)
	x.expectWrites(2*maxWritePause, destination, "the destination of a reassignment returns")
	x.finishReassignment(p)
}
