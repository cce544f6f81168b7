package trial

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// rollingDeploy moves producers and the members of a group to a rolling mirror one at a time, and then fails over
// under their load (X11 to X18). mirror_rolling_clients.go has the applications.
type rollingDeploy struct {
	// movingApplication provides the operator's steps.
	movingApplication
	rolling *RollingPlan
	writers []*rollingWriter
	members []*rollingMember
	// sent has the batches of all writers, in the order in which each has sent them.
	sent []*rollingBatch
	// ends has, for each partition, the offset after the highest one that was acknowledged.
	ends [rolledPartitions]int64
	// resumedAt has the first committed offset of each partition that a member has read at the target.
	resumedAt map[int32]int64
	// verified lets the members commit at the target, and commits counts these commits.
	verified bool
	commits  int
	// failingOver is set once the operator may have made the topics writable.
	failingOver bool
}

const (
	rolledTopic, rolledGroup = "rolled", "rollers"
	rolledPartitions         = 2
	// The target's ACLs deny writes to forbiddenTopic, and the mirror does not forward those to unforwardedTopic.
	// chainedTopic is written through a mirror of the target.
	forbiddenTopic, unforwardedTopic, chainedTopic = "rolled-denied", "unforwarded", "rolled-chained"
)

func configureRollingSite(_ *broker, c *node.Config) {
	c.Properties["authorizer.class.name"] = config.StandardAuthorizer
	c.Properties["allow.everyone.if.no.acl.found"] = "true"
	c.Properties["offsets.topic.num.partitions"] = "2"
	c.Properties["group.consumer.session.timeout.ms"] = "45000" // a member that outlives its session would run twice
}

func (w *mirroring) deployGradually() bool {
	if w.plan.Rolling == nil {
		return true
	}
	d := w.t.world.Draws("mirror/rolling")
	r := &rollingDeploy{rolling: w.plan.Rolling, resumedAt: map[int32]int64{}}
	r.mirroring = &mirroring{
		t: w.t, plan: &MirrorPlan{}, d: d, name: "roll",
		source: w.t.newSite("old", sim.Pick(d, 1, w.plan.Nodes), configureRollingSite),
		target: w.t.newSite("new", w.plan.Nodes, configureRollingSite),
	}
	steps := []func() bool{
		r.createMirror, r.checkRefusals, r.moveQuietGroup, r.startApplications, r.deploy, r.checkRelease, r.checkPrefix,
		r.end, r.stopApplications, r.checkRecords, r.checkStrays, r.source.stop, r.target.stop,
	}
	return all(steps, func(step func() bool) bool { return step() })
}

func (r *rollingDeploy) createMirror() bool {
	stamps := sim.Pick(r.d, "CreateTime", "LogAppendTime")
	topics := []string{rolledTopic, forbiddenTopic, unforwardedTopic, chainedTopic, emptyTopic, filledTopic}
	created := all(topics, func(name string) bool {
		return r.on(r.source, checks.D17, "liveness: creating "+name, func(c *client.Client) error {
			err := c.CreateTopic(name, rolledPartitions,
				"retention.ms", "-1", "retention.bytes", "-1", "message.timestamp.type", stamps)
			if errors.Is(err, wire.ErrTopicAlreadyExists) {
				return nil
			}
			return err
		})
	})
	return created && r.mirror(r.source, r.target, "")
}

// mirror creates a rolling mirror, and waits until it follows its source.
func (r *rollingDeploy) mirror(from, to *site, topics string) bool {
	q := &adminapi.MirrorDefineRequest{Rolling: new(rolledTopic + "*")}
	q.Link.Name, q.Link.Topics, q.Link.Source.Brokers = r.name, topics, from.addresses()
	return r.on(to, checks.D17, "liveness: creating a rolling mirror", func(c *client.Client) error {
		status, err := r.status(c)
		if errors.Is(err, wire.ErrResourceNotFound) {
			_, err = runMirrorJob(r.t, c, adminapi.CallMirrorCreate, q, &q.Job)
		}
		behind := func(t adminapi.MirrorTopic) bool { return t.State != adminapi.MirrorMirroring }
		if status.GroupsAt.IsZero() || len(status.Topics) == 0 || slices.ContainsFunc(status.Topics, behind) {
			return cmp.Or(err, fmt.Errorf("it is still copying: %+v", status))
		}
		return nil
	})
}

func (r *rollingDeploy) status(c *client.Client) (adminapi.MirrorStatus, error) {
	report, err := r.ask(c, adminapi.MirrorQuery{})
	if err != nil {
		return adminapi.MirrorStatus{}, err
	}
	return report.Mirrors[0], nil
}

// checkRefusals sends writes that must not reach the source (X15).
func (r *rollingDeploy) checkRefusals() bool {
	third := r.t.newSite("third", 1, configureRollingSite)
	ok := r.mirror(r.target, third, chainedTopic) && r.refused(third, chainedTopic, wire.ErrPolicyViolation) &&
		third.stop() && r.refused(r.target, unforwardedTopic, wire.ErrPolicyViolation)
	// DESCRIBE lets the producer find the leader, so that it is the write that is denied.
	return ok && r.allow(r.target, access.Describe, access.Topic, forbiddenTopic, access.Anonymous) &&
		r.refused(r.target, forbiddenTopic, wire.ErrTopicAuthorizationFailed)
}

func (r *rollingDeploy) refused(at *site, topic string, want wire.ErrorCode) bool {
	return r.on(r.source, checks.X15, "mirror: rolling: a forbidden write to "+topic, func(c *client.Client) error {
		b := r.send(at, topic, "", []byte("forbidden"))
		x, err := readContents(c, client.TopicPartition{Topic: topic})
		if !errors.Is(b.Err, want) {
			err = fmt.Errorf("it is %v (%v), want %v", b.Outcome, b.Err, want)
		}
		return cmp.Or(noneOf(x.all, "has reached the source"), err)
	})
}

// deploy moves all instances. Some go back once, and the group's last member moves at the end.
func (r *rollingDeploy) deploy() bool {
	return r.duringFaults(func() bool {
		for _, to := range []*site{r.target, r.source, r.target} {
			if !r.move(&r.members[0].rollingInstance, to) || !r.move(&r.writers[0].rollingInstance, to) {
				return false
			}
		}
		return all(r.writers[1:], func(w *rollingWriter) bool { return r.move(&w.rollingInstance, r.target) })
	}) && r.checkHeld() && r.duringFaults(func() bool { return r.move(&r.members[1].rollingInstance, r.target) })
}

// move restarts an instance at another cluster, or stops it if that is nil.
func (r *rollingDeploy) move(i *rollingInstance, to *site) bool {
	r.t.host.Clock.Sleep(time.Duration(r.d.Skewed(100, 3000)) * time.Millisecond)
	i.wanted = to
	return r.await(checks.X17, "an instance finishes its requests", func() bool { return i.at == to })
}

func (r *rollingDeploy) await(check *checks.Check, what string, done func() bool) bool {
	return r.t.eventually(check, "mirror: rolling: "+what, func() error {
		if !done() {
			return errors.New("that has not happened")
		}
		return nil
	})
}

// checkHeld requires that the waiting group cannot commit, and that the status names its member at the source (X16).
func (r *rollingDeploy) checkHeld() bool {
	return r.on(r.target, checks.X16, "mirror: rolling: a group that runs at the source", func(c *client.Client) error {
		err := c.CommitOffset(rolledGroup, rolledTopic, 0, 0, "")
		if !errors.Is(err, wire.ErrCoordinatorLoadInProgress) {
			return fmt.Errorf("a commit here got %v, want COORDINATOR_LOAD_IN_PROGRESS", err)
		}
		g, err := r.groupStatus(c, rolledGroup)
		if err != nil {
			return err
		}
		if len(g) != 1 || g[0].State != adminapi.GroupWaiting || len(g[0].Members) == 0 {
			return fmt.Errorf("the status has %+v, want one waiting group with a member", g)
		}
		return nil
	})
}

// checkRelease requires that the group continues at the source's final offsets, and no longer needs the source (X16).
func (r *rollingDeploy) checkRelease() bool {
	if !r.settle(rolledGroup, adminapi.UseEarliest) { // it may not have committed in every partition
		return false
	}
	if !r.await(checks.X16, "the group is released", func() bool { return len(r.resumedAt) == rolledPartitions }) {
		return false
	}
	r.verified = r.on(r.source, checks.X16, "mirror: rolling: a released group", func(c *client.Client) error {
		for index := range int32(rolledPartitions) {
			want, _, err := c.FetchOffset(rolledGroup, rolledTopic, index)
			if got := r.resumedAt[index]; err != nil || got != max(want, 0) {
				return cmp.Or(err, fmt.Errorf("it has resumed partition %d at %d, want %d", index, got, want))
			}
		}
		return nil
	})
	if r.rolling.Faults > 0 {
		defer r.separate(r.target.own, r.source.own)()
		r.target.crashAndRestart(r.d)
	}
	before := r.commits
	return r.verified && r.await(checks.X16, "the released group commits", func() bool { return r.commits > before })
}

// checkPrefix requires that the target has taken no write of its own (X12).
func (r *rollingDeploy) checkPrefix() bool {
	copied, original := r.readRolled(r.target), r.readRolled(r.source)
	for index := 0; index < min(len(copied), len(original)); index++ {
		if err := copied[index].prefixOf(&original[index], copied[index].end); err != nil {
			r.t.violate(checks.X12, "mirror: rolling: partition %d before the failover: %w", index, err)
			return false
		}
	}
	return copied != nil && original != nil
}

// readRolled returns the partitions of rolledTopic, or nil if the run has failed.
func (r *rollingDeploy) readRolled(s *site) []contents {
	logs := make([]contents, rolledPartitions)
	for index := range int32(rolledPartitions) {
		if !r.on(s, checks.D17, "liveness: reading "+s.name, func(c *client.Client) (err error) {
			logs[index], err = readContents(c, client.TopicPartition{Topic: rolledTopic, Partition: index})
			return err
		}) {
			return nil
		}
	}
	return logs
}

// checkRecords compares the target's final log with what the producers were told (X11, X13, X14).
func (r *rollingDeploy) checkRecords() bool {
	logs := r.readRolled(r.target)
	offsets := map[string][]int64{}
	for _, log := range logs {
		for _, record := range log.all {
			offsets[string(record.Value)] = append(offsets[string(record.Value)], record.Offset)
		}
	}
	return logs != nil && all(r.sent, func(b *rollingBatch) bool {
		value, options := b.Records[0].Value, &b.writer.options
		got, next := offsets[string(value)], &b.writer.checked[b.Partition]
		once := checks.X14
		if options.Idempotent {
			once = checks.X13
		}
		switch {
		case b.Outcome == client.Acked && b.Offset >= 0 && !slices.Contains(got, b.Offset):
			r.t.violate(checks.X11, "mirror: rolling: record %s was acknowledged at %d, but is at %v",
				value, b.Offset, got)
		case !options.Idempotent && r.rolling.faulty():
			return true
		case b.Outcome != client.Acked && options.Acks != 0:
			r.t.violate(once, "mirror: rolling: record %s is %v (%v), want it acknowledged", value, b.Outcome, b.Err)
		case len(got) != 1 || got[0] < *next:
			r.t.violate(once, "mirror: rolling: record %s is at %v, want one offset from %d on", value, got, *next)
		default:
			*next = got[0] + 1
			return true
		}
		return false
	})
}

// checkStrays requires that no retried batch counts as a late write, which the operator would restore (X13).
func (r *rollingDeploy) checkStrays() bool {
	if r.rolling.Ending != endingUnplanned {
		return true
	}
	r.t.host.Clock.Sleep(longestClog)
	copied, original := r.readRolled(r.target), r.readRolled(r.source)
	if copied != nil && original != nil && len(lacking(original[0].all, copied[0].all)) > 0 {
		r.t.world.Reach("(mirror) a stray at the source")
	}
	return r.on(r.target, checks.X13, "mirror: rolling: the late writes", func(c *client.Client) error {
		q := &adminapi.MirrorTopicsRequest{Name: r.name}
		if _, err := runMirrorJob(r.t, c, adminapi.CallMirrorFetchLate, q, &q.Job); err != nil {
			return err
		}
		report, err := r.ask(c, adminapi.MirrorQuery{})
		if err == nil && len(report.Lost) > 0 {
			err = fmt.Errorf("got %+v, want none, because all were retried here", report.Lost)
		}
		return err
	})
}
