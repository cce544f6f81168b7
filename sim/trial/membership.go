package trial

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/sim"
	"millrace/sim/client"
)

// In some plans the cluster's membership changes under load and faults. Brokers join with empty directories, up to seven in
// all. Some are decommissioned (drained, stopped and removed) and then started again. One loses its disk, which is declared
// lost, and returns with an empty one. The operator sends the same requests as the CLI. membership_end.go checks that every
// change has completed.

// membershipChanges is the workload of Plan.Builds: an operator who applies the changes in order.
type membershipChanges struct {
	noHooks
	t      *trial
	client *client.Client
	works  bool
	// since is when the load had reached its target.
	since host.Instant
	// doing is what the operator waits for, and stuck the obstacle that the cluster reports.
	doing, stuck string
	// fills bounds how long nodes may take to fill everything.
	fills time.Duration
}

func newMembershipChanges(t *trial) workload {
	if len(t.plan.Builds) == 0 {
		return nil
	}
	return &membershipChanges{t: t}
}

func (x *membershipChanges) start() {
	x.works = true
	x.t.spawn("builder", func() {
		x.client = x.t.newClient("builder", ActorPlan{Timeout: 6 * time.Second})
		x.run()
		x.client.Close()
		x.works = false
	})
}

func (x *membershipChanges) status() string {
	if !x.works {
		return ""
	}
	return "the operator waits for " + x.doing + "; " + x.stuck + "\n"
}

// extraPause slows the load down while it continues only for the membership changes.
func (x *membershipChanges) extraPause() time.Duration {
	if x.works && !x.t.stop && x.t.oracle.acked >= x.t.plan.Target {
		return lingering
	}
	return 0
}

// needsLoad says that the load is to go on.
func (x *membershipChanges) needsLoad() bool {
	if !x.works {
		return false
	}
	if x.since == 0 {
		x.since = x.t.host.Clock.Now()
	}
	return x.t.host.Clock.Now().Sub(x.since) < buildTime
}

// run carries out the changes of the plan.
func (x *membershipChanges) run() {
	t := x.t
	for _, p := range t.plan.Builds {
		for t.oracle.acked < p.After || !upgradedTo(t, level.Four) {
			if t.stop {
				return
			}
			t.host.Clock.Sleep(5 * time.Millisecond)
		}
		if t.stop || !x.build(&p) {
			return
		}
	}
}

// build is one change; false when the trial has failed.
func (x *membershipChanges) build(p *BuildPlan) bool {
	t := x.t
	t.world.Note("plan: %s", p.words())
	if p.Kind == buildJoin {
		return x.join(p)
	}
	if p.Node > len(t.brokers) || t.brokers[p.Node-1].lost != "" || !t.brokers[p.Node-1].started {
		return true
	}
	b := t.brokers[p.Node-1]
	switch p.Kind {
	case buildReplace:
		return x.replace(b, p)
	case buildVote:
		return x.vote(b, p)
	}
	return x.remove(b, p)
}

// until waits for something. As long as things break it may take any time, and then convergence.
func (x *membershipChanges) until(what string, reached func() bool) bool {
	t := x.t
	x.doing = what
	calm := t.host.Clock.Now()
	for !reached() {
		now := t.host.Clock.Now()
		if !t.stop || t.faulting > 0 {
			calm = now
		}
		if x.fills == 0 {
			x.fills = fillTime(t.whole(), t.plan.Broker.FillRate)
		}
		if now.Sub(calm) > convergence+x.fills {
			t.failf("liveness: membership change: %v after the last fault, still waiting for %s; %s", convergence+x.fills, what, x.stuck)
			return false
		}
		t.host.Clock.Sleep(buildLook)
	}
	return true
}

// ask repeats a request to brokers other than the one that it is about, until one has decided.
func (x *membershipChanges) ask(what string, about *broker, first int, send func(addr string) error) (decision error, ok bool) {
	t := x.t
	ok = x.until("a response to "+what, func() bool {
		list := slices.DeleteFunc(t.whole(), func(b *broker) bool { return b == about || !b.up() })
		if len(list) == 0 {
			return false
		}
		first++
		decision = send(list[first%len(list)].addr())
		t.world.Note("admin: %s: %v", what, decision)
		return decision == nil || !tolerable(decision)
	})
	return decision, ok
}

// join adds a broker with an empty directory.
func (x *membershipChanges) join(p *BuildPlan) bool {
	t := x.t
	b := &broker{trial: t, id: len(t.brokers) + 1, joins: true, named: p.Named, arm: p.At}
	b.node = t.world.AddNode(fmt.Sprintf("n%d", b.id))
	t.brokers = append(t.brokers, b)
	b.boot()
	if !x.until("a broker that joins", func() bool { return b.up() }) {
		return false
	}
	if id := int(b.running.NodeID()); id != b.id {
		t.failf("a broker that joined %d others got the node id %d", b.id-1, id)
		return false
	}
	t.world.Struck("broker joined")
	return true
}

// remove drains a broker, stops it and has the cluster forget it.
func (x *membershipChanges) remove(b *broker, p *BuildPlan) bool {
	t := x.t
	b.leaves, b.tended = true, true
	for {
		if drained, ok := x.drain(b, p.First); !ok || !drained {
			b.leaves = false
			return ok
		}
		b.lost = "it is to be removed"
		b.node.Crash(p.How)
		decision, ok := x.giveUp(b, p.First, node.GoneForGood)
		if !ok {
			return false
		}
		if decision == nil || client.IsCode(decision, wire.ErrBrokerIdNotRegistered) { // an earlier request has done it
			break
		}
		if !strings.Contains(decision.Error(), "still has replicas") {
			t.failf("a drained broker is not removed: %w", decision)
			return false
		}
		b.lost = "" // a request for a move had been on its way
		if !x.until("a start of a broker that is not empty", b.up) {
			return false
		}
	}
	b.lost = removed
	t.world.Struck("broker removed")
	if !x.voted() {
		return false
	}
	if !p.Returns {
		b.lost = "it was removed, and is switched off"
		return true
	}
	return x.silent(b)
}

// drain has a broker lose everything that it has. False without a failure says that the others are too few.
func (x *membershipChanges) drain(b *broker, first int) (drained, ok bool) {
	t := x.t
	fit := true
	_, ok = x.ask(fmt.Sprintf("drain broker %d", b.id), b, first, func(addr string) error {
		err := client.AlterBroker(x.client, addr, int32(b.id), catalog.DrainConfig, "true")
		if client.IsCode(err, wire.ErrPolicyViolation) {
			if fit = t.oracle.homes.without(b.id); fit {
				return wire.ErrRequestTimedOut // whoever was asked may have a full disk in mind, or an older catalog
			}
		}
		return err
	})
	if !ok || !fit {
		return false, ok
	}
	ok = x.until(fmt.Sprintf("broker %d without partitions", b.id), func() bool {
		t.host.Clock.Sleep(drainLook)
		list := t.whole()
		first++
		text, err := client.Explained(x.client, list[first%len(list)].addr(), node.AskBalance)
		var told node.ToldBalance
		if err != nil || json.Unmarshal(text, &told) != nil || told.Leader < 0 {
			return false
		}
		x.stuck = strings.Join(told.Stuck, ", ")
		i := slices.IndexFunc(told.Brokers, func(is node.ToldBroker) bool { return int(is.Node) == b.id })
		return i >= 0 && told.Brokers[i].Draining && told.Brokers[i].Partitions == 0
	})
	if ok {
		t.world.Struck("broker drained")
	}
	return ok, ok
}

// giveUp says that the directory of a broker that is stopped is gone, as soon as the others have missed it.
func (x *membershipChanges) giveUp(b *broker, first int, gone int8) (decision error, ok bool) {
	return x.ask(fmt.Sprintf("unregister broker %d", b.id), b, first, func(addr string) error {
		err := client.Unregister(x.client, addr, int32(b.id), gone)
		if err != nil && strings.Contains(err.Error(), "is alive: stop it first") {
			return wire.ErrRequestTimedOut
		}
		return err
	})
}

// refused starts a broker that has no place any more, until it has said so.
func (x *membershipChanges) refused(b *broker) bool {
	b.refused, b.down = nil, x.t.host.Clock.Now()
	return x.until(fmt.Sprintf("broker %d to refuse to start, since %s", b.id, b.lost), func() bool { return b.refused != nil })
}

// replace takes the disk of a broker, and has the cluster take it in again with an empty one.
func (x *membershipChanges) replace(b *broker, p *BuildPlan) bool {
	t := x.t
	b.node.Crash(sim.Power)
	t.crashes++
	old := b.node.CopyDisk()
	b.node.ReplaceDisk()
	b.tended, b.joins, b.named = true, b.joins || p.Named, true
	if b.lost = wiped; p.Returns && !x.refused(b) {
		return false
	}
	b.lost = "its disk is about to be declared lost"
	b.node.Crash(sim.Kill)
	if decision, ok := x.giveUp(b, p.First, node.GoneForReplace); !ok || decision != nil {
		if ok {
			t.failf("the disk of a lost broker cannot be declared lost: %w", decision)
		}
		return false
	}
	if p.Old {
		b.node.RestoreDisk(old)
		if b.lost = givenUp; !x.silent(b) {
			return false
		}
		b.node.Crash(sim.Kill)
		b.node.ReplaceDisk()
	}
	b.lost, b.refused, b.started, b.down, b.arm = "", nil, false, t.host.Clock.Now(), p.At
	if !x.until("a broker with an empty disk", func() bool { return b.up() }) {
		return false
	}
	b.tended = false
	t.world.Struck("broker replaced")
	return x.voted() && x.until("replacements for the replicas on a lost disk", func() bool {
		x.stuck = t.oracle.homes.lostOn(b.id)
		return x.stuck == ""
	})
}

// staying puts brokers that stay in the place of those that are not there yet, or not much longer.
func staying(t *trial, replicas []int32) []int32 {
	joins := func(id int32) bool { return int(id) > len(t.brokers) } // also in a plan whose changes of the brokers were left out
	if len(t.plan.Builds) == 0 && !slices.ContainsFunc(replicas, joins) || replicas == nil {
		return replicas
	}
	stays := func(b *broker) bool { return b.started && !b.leaves && b.lost == "" }
	list := slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool { return int(id) > len(t.brokers) || !stays(t.brokers[id-1]) })
	for _, b := range t.brokers {
		if len(list) < len(replicas) && stays(b) && !slices.Contains(list, int32(b.id)) {
			list = append(list, int32(b.id))
		}
	}
	return list
}
