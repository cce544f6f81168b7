package trial

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// In some plans the cluster's membership changes under load and faults. Brokers join with empty directories, up to
// maxBrokers. Some are decommissioned (drained, stopped and removed) and then started again. One loses its disk,
// which is declared lost, and returns with an empty one. The operator sends the same requests as the CLI.
// membership_automatic.go has replacements without an operator. membership_end.go checks that every change has completed.

// membershipChanges is the workload of Plan.Builds: an operator who applies the changes in order.
type membershipChanges struct {
	noHooks
	t      *trial
	client *client.Client
	active bool
	// extendedSince is when the load reached its target and began to run only for this workload.
	extendedSince host.Instant
	// waitingFor is what the operator waits for, and obstacle the reason for the delay that the cluster reports.
	waitingFor, obstacle string
	// catchUp is the extra time that throttled replication may need.
	catchUp time.Duration
	// automatic is nil until an automatic replacement begins.
	automatic *automaticReplacement
}

func newMembershipChanges(t *trial) workload {
	if len(t.plan.Builds) == 0 {
		return nil
	}
	return &membershipChanges{t: t}
}

func (x *membershipChanges) start() {
	x.active = true
	x.t.spawn("membership operator", func() {
		x.client = x.t.newClient("builder", ActorPlan{Timeout: 6 * time.Second})
		x.run()
		x.client.Close()
		x.active = false
	})
}

func (x *membershipChanges) status() string {
	if !x.active {
		return ""
	}
	return "the operator waits for " + x.waitingFor + "; " + x.obstacle + "\n"
}

// extraPause slows the load down while it continues only for the membership changes.
func (x *membershipChanges) extraPause() time.Duration {
	if x.active && !x.t.stop && x.t.oracle.acked >= x.t.plan.Target {
		return extendedLoadPause
	}
	return 0
}

// needsLoad keeps the load running while changes remain, for at most maxLoadExtension.
func (x *membershipChanges) needsLoad() bool {
	if !x.active {
		return false
	}
	if x.extendedSince == 0 {
		x.extendedSince = x.t.host.Clock.Now()
	}
	return x.t.host.Clock.Now().Sub(x.extendedSince) < maxLoadExtension
}

// run applies the plan's changes in order, each once it is due. It
// starts none after the load has ended.
func (x *membershipChanges) run() {
	t := x.t
	for _, p := range t.plan.Builds {
		for t.oracle.acked < p.After {
			if t.stop {
				return
			}
			t.host.Clock.Sleep(5 * time.Millisecond)
		}
		if t.stop || !x.apply(&p) {
			return
		}
	}
}

// apply carries out one membership change, or skips it if its broker is lost or has never started. It returns false if
// the run has failed.
func (x *membershipChanges) apply(p *MembershipChangePlan) bool {
	t := x.t
	t.world.Note("plan: %s", p.describe())
	if p.Kind == changeJoin {
		t.world.Reach(reachedMembershipChange)
		return x.join(p)
	}
	if p.Node > len(t.brokers) || t.brokers[p.Node-1].lost != "" || !t.brokers[p.Node-1].started {
		return true
	}
	t.world.Reach(reachedMembershipChange)
	b := t.brokers[p.Node-1]
	switch p.Kind {
	case changeReplace:
		if p.Automatic != nil {
			return x.replaceAutomatically(b, p)
		}
		return !t.awaitOtherCopies(b) || x.replace(b, p)
	case changeVote:
		return x.toggleVoter(b, p)
	}
	return x.remove(b, p)
}

// await polls until reached returns true. There is no deadline while faults are active. After that, the run fails once
// convergenceTimeout + catchUp has passed.
func (x *membershipChanges) await(what string, reached func() bool) bool {
	t := x.t
	x.waitingFor = what
	lastFault := t.host.Clock.Now()
	for !reached() {
		now := t.host.Clock.Now()
		if !t.stop || t.activeFaults > 0 {
			lastFault = now
		}
		if x.catchUp == 0 {
			x.catchUp = catchUpTime(t.liveBrokers(), t.plan.Broker.FillRate)
		}
		if now.Sub(lastFault) > convergenceTimeout+x.catchUp {
			t.violate(checks.D17Membership, "liveness: membership change: %v after the last fault, still waiting for %s; %s",
				convergenceTimeout+x.catchUp, what, x.obstacle)
			return false
		}
		t.host.Clock.Sleep(operatorPollInterval)
	}
	return true
}

// request calls send for the brokers other than about in turn, until it succeeds or returns a non-retriable error.
// decision is that result. ok is false if the run has failed.
func (x *membershipChanges) request(
	what string, about *broker, first int, send func(addr string) error,
) (decision error, ok bool) {
	t := x.t
	ok = x.await("a response to "+what, func() bool {
		list := slices.DeleteFunc(t.liveBrokers(), func(b *broker) bool { return b == about || !b.up() })
		if len(list) == 0 {
			return false
		}
		first++
		decision = send(list[first%len(list)].addr())
		t.world.Note("admin: %s: %v", what, decision)
		return decision == nil || !explainedByFaults(decision)
	})
	return decision, ok
}

// join adds a broker with an empty directory.
func (x *membershipChanges) join(p *MembershipChangePlan) bool {
	t := x.t
	b := &broker{trial: t, id: len(t.brokers) + 1, joins: true, hasNodeID: p.Named, nextCrash: p.At}
	b.node = t.addMachine(fmt.Sprintf("n%d", b.id))
	b.node.SetWALLayout(t.plan.walLayout(b.id))
	t.brokers = append(t.brokers, b)
	b.boot()
	if !x.await("a broker that joins", func() bool { return b.up() }) {
		return false
	}
	if id := int(b.running.NodeID()); id != b.id {
		t.violate(checks.D17Membership, "a broker that joined %d others got the node id %d", b.id-1, id)
		return false
	}
	t.world.Struck("broker joined")
	return true
}

// remove decommissions a broker: it drains, stops and unregisters it. It keeps the broker if too few would remain, and
// returns false only if the run has failed.
func (x *membershipChanges) remove(b *broker, p *MembershipChangePlan) bool {
	t := x.t
	b.leaves, b.operatorManaged = true, true
	for {
		if drained, ok := x.drain(b, p.First); !ok || !drained {
			b.leaves = false
			return ok
		}
		b.lost = "it is to be removed"
		b.node.Crash(p.How)
		decision, ok := x.unregister(b, p.First, adminapi.GoneForGood)
		if !ok {
			return false
		}
		// BROKER_ID_NOT_REGISTERED means that an earlier attempt succeeded.
		if decision == nil || client.IsCode(decision, wire.ErrBrokerIdNotRegistered) {
			break
		}
		if !strings.Contains(decision.Error(), "still has replicas") {
			t.violate(checks.D17Membership, "a drained broker is not removed: %w", decision)
			return false
		}
		b.lost = "" // a delayed reassignment gave the broker a replica, so restart and drain it again
		if !x.await("a start of a broker that is not empty", b.up) {
			return false
		}
	}
	b.lost = lostRemoved
	t.world.Struck("broker removed")
	if !x.awaitVoters() {
		return false
	}
	if !p.Returns {
		b.lost = "it was removed, and is switched off"
		return true
	}
	return x.checkNoParticipation(b)
}

// drain has the cluster move all replicas off b, and waits for that. drained is false if too few brokers would remain.
// ok is false if the run has failed.
func (x *membershipChanges) drain(b *broker, first int) (drained, ok bool) {
	t := x.t
	fit := true
	_, ok = x.request(fmt.Sprintf("drain broker %d", b.id), b, first, func(addr string) error {
		err := client.AlterBroker(x.client, addr, int32(b.id), catalog.DrainConfig, "true")
		if client.IsCode(err, wire.ErrPolicyViolation) {
			fit = t.oracle.shards.canSpare(b.id)
			if fit {
				// Retry: the refusal may be due to a temporarily full disk or stale metadata.
				return wire.ErrRequestTimedOut
			}
		}
		return err
	})
	if !ok || t.exempt(checks.ExemptRefusedDrain, !fit) {
		return false, ok
	}
	ok = x.await(fmt.Sprintf("broker %d without partitions", b.id), func() bool {
		t.host.Clock.Sleep(drainPollInterval)
		list := t.liveBrokers()
		first++
		text, err := client.Explained(x.client, list[first%len(list)].addr(), adminapi.AskBalance)
		var report adminapi.BalanceStatus
		if err != nil || json.Unmarshal(text, &report) != nil || report.Leader < 0 {
			return false
		}
		x.obstacle = strings.Join(report.Stuck, ", ")
		i := slices.IndexFunc(report.Brokers, func(broker adminapi.BrokerLoad) bool { return int(broker.Node) == b.id })
		return i >= 0 && report.Brokers[i].Draining && report.Brokers[i].Partitions == 0
	})
	if ok {
		t.world.Struck("broker drained")
	}
	return ok, ok
}

// unregister declares the data directory of a stopped broker lost. It retries while the cluster still considers the
// broker alive.
func (x *membershipChanges) unregister(b *broker, first int, gone int8) (decision error, ok bool) {
	return x.request(fmt.Sprintf("unregister broker %d", b.id), b, first, func(addr string) error {
		err := client.Unregister(x.client, addr, int32(b.id), gone)
		if err != nil && strings.Contains(err.Error(), "is alive: stop it first") {
			return wire.ErrRequestTimedOut
		}
		return err
	})
}

// awaitRefusal starts a lost broker, and waits until it refuses to run.
func (x *membershipChanges) awaitRefusal(b *broker) bool {
	b.startErr, b.restartAt = nil, x.t.host.Clock.Now()
	return x.await(fmt.Sprintf("broker %d to refuse to start, since %s", b.id, b.lost),
		func() bool { return b.startErr != nil })
}

// replace wipes a broker's disk, declares the old one lost, and waits until the broker has rejoined and its lost
// replicas are replaced.
func (x *membershipChanges) replace(b *broker, p *MembershipChangePlan) bool {
	t := x.t
	b.node.Crash(sim.Power)
	t.crashes++
	old := b.node.CopyDisk()
	b.node.ReplaceDisk()
	b.operatorManaged, b.joins, b.hasNodeID = true, b.joins || p.Named, true
	b.lost = lostWiped
	if p.Returns && !x.awaitRefusal(b) {
		return false
	}
	b.lost = "its disk is about to be declared lost"
	b.node.Crash(sim.Kill)
	if decision, ok := x.unregister(b, p.First, adminapi.GoneForReplace); !ok || decision != nil {
		if ok {
			t.violate(checks.D17Membership, "the disk of a lost broker cannot be declared lost: %w", decision)
		}
		return false
	}
	if p.Old {
		b.node.RestoreDisk(old)
		b.lost = lostDeclared
		if !x.checkNoParticipation(b) {
			return false
		}
		b.node.Crash(sim.Kill)
		b.node.ReplaceDisk()
	}
	b.lost, b.startErr, b.started, b.restartAt, b.nextCrash = "", nil, false, t.host.Clock.Now(), p.At
	if !x.await("a broker with an empty disk", func() bool { return b.up() }) {
		return false
	}
	b.operatorManaged = false
	t.world.Struck("broker replaced")
	return x.awaitRestoredReplicas(b)
}

// awaitRestoredReplicas waits until neither the metadata nor a partition has a replica on a lost disk of b.
func (x *membershipChanges) awaitRestoredReplicas(b *broker) bool {
	return x.awaitVoters() && x.await("replacements for the replicas on a lost disk", func() bool {
		x.obstacle = x.t.oracle.shards.replicaOnLostDisk(b.id)
		return x.obstacle == ""
	})
}

// substituteAbsentBrokers returns replicas with available brokers in place of those that have not joined yet, are
// leaving or are lost. The result is shorter if there are too few. In a plan without membership changes, a list of
// existing brokers is returned unchanged.
func substituteAbsentBrokers(t *trial, replicas []int32) []int32 {
	// A shrunk plan may name a broker whose join was removed.
	joins := func(id int32) bool { return int(id) > len(t.brokers) }
	if (len(t.plan.Builds) == 0 && !slices.ContainsFunc(replicas, joins)) || replicas == nil {
		return replicas
	}
	stays := func(b *broker) bool { return b.started && !b.leaves && b.lost == "" }
	list := slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool {
		return int(id) > len(t.brokers) || !stays(t.brokers[id-1])
	})
	for _, b := range t.brokers {
		if len(list) < len(replicas) && stays(b) && !slices.Contains(list, int32(b.id)) {
			list = append(list, int32(b.id))
		}
	}
	return list
}
