package trial

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// queueWorkload is the workload of share groups. A producer writes jobs, each with a fate that says what members do
// with it (queues_jobs.go, queues_member.go). An operator deletes records, resets groups and changes ACLs
// (queues_operator.go). Some runs end with a forced recovery (queues_loss.go). What the members sent and received is
// kept for each offset (queues_history.go), and checked when they have stopped:
//
//	Q1  every record is accepted, rejected, deleted, or delivered as often as the limit allows (queues_end.go)
//	Q2  no record is discarded before the delivery limit, or on expiry of a lock that a new leader inherited
//	Q3  while a lock is held, no other member receives or acknowledges the record (queues_checks.go)
//	Q4  each delivery has a higher count than those before it, and skips none that a lost response cannot explain
//	Q5  a record whose acknowledgement finished it is not delivered again
//	Q6  a refused acknowledgement changes nothing, and a valid one is not refused
//	Q7  replicas have the same queues, also after a restart; a start offset never falls, and follows the log start
//	Q8  rejected and exhausted records have dead letters that equal them, and no others have (queues_letters.go)
//	Q9  without faults every record is finished in time, and a locked record delays no other
//	Q10 no record is delivered before its back-off has passed or its timestamp has come
//	Q11 a ready job is delivered within a bound whatever else waits, unless its group reports a limit (queues_backlog.go)
//	Q12 in an ordered group no record becomes locked beside another of its key, or before an earlier one is finished (queues_order.go)
//	Q13 Q9 for an ordered group: every key goes on, and a locked record delays no other key
//	Q14 to Q16: workers that take time repeat no work, get the ready keys, and fit the memory (queues_work.go)
//	Q17 no offset without a record is locked
//	Q18 no job comes before the lock or delay that a worker has chosen has ended (queues_chosen.go)
type queueWorkload struct {
	noHooks
	t    *trial
	plan *QueuesPlan
	// topic is the jobs topic, and letters the dead letter topic. Each is nil until it exists. ready is set once the
	// groups are configured as well.
	topic, letters *topicState
	ready          bool
	// backlog is the topic of checkBacklog, or nil.
	backlog *topicState
	// work is the topic of checkWork, or nil.
	work *topicState
	// updates is nil unless the plan has shared keys, and the cluster the feature level for them.
	updates *updateQueue

	jobs []*job
	// logs holds the contents of each partition of the jobs topic, from the latest call of readJobs.
	logs []*jobLog
	// keys has the keys of the acknowledged jobs in each partition.
	keys []*keyLog
	// By partition: ends is the offset after the last acknowledged job, deleted the highest offset sent in
	// DeleteRecords, and starts the highest confirmed log start. Invariant: starts <= log start <= deleted.
	ends, deleted, starts []int64

	groups []*shareGroup
	// eras lists the past and current eras of all groups; see shareEra.
	eras      []*shareEra
	instances int
	// leaderFaults counts the random faults of injectLeaderFault. crashedAtLimit is set after its one extra crash at a
	// record's delivery limit.
	leaderFaults   int
	crashedAtLimit bool
	// pinned is set while the job with fatePinned must stay locked.
	pinned  bool
	reached map[string]int
}

// maxLocks is share.partition.max.record.locks, at its minimum.
const maxLocks = 100

// shareGroup is one of the plan's share groups. It switches to a new group id if an unanswered reset of the old one may
// still take effect.
type shareGroup struct {
	plan   *ShareGroupPlan
	prefix string
	names  int
	// era is the group's current era; nil until the group is first configured.
	era *shareEra
}

// shareEra is the period of a share group between two resets of its offsets. Each era is checked separately.
type shareEra struct {
	name   string
	plan   *ShareGroupPlan
	queues []*queueHistory
	// members counts the running instances. closing asks them to leave.
	members int
	closing bool
	// lost lists the fetches whose result no member saw. All eras of a group id share it, since a delayed fetch can
	// acquire records of a later era.
	lost *[]lostFetch
}

func newQueueWorkload(t *trial) workload {
	x := t.plan.Queues
	if x == nil {
		return nil
	}
	w := &queueWorkload{t: t, plan: x, reached: make(map[string]int),
		ends: make([]int64, x.Partitions), deleted: make([]int64, x.Partitions), starts: make([]int64, x.Partitions)}
	for i, g := range x.Groups { // a copy, which prepare may change
		w.groups = append(w.groups, &shareGroup{plan: &g, prefix: fmt.Sprint("queue-", i)})
	}
	for range x.Partitions {
		w.keys = append(w.keys, newKeyLog())
	}
	return w
}

func (w *queueWorkload) configure(_ *broker, c *node.Config) {
	maps.Copy(c.Properties, map[string]string{
		"group.share.min.record.lock.duration.ms": "1000",
		"group.share.min.session.timeout.ms":      "2000",
		"group.share.session.timeout.ms":          "2000",
		"group.share.min.heartbeat.interval.ms":   "600",
		"group.share.heartbeat.interval.ms":       "600",
		"group.share.assignment.interval.ms":      "100",
	})
	if budget := workLoads[w.plan.Work].budget; budget > 0 {
		c.Properties["millrace.share.key.index.bytes"] = fmt.Sprint(budget)
	}
}

// createTopics creates the topics, and sets the configs, quotas and ACLs.
func (w *queueWorkload) createTopics(c *client.Client) bool {
	t, x := w.t, w.plan
	jobs := TopicPlan{Name: jobsTopic, Partitions: x.Partitions, Replicas: t.plan.workloadReplicas()}
	if x.Delay > 0 {
		jobs.Configs = []string{"millrace.share.deliver.at", "timestamp"}
	}
	var err error
	if w.topic, err = t.createTopic(c, jobs); err != nil {
		t.violate(checks.D18, "create topic %s: %w", jobsTopic, err)
		return false
	}
	if slices.ContainsFunc(x.Groups, func(g ShareGroupPlan) bool { return g.Letters }) {
		letters := TopicPlan{
			Name:       lettersTopic,
			Partitions: 1,
			Replicas:   jobs.Replicas,
			Configs:    []string{lettersConfig, fmt.Sprint(!x.LateLetters)},
		}
		if x.StrictLetters {
			letters.Configs = append(letters.Configs, "min.insync.replicas", fmt.Sprint(max(jobs.Replicas, 2)))
		}
		if w.letters, err = t.createTopic(c, letters); err != nil {
			t.violate(checks.D18, "create topic %s: %w", lettersTopic, err)
			return false
		}
	}
	for i, m := range x.Members {
		if m.Quota > 0 &&
			!w.retry(c, "setting a quota", func() error {
				return c.SetQuota(memberName(i), "consumer_byte_rate", float64(m.Quota))
			}) {
			return false
		}
	}
	if x.Keys > 0 && !w.prepareUpdates(c) {
		return false
	}
	w.ready = w.allow(c, "") && all(w.groups, func(g *shareGroup) bool { return w.rename(c, g) })
	return w.ready
}

const lettersConfig = "errors.deadletterqueue.group.enable"

// retry repeats an operator's request until it succeeds, and fails the run if that takes too long.
func (w *queueWorkload) retry(c *client.Client, what string, attempt func() error) bool {
	clock := w.t.host.Clock
	for deadline := clock.Now().Add(progressTimeout); ; clock.Sleep(100 * time.Millisecond) {
		err := attempt()
		if err == nil {
			return true
		}
		if clock.Now() > deadline {
			w.t.violate(checks.Q9, "share groups: %s does not succeed within %v: %w", what, progressTimeout, err)
			return false
		}
		// The connection was negotiated before its broker knew of the upgrade.
		if client.IsCode(err, wire.ErrUnsupportedVersion) {
			c.Close()
		}
		c.Turn()
		w.liftDenial(c, err)
	}
}

// rename switches g to an unused group id, configures that group, and starts its first era.
func (w *queueWorkload) rename(c *client.Client, g *shareGroup) bool {
	g.names++
	name := fmt.Sprintf("%s.%d", g.prefix, g.names)
	era := w.newEra(g, name, nil)
	if !w.retry(c, "configuring "+name, func() error { return c.AlterGroup(name, g.plan.configs()...) }) ||
		!w.allow(c, name) {
		return false
	}
	w.awaitCatalog()
	g.era, w.eras = era, append(w.eras, era)
	return true
}

// newEra returns an era whose queues begin at starts, or if that is nil where share.auto.offset.reset says.
func (w *queueWorkload) newEra(g *shareGroup, name string, starts []int64) *shareEra {
	era := &shareEra{name: name, plan: g.plan, lost: new([]lostFetch)}
	if g.era != nil && g.era.name == name {
		era.lost = g.era.lost
	}
	for p := range w.plan.Partitions {
		q := &queueHistory{era: era, partition: p, records: make(map[int64]*recordHistory), described: -1}
		switch {
		case starts != nil:
			q.minStart, q.maxStart = starts[p], starts[p]
		case g.plan.Latest:
			q.minStart, q.maxStart = w.ends[p], math.MaxInt64
		}
		era.queues = append(era.queues, q)
	}
	return era
}

// awaitCatalog waits, for at most convergenceTimeout, until the running brokers have the newest cluster metadata. A
// leader that is behind would use the default configs of a group for a while, as in Kafka.
func (w *queueWorkload) awaitCatalog() {
	t := w.t
	image := t.oracle.shards.newest()
	behind := func(b *broker) bool { return b.up() && node.Newest(b.running).Index < image.Index }
	if image == nil || !t.exempt(checks.ExemptStaleGroupConfig, slices.ContainsFunc(t.liveBrokers(), behind)) {
		return
	}
	end := t.host.Clock.Now().Add(convergenceTimeout)
	for t.host.Clock.Now() < end && slices.ContainsFunc(t.liveBrokers(), behind) {
		t.host.Clock.Sleep(10 * time.Millisecond)
	}
}

func (w *queueWorkload) ownTopics() (list []ownTopic) {
	for _, s := range []*topicState{w.topic, w.letters, w.backlog, w.work} {
		if s != nil {
			list = append(list, ownTopic{topicState: s})
		}
	}
	if w.updates != nil {
		list = append(list, ownTopic{topicState: w.updates.topic, compacted: true})
	}
	return list
}

func (w *queueWorkload) start() {
	t := w.t
	t.spawn("queue operator", w.operate)
	t.spawn("job producer", w.produce)
	for i, m := range w.plan.Members {
		t.spawn(memberName(i), func() { w.consume(memberName(i), m, func() bool { return t.stop }) })
	}
	if w.plan.Keys > 0 {
		w.startUpdates()
	}
	if w.plan.Chosen {
		t.spawn(chosenGroup, w.runChosen)
	}
}

func memberName(i int) string { return fmt.Sprint("share-member-", i) }

func (w *queueWorkload) extraPause() time.Duration { return w.plan.Pause }

func (w *queueWorkload) at(p phase) bool {
	if !w.ready {
		return true
	}
	switch p {
	case phaseRepaired:
		return w.checkHistories()
	case phaseHealed:
		return w.compareQueues(atTheEnd) && w.finish()
	case phaseReplicated:
		return w.compareQueues(atTheEnd)
	case phaseRestarted:
		ok := w.compareQueues(afterRestart)
		if ok && w.suitsLoss() {
			w.loseRecords()
			return false // end the run: the loss may have destroyed brokers that later checks need
		}
		return ok
	}
	return true
}

func (w *queueWorkload) coverage(counts map[string]int) {
	for what, n := range w.reached {
		counts["(queues) "+what] += n
	}
}
