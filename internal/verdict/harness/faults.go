//go:build unix

package harness

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"millrace/internal/faultrule"
	"millrace/internal/testcluster"
	"millrace/internal/verdict"
)

const (
	// clusterTimeout limits an operation on the cluster.
	clusterTimeout = time.Minute
	// aimTimeout is how long a rule waits for its request. It exceeds the usual auto-commit interval of 5s.
	aimTimeout = 6 * time.Second
	// overtakeTime delays the error of a produce request, so that later batches can be appended before its retry.
	overtakeTime = 500 * time.Millisecond
	// drainTime lets the brokers read the requests of a killed process while the rules still withhold them.
	drainTime = 150 * time.Millisecond
)

// inject applies one step and undoes it. If the step does not apply to the program, the fault is marked as missed.
func (r *run) inject(ctx context.Context, s step) (verdict.Fault, error) {
	defer r.injector.Clear()
	f := verdict.Fault{At: r.seen.now(), Kind: string(s.kind)}
	var err error
	switch s.kind {
	case loseProduceResponse:
		f.Text = "a produce request was applied, but its response was lost"
		err = r.aim(ctx, &f, r.produceRules(faultrule.Rule{Action: faultrule.DropResponse, Times: 1}))
	case loseCommitResponse:
		f.Text = "a commit was applied, but its response was lost"
		err = r.aim(ctx, &f, r.commitRules(faultrule.Rule{Action: faultrule.DropResponse, Times: 1}))
	case failProduce:
		code := []string{"NOT_LEADER_OR_FOLLOWER", "NOT_ENOUGH_REPLICAS"}[s.pick%2]
		f.Text = "a produce request failed with " + code
		err = r.aim(ctx, &f, r.produceRules(faultrule.Rule{Action: faultrule.Error, Error: code, Times: 1, Delay: overtakeTime}))
		r.pause(ctx, overtakeTime) // removing the rule would end the delay
	case failCommit:
		code := []string{"NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS"}[s.pick%2]
		f.Text = "a commit failed with " + code
		err = r.aim(ctx, &f, r.commitRules(faultrule.Rule{Action: faultrule.Error, Error: code, Times: 1}))
	case killBeforeOutput, killBeforeCommit:
		err = r.killProgram(ctx, &f, s.kind)
	case moveLeader, moveCoordinator:
		r.move(ctx, &f, s)
	default:
		err = r.breakBroker(ctx, &f, s)
	}
	f.End = r.seen.now()
	switch {
	case !f.Missed:
	case s.kind == moveLeader || s.kind == moveCoordinator || r.over(ctx) || r.history.Stuck:
		f.Text = "skipped (" + f.Text + ")"
	default:
		f.Text = "skipped, because the program sent no such request (" + f.Text + ")"
	}
	return f, err
}

// produceRules applies a rule to the program's output. It returns none if the program does not write.
func (r *run) produceRules(rule faultrule.Rule) []faultrule.Rule {
	if !r.seen.status().writes {
		return nil
	}
	rule.API, rule.Topic = "Produce", r.Expect.To
	return []faultrule.Rule{rule}
}

// commitRules applies a rule to the request with which the program commits. It returns none if it has no group or transaction.
func (r *run) commitRules(rule faultrule.Rule) []faultrule.Rule {
	switch s := r.seen.status(); {
	case s.transactionalID != "":
		rule.API = "EndTxn"
	case s.group != "":
		rule.API = "OffsetCommit"
	default:
		return nil
	}
	return []faultrule.Rule{rule}
}

// aim adds rules and waits until one hits. They stay in force.
func (r *run) aim(ctx context.Context, f *verdict.Fault, rules []faultrule.Rule) error {
	before := r.seen.status().hits
	for _, rule := range rules {
		if _, err := r.injector.Add(rule); err != nil {
			return err
		}
	}
	hit := func() bool { return r.seen.status().hits > before }
	if f.Missed = len(rules) == 0 || !r.await(ctx, aimTimeout, hit); !f.Missed || len(rules) == 0 || r.feeder.exhausted() {
		return nil
	}
	// A program that is stalled, by an earlier fault or a slow machine, has not shown that it sends no such request.
	if last := r.seen.status().progressAt; r.seen.now()-last > verdict.Time(idleTime) {
		resumed := r.await(ctx, r.patience(), func() bool { return hit() || r.seen.status().progressAt > last })
		r.history.Stuck = !resumed && !r.over(ctx)
		f.At, f.Missed = r.seen.now(), !resumed || !r.await(ctx, aimTimeout, hit)
	}
	return nil
}

// killProgram kills and restarts the program while its output or its commit is withheld.
func (r *run) killProgram(ctx context.Context, f *verdict.Fault, k kind) error {
	// The connection stays silent until the kill, so the program sees no error and uses up no retries.
	withhold := faultrule.Rule{Action: faultrule.DropRequest, Delay: clusterTimeout}
	rules, when := r.commitRules(withhold), " after it wrote its output, before its commit"
	if k == killBeforeOutput {
		rules, when = r.produceRules(withhold), " while its output was held back"
	}
	if err := r.aim(ctx, f, rules); err != nil {
		return err
	}
	if s := r.seen.status(); f.Missed {
		when = ""
	} else if k == killBeforeOutput && s.group != "" && s.transactionalID == "" {
		// A program that commits in the background gets the time for one more commit.
		if r.await(ctx, min(aimTimeout, 2*r.seen.commitInterval()), func() bool { return r.seen.status().commits > s.commits }) {
			when = " after an offset commit," + when
		}
	}
	f.Text = "the program was killed" + when
	if f.Missed = r.over(ctx) || r.history.Stuck; f.Missed {
		return nil
	}
	r.endProgram(verdict.Killed)
	time.Sleep(drainTime)
	r.injector.Clear()
	return r.startProgram()
}

// target returns a partition that the program uses. The topic is empty if none is known.
func (r *run) target(s step) (topic string, partition int32) {
	if topic = cmp.Or(r.Expect.To, r.Expect.From); topic != "" {
		return topic, s.pick % r.Partitions
	}
	p := r.seen.status().partition
	return p.Topic, p.Index
}

// move transfers a leader or a coordinator. A transfer that the cluster refuses is a missed fault.
func (r *run) move(ctx context.Context, f *verdict.Fault, s step) {
	ctx, cancel := context.WithTimeout(ctx, aimTimeout)
	defer cancel()
	var to int32
	var err error
	topic, partition := r.target(s)
	switch seen := r.seen.status(); {
	case s.kind == moveLeader && topic != "":
		f.Text = fmt.Sprintf("the leader of %s-%d moved", topic, partition)
		to, err = r.cluster.MoveLeader(ctx, topic, partition, 0)
	case s.kind == moveLeader:
		f.Text = "a leader moved"
	case seen.transactionalID != "" && (seen.group == "" || s.pick%2 == 0):
		f.Text = "the transaction coordinator moved"
		to, err = r.cluster.MoveCoordinator(ctx, testcluster.Transaction, seen.transactionalID, 0)
	case seen.group != "":
		f.Text = "the group coordinator moved"
		to, err = r.cluster.MoveCoordinator(ctx, testcluster.Group, seen.group, 0)
	default:
		f.Text = "a coordinator moved"
	}
	if f.Missed = err != nil || to == 0; !f.Missed {
		f.Text += fmt.Sprintf(" to broker %d", to)
	}
}

// breakBroker disturbs the leader of one of the program's partitions, and then waits until the cluster is healthy.
func (r *run) breakBroker(ctx context.Context, f *verdict.Fault, s step) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	id := 1 + s.pick%int32(r.Nodes)
	if topic, partition := r.target(s); topic != "" {
		// The program may have deleted its topic; any broker will do then.
		lookup, cancel := context.WithTimeout(ctx, aimTimeout)
		defer cancel()
		if leader, err := r.cluster.Leader(lookup, topic, partition); err == nil {
			id = leader
		}
	}
	fault := map[kind]struct {
		text string
		do   func(int32) error
	}{
		killBroker:       {"was killed", r.cluster.Kill},
		powerOffBroker:   {"lost power", func(id int32) error { return r.cluster.PowerOff(id) }},
		stopBroker:       {"was restarted gracefully", r.cluster.Stop},
		pauseBroker:      {"was paused", r.cluster.Pause},
		isolateBroker:    {"was cut off from the network", r.cluster.Isolate},
		resetConnections: {"reset its client connections", r.cluster.Disconnect},
	}[s.kind]
	f.Text = fmt.Sprintf("broker %d %s", id, fault.text)
	if err := fault.do(id); err != nil {
		return err
	}
	r.await(ctx, s.length, func() bool { return s.kind == resetConnections })
	return r.cluster.Recover(ctx)
}
