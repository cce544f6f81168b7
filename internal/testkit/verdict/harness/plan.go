package harness

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// kind is a kind of fault. The names appear in JSON, and in --faults.
type kind string

const (
	loseProduceResponse kind = "lose-produce-response"
	loseCommitResponse  kind = "lose-commit-response"
	loseResponse        kind = "lose-response"
	failProduce         kind = "fail-produce"
	failCommit          kind = "fail-commit"
	failRequest         kind = "fail-request"
	moveLeader          kind = "move-leader"
	moveCoordinator     kind = "move-coordinator"
	killBroker          kind = "kill-broker"
	powerOffBroker      kind = "power-off-broker"
	stopBroker          kind = "stop-broker"
	pauseBroker         kind = "pause-broker"
	isolateBroker       kind = "isolate-broker"
	resetConnections    kind = "reset-connections"
	cutLeader           kind = "cut-leader"
	reject              kind = "reject"
	deny                kind = "deny"
	outage              kind = "outage"
	delayCommit         kind = "delay-commit"
	rebalance           kind = "rebalance"
	expireSession       kind = "expire-session"
	pauseInstance       kind = "pause-instance"
	killBeforeOutput    kind = "kill-before-output"
	killAfterOutput     kind = "kill-after-output"
	killBeforeCommit    kind = "kill-before-commit"
	killAfterCommit     kind = "kill-after-commit"
	killPartialOutput   kind = "kill-partial-output"
	killEarlyCommit     kind = "kill-early-commit"
	killBusy            kind = "kill-busy"
	killInstance        kind = "kill-instance"
	terminateBusy       kind = "terminate-busy"
	terminateBlocked    kind = "terminate-blocked"
)

var (
	// A client library absorbs the mild faults. The severe ones reach the program, which may exit. The lethal ones end it.
	mild = []kind{loseProduceResponse, loseCommitResponse, loseResponse, failProduce, failCommit, failRequest, moveLeader, moveCoordinator,
		killBroker, powerOffBroker, stopBroker, pauseBroker, isolateBroker, resetConnections}
	severe = []kind{cutLeader, reject, deny, outage, delayCommit, rebalance, expireSession, pauseInstance}
	lethal = []kind{killBeforeOutput, killAfterOutput, killBeforeCommit, killAfterCommit, killPartialOutput, killEarlyCommit,
		killBusy, killInstance, terminateBusy, terminateBlocked}
)

// CheckFault returns an error unless an entry of Options.Faults has a known kind.
func CheckFault(name string) error {
	all := slices.Concat(mild, severe, lethal)
	if k, _, _ := strings.Cut(name, ":"); !slices.Contains(all, kind(k)) {
		return fmt.Errorf("unknown fault %q; the kinds are %s", name, strings.Trim(fmt.Sprint(all), "[]"))
	}
	return nil
}

// step is one fault of a plan.
type step struct {
	kind kind
	// on is the request that it is aimed at, if any. repeat tells equal steps of a round apart.
	on     request
	repeat int
	// required is true if a guarantee needs it. Quick leaves out the others.
	required bool
	// pick orders the steps, and selects the partition, broker or error code.
	pick int32
	// A broker fault lasts for length.
	length time.Duration
	round  int
	// code is the error of one injection. A plan leaves it empty.
	code string
}

// is reports whether an entry of Options.Faults names the step or its kind.
func (s step) is(name string) bool { return name == s.name() || name == string(s.kind) }

// selects reports whether Options.Faults has the step.
func (o *Options) selects(s step) bool { return slices.ContainsFunc(o.Faults, s.is) }

func (s step) name() string {
	return strings.TrimSuffix(string(s.kind)+":"+cmp.Or(s.on.topic, s.on.api), ":")
}

func (s step) id() string { return fmt.Sprint(s.name(), " ", s.repeat) }

// stage puts the mild faults first, so that a slow cycle is known before the first restart, and the optional ones last.
func (s step) stage() int {
	switch {
	case !s.required:
		return 2
	case slices.Contains(mild, s.kind):
		return 0
	}
	return 1
}

// excluded says how the options keep a step from running, or returns "".
func (o *Options) excluded(s step) (advice string) {
	switch {
	case len(o.Faults) > 0 && !o.selects(s):
		return "Leave out --faults."
	case !o.Restart && slices.Contains(lethal, s.kind):
		return "Allow --restart."
	}
	return ""
}

// planner collects the steps of a round.
type planner struct {
	*Options
	round int
	seen  status
	cycle cycle
	steps []step
}

// plan returns the faults that apply to a program. The seed orders them and chooses details, but does not decide whether a bug
// can show. A step does not depend on the others, so it is the same in a replay, and when the cycle has grown.
func plan(o *Options, round int, seen status, c cycle) []step {
	p := &planner{Options: o, round: round, seen: seen, cycle: c}
	p.brokerFaults()
	p.programFaults()
	for _, n := range c {
		if n.api == produce {
			p.writeFaults(n)
		} else {
			p.commitFaults(n)
		}
	}
	slices.SortFunc(p.steps, func(a, b step) int { return cmp.Or(cmp.Compare(a.stage(), b.stage()), cmp.Compare(a.pick, b.pick)) })
	return p.steps
}

func (p *planner) add(required bool, on request, kinds ...kind) {
	for _, k := range kinds {
		s := step{kind: k, on: on, required: required, round: p.round}
		for _, other := range p.steps {
			if other.kind == k && other.name() == s.name() {
				s.repeat++
			}
		}
		hash := fnv.New64()
		fmt.Fprint(hash, p.round, s.id())
		random := rand.New(rand.NewPCG(p.Seed, hash.Sum64()))
		s.pick, s.length = random.Int32(), time.Duration(300+random.IntN(900))*time.Millisecond
		p.steps = append(p.steps, s)
	}
}

func (p *planner) brokerFaults() {
	random := rand.New(rand.NewPCG(p.Seed, uint64(p.round)))
	for _, class := range [][]kind{{killBroker, powerOffBroker, stopBroker}, {pauseBroker, isolateBroker, resetConnections}} {
		chosen := random.IntN(len(class))
		for i, k := range class {
			if i == chosen || slices.Contains(p.Faults, string(k)) {
				p.add(i == chosen, request{}, k)
			}
		}
	}
	if p.Nodes > 1 {
		p.add(true, request{}, moveLeader)
		p.add(p.seen.writes, request{}, cutLeader)
		if p.seen.group != "" || p.seen.transactionalID != "" {
			p.add(true, request{}, moveCoordinator)
		}
	}
}

func (p *planner) programFaults() {
	p.add(true, request{}, killBusy, terminateBusy)
	if p.Expect.Check != "" { // no request marks the gaps between writes to a database
		p.add(true, request{}, killBusy, killBusy, killBusy)
		p.add(false, request{}, killBusy, killBusy, killBusy, killBusy, terminateBusy)
	}
	switch {
	case p.seen.heartbeat == shareHeartbeat:
		p.add(false, request{api: shareFetch}, failRequest, loseResponse)
	case p.seen.consuming && p.Expect.From != "":
		p.add(false, request{api: fetch}, failRequest, loseResponse)
	}
	if p.seen.heartbeat != "" {
		p.add(true, request{}, expireSession)
		p.add(false, request{api: p.seen.heartbeat}, failRequest)
	}
	if p.seen.heartbeat == classicHeartbeat {
		p.add(true, request{}, rebalance)
	}
	if p.Instances > 1 {
		p.add(true, request{}, killInstance)
		if p.seen.heartbeat != "" {
			p.add(true, request{}, pauseInstance)
			p.add(!p.cycle.has(txnOffsetCommit), request{}, pauseInstance)
		}
	}
	// The outage is aimed at the most frequent output. A transaction does not depend on the program's checking its writes.
	interval := p.cycle.writeInterval(p.Expect)
	if i := slices.IndexFunc(p.cycle, func(n recurrence) bool {
		return n.api == produce && n.measured && (n.topic == p.Expect.To || (p.Expect.To == "" && n.interval == interval))
	}); i >= 0 {
		p.add(!p.seen.transactionalOutput, p.cycle[i].request, outage)
		p.add(!p.seen.transactionalOutput && interval <= rareInterval, p.cycle[i].request, deny, terminateBlocked)
	} else if commit := p.cycle.commit(); commit.api != "" {
		p.add(false, commit.request, outage)
	}
}

func (p *planner) writeFaults(n recurrence) {
	// A topic that was written only at the start, or first during a fault, is not a part of the cycle.
	onlyAtStart := !n.measured && !slices.Contains(p.Expect.AlsoTo, n.topic)
	if n.topic != p.Expect.To && (onlyAtStart || n.provoked) {
		return
	}
	output := p.Expect.IsOutput(n.topic) || n.feedsProgram()
	often := output && n.interval <= rareInterval
	p.add(output, n.request, reject, killBeforeOutput)
	hasOutage := slices.ContainsFunc(p.steps, func(s step) bool { return s.kind == outage && s.on == n.request })
	if n.feedsProgram() && !hasOutage && !p.seen.transactionalOutput {
		p.add(often, n.request, outage, deny, terminateBlocked)
	}
	p.add(often, n.request, failProduce)
	if p.Expect.Ordered && n.topic == p.Expect.To {
		p.add(often, n.request, failProduce, reject)
	}
	if p.Nodes > 1 && n.topic == p.Expect.To && !p.seen.transactionalOutput {
		p.add(often, n.request, killPartialOutput)
	}
	if !p.seen.unacknowledged {
		p.add(often, n.request, loseProduceResponse)
		p.add(often && !p.seen.transactionalOutput, n.request, killAfterOutput)
	}
}

func (p *planner) commitFaults(n recurrence) {
	// A plain commit beside offsets in transactions seldom changes anything, so nothing can be aimed at it.
	if n.api == offsetCommit && p.cycle.has(txnOffsetCommit) {
		return
	}
	frequent, often := n.interval <= frequentInterval, n.interval <= rareInterval
	if !n.commits() {
		p.add(n.api == txnOffsetCommit, n.request, reject)
		p.add(frequent && n.api == txnOffsetCommit, n.request, killBeforeCommit)
		p.add(false, n.request, failRequest, loseResponse, deny)
		return
	}
	p.add(frequent, n.request, failCommit, loseCommitResponse)
	// Between rare commits, every kill is one before a commit, and a kill before the output waits for a commit.
	p.add(often || n.api == endTxn, n.request, killBeforeCommit)
	p.add(often || p.Expect.Check != "", n.request, killAfterCommit)
	if p.Expect.Check != "" {
		p.add(often, n.request, killAfterCommit)
		p.add(frequent, n.request, killBeforeCommit, killAfterCommit)
	}
	// A replay may be too short to see an early commit first.
	if n.api == offsetCommit && (p.seen.commitsEarly || (len(p.Faults) > 0 && p.excluded(step{kind: killEarlyCommit, on: n.request}) == "")) {
		p.add(true, n.request, killEarlyCommit)
		p.add(frequent, n.request, killEarlyCommit, killEarlyCommit) // a filtered record looks like pending output
	}
	p.add(n.api == endTxn, n.request, deny)
	if n.api == endTxn {
		p.add(often, n.request, delayCommit)
	} else if n.api == offsetCommit && p.seen.heartbeat == classicHeartbeat {
		p.add(frequent, n.request, reject)
	}
}
