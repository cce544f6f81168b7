package trial

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"time"

	"millrace/node"
	"millrace/sim/internal/checks"
)

// A procedure is a sequential script of an operator or an application, which knows the correct response to each of its
// requests. It uses topics, groups and users of its own. Most run during the load and its faults.
//
// A request with an unknown outcome may take effect at any later time. If that could undo a later step, the script
// starts a new round with new names (procedures_round.go). One round must complete.

// procedureKind defines a procedure.
type procedureKind struct {
	name string
	// check is what a failed step violates.
	check *checks.Check
	// chance is the probability that a seed draws it, if that is not the usual one.
	chance float64
	// atEnd procedures would break other workloads' guarantees. They run after the final restart, and inject their own
	// faults. A destructive one needs a cluster, and ends the run in place of the later workloads' endings.
	atEnd, destructive bool
	// configure, if not nil, adjusts a broker's configuration before each start.
	configure func(*procedure, *broker, *node.Config)
	run       func(*round)
	// avoided are the situations that its script never creates.
	avoided []*checks.Exemption
}

// The procedures that exclusions refer to.
const (
	procedureInvalid    = "invalid requests"
	procedureOutages    = "replica outages"
	procedureBadDisks   = "bad disks of two replicas"
	procedureMaintain   = "maintenance"
	procedureRelaxed    = "relaxed configs"
	procedureErasure    = "erasure"
	procedureHealth     = "health checks"
	procedureExpiry     = "producer expiry"
	procedureResume     = "expired producers"
	procedureOverload   = "overload"
	procedureNamespaces = "namespaces"
	procedureNeighbour  = "noisy neighbour"
	procedureQuorum     = "quorum recovery"
	procedureMistakes   = "recovery mistakes"
	procedureSnapshots  = "return to snapshots"
	procedureCopy       = "started copy"
	procedureDeclared   = "declared users"
	procedureWidth      = "many partitions"
)

func procedureKinds() []procedureKind {
	return []procedureKind{
		{name: "config changes", check: checks.O1, run: changeConfigs, configure: allowLargeCommits},
		{name: "undelete", check: checks.O2, run: undeleteTopic},
		{name: "address change", check: checks.O3, run: changeAddresses, configure: configureAddresses},
		{name: "sasl", check: checks.O4, run: authenticate, configure: configureSASL},
		{name: "schema validation", check: checks.O5, run: validateSchemas, configure: configureDecoder},
		{name: "dead-letter replay", check: checks.O6, run: replayLetters, configure: allowShortLocks},
		{name: "transaction abort", check: checks.O7, run: abortTransaction, configure: fewCoordinators},
		{name: "offset lookups", check: checks.O8, run: lookUpOffsets},
		{name: "monitoring", check: checks.O9, run: monitor},
		{name: "topic batches", check: checks.O14, run: changeTopicsTogether},
		{name: "client usage", check: checks.O17, run: countClients},
		{name: procedureInvalid, check: checks.O13, atEnd: true, run: sendInvalidRequests,
			avoided: []*checks.Exemption{checks.AvoidRandomBucketTest}},
		{name: procedureHealth, check: checks.O10, atEnd: true, run: checkHealth},
		{name: procedureExpiry, check: checks.O11, atEnd: true, run: forgetProducers, configure: fewCoordinators},
		{name: procedureResume, check: checks.O16, chance: 0.25, atEnd: true, run: resumeProducers},
		{name: procedureOutages, check: checks.P1, atEnd: true, run: outlastOutages},
		{name: procedureBadDisks, check: checks.P7, atEnd: true, run: outlastBadDisks},
		{name: procedureMaintain, check: checks.P10, atEnd: true, run: maintainCluster},
		{name: procedureRelaxed, check: checks.P6, atEnd: true, run: relaxConfigs},
		{name: procedureErasure, check: checks.R4, chance: 0.1, atEnd: true, run: eraseData},
		{name: procedureOverload, check: checks.O15, atEnd: true, run: overloadBrokers},
		{name: procedureSnapshots, check: checks.H3, atEnd: true, run: returnToSnapshots,
			avoided: []*checks.Exemption{checks.AvoidMovesBetweenSnapshots, checks.AvoidRestartBetweenSnapshots}},
		{name: procedureMistakes, check: checks.E4, chance: 0.3, atEnd: true, run: makeRecoveryMistakes},
		{name: procedureNamespaces, check: checks.O18, chance: 0.1, atEnd: true, run: shareCluster},
		{name: procedureCopy, check: checks.O21, chance: 0.1, atEnd: true, run: startCopy},
		{name: procedureDeclared, check: checks.O22, chance: 0.1, atEnd: true, run: revertUsers},
		{name: procedureWidth, check: checks.P11, chance: 0.1, atEnd: true, run: loadManyPartitions},
		{name: procedureNeighbour, check: checks.O23, chance: 0.1, atEnd: true, run: disturbNeighbour},
		{name: procedureQuorum, check: checks.O12, atEnd: true, destructive: true, run: recoverQuorum,
			avoided: []*checks.Exemption{checks.AvoidCrashedSurvivor}},
	}
}

// procedure is the state of a procedure that outlasts its rounds.
type procedure struct {
	t    *trial
	kind procedureKind
	plan *ProcedurePlan
	// latest is the current round, or the one that completed; nil before the first.
	latest *round
	// properties are added to the configuration of each broker that starts.
	properties map[string]string
	// readdressed is the broker whose addresses have changed, or nil.
	readdressed *broker
	// sharedInDoubt is set if a request may still change a config that all rounds share.
	sharedInDoubt bool
}

// procedures is the workload of Plan.Procedures.
type procedures struct {
	noHooks
	t    *trial
	list []*procedure
}

func newProcedures(t *trial) workload {
	if len(t.plan.Procedures) == 0 {
		return nil
	}
	w := &procedures{t: t}
	for _, k := range procedureKinds() {
		if plan := t.plan.procedure(k.name); plan != nil {
			w.list = append(w.list, &procedure{t: t, kind: k, plan: plan})
		}
	}
	return w
}

func (w *procedures) configure(b *broker, c *node.Config) {
	c.Audit = w.checkAuditLine
	for _, p := range w.list {
		maps.Copy(c.Properties, p.properties)
		if p.kind.configure != nil {
			p.kind.configure(p, b, c)
		}
	}
}

func (w *procedures) checkAuditLine(text []byte) {
	var line node.AuditLine
	if json.Unmarshal(text, &line) != nil || line.Event == "" || strings.Contains(string(text), passwordPrefix) {
		w.t.violate(checks.O4, "audit log: a line is malformed or contains a password: %s", text)
	}
}

// fewCoordinators saves the CPU time of the default 50 transaction coordinators.
func fewCoordinators(_ *procedure, _ *broker, c *node.Config) {
	const name = "transaction.state.log.num.partitions"
	c.Properties[name] = cmp.Or(c.Properties[name], "2")
}

func (w *procedures) start() {
	t := w.t
	for _, p := range w.list {
		if p.kind.atEnd {
			continue
		}
		t.spawn(p.kind.name, func() {
			for !t.stop && t.oracle.acked < p.plan.After {
				t.host.Clock.Sleep(20 * time.Millisecond)
			}
			p.execute()
		})
	}
}

func (w *procedures) at(now phase) bool {
	return now != phaseRestarted || all(w.list, func(p *procedure) bool {
		return !p.kind.atEnd || (p.execute() && !w.t.majorityLost)
	})
}

// After maxFaultyRounds, a procedure waits for the end of the faults. After maxRounds, the run fails.
const (
	maxFaultyRounds = 3
	maxRounds       = 10
)

// execute runs rounds until one completes. It returns false if the run has failed.
func (p *procedure) execute() bool {
	t := p.t
	for n := 1; n <= maxRounds; n++ {
		r := p.newRound(n)
		p.latest = r
		p.kind.run(r)
		r.c.Close()
		if r.err == nil {
			t.world.Reach(p.kind.completed())
		}
		if r.err == nil || r.skipped() {
			return true
		}
		if !r.abandoned() {
			return false
		}
		t.world.Reach("(procedures) a round was abandoned")
		t.host.Clock.Sleep(time.Duration(n*n) * 100 * time.Millisecond)
		for n >= maxFaultyRounds && t.injectsFaults() {
			t.host.Clock.Sleep(100 * time.Millisecond)
		}
	}
	t.violate(p.kind.check, "procedure %s: none of %d rounds completed: %w", p.kind.name, maxRounds, p.latest.err)
	return false
}

func (t *trial) injectsFaults() bool { return !t.stop || t.activeFaults > 0 }

// readBack repeats the checks whose results must last.
func (w *procedures) readBack(string) bool {
	return all(w.list, func(p *procedure) bool {
		r := p.latest
		if r == nil || r.err != nil || r.finalCheck == nil {
			return true
		}
		r.c = r.newClient()
		defer r.c.Close()
		r.finalCheck()
		return r.err == nil
	})
}

func (w *procedures) status() (text string) {
	for _, p := range w.list {
		if r := p.latest; r != nil && r.waiting != nil {
			text += fmt.Sprintf("%s retries: %v\n", r.name, r.waiting)
		}
	}
	return text
}
