package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/sim/client"
)

// In some plans an operator reassigns partitions under load and faults: to another order, to fewer or more replicas,
// including compacted and internal topics and topics that are deleted meanwhile. Some reassignments are cancelled or
// replaced. All checks hold across reassignments, with a partition as one log. In addition:
//
//	M1  at most one shard accepts records for a partition (shards.go)
//	M2  in the end, no data of a partition remains where the cluster metadata has no replica
//	M3  a data directory that was declared lost neither acknowledges nor votes (membership_lost_disk.go)
//	M4  files that two shards share are never modified
//	M5  metadata shows the old replicas or the new ones, in their order
//
// Without faults, a reassignment finishes within a minute, plus the time that throttled replication needs.

// reassigner is the workload of Plan.Moves.
type reassigner struct {
	noHooks
	t           *trial
	client      *client.Client
	assignments *assignmentTracker
}

// newReassigner returns a workload for every plan, since a cluster also reassigns partitions by itself.
func newReassigner(t *trial) workload { return &reassigner{t: t, assignments: t.oracle.assignments} }

func (m *reassigner) start() {
	if len(m.t.plan.Moves) == 0 {
		return
	}
	m.t.spawn("reassignment operator", func() {
		m.client = m.t.newClient("mover", ActorPlan{})
		m.run()
		m.client.Close()
	})
}

// run requests each of the plan's reassignments once it is due. It
// returns if the load ends while it waits.
func (m *reassigner) run() {
	t := m.t
	for _, p := range t.plan.Moves {
		for t.oracle.acked < p.After {
			if t.stop {
				return
			}
			t.host.Clock.Sleep(5 * time.Millisecond)
		}
		m.reassign(p)
	}
}

// reassign requests one reassignment, schedules its fault, and then cancels or replaces it if the plan says so.
func (m *reassigner) reassign(p ReassignmentPlan) {
	t := m.t
	topic := p.Topic
	if topic == latestTopic {
		topic = t.oracle.latestTopic
	}
	if err := m.client.Refresh(topic); err != nil || m.client.Topic(topic) == nil {
		t.world.Note("admin: %s is not reassigned: %v", topic, err)
		return
	}
	history := m.assignments.target(topic, p.Partition%int32(len(m.client.Topic(topic).Partitions)))
	if history == nil || !m.request(history, p.First, p.Replicas) {
		return
	}
	if p.Strike != nil {
		m.scheduleFault(history, p.Strike)
	}
	if p.Then == "" {
		return
	}
	for end := t.host.Clock.Now().Add(p.Wait); t.host.Clock.Now() < end && !t.stop; {
		t.host.Clock.Sleep(min(p.Wait, 5*time.Millisecond))
	}
	if !t.stop {
		m.list(p.First + 1)
		m.request(history, p.First, p.Other)
	}
}

// request asks to reassign a partition to wanted, or to cancel its reassignment if wanted is nil. It tries up to 20
// times, and reports whether a broker accepted the request.
func (m *reassigner) request(history *assignmentHistory, first int, wanted []int32) bool {
	t := m.t
	for try := range 20 {
		replicas := substituteAbsentBrokers(t, wanted)
		if len(replicas) < len(wanted) { // with fewer replicas, the next disk loss could destroy the only copy
			return false
		}
		addr := t.brokers[(first+try)%len(t.brokers)].addr()
		// The topic may have been recreated under the same name.
		history = m.assignments.target(history.topic, history.key.partition)
		known := func(id int32) bool { return t.brokers[id-1].started && !t.brokers[id-1].leaves }
		history.allowRequest(replicas)
		err := client.Reassign(m.client, addr, history.topic, history.key.partition, replicas)
		history.recordOutcome(replicas, err)
		m.assignments.noteRecreatedTopic(t, history, replicas)
		t.world.Note("admin: reassign %s-%d to %v: %v", history.topic, history.key.partition, replicas, err)
		switch {
		case err == nil && replicas == nil:
			t.world.Struck("move cancelled")
			return true
		case err == nil:
			t.world.Struck("move asked for")
			return true
		case client.IsCode(err, wire.ErrNoReassignmentInProgress) && replicas == nil,
			client.IsCode(err, wire.ErrUnknownTopicOrPartition):
			return false
		case client.IsCode(err, wire.ErrInvalidReplicaAssignment) && !all(replicas, known):
			// Retry: a target broker is not registered yet, or is leaving.
		default:
			t.check(history.topic, "reassign", err)
		}
		if t.stop {
			return false
		}
		t.host.Clock.Sleep(20 * time.Millisecond)
	}
	return false
}

func all[T any](list []T, predicate func(T) bool) bool {
	return !slices.ContainsFunc(list, func(x T) bool { return !predicate(x) })
}

// list lists the ongoing reassignments on a broker, and records their targets for check M5.
func (m *reassigner) list(broker int) {
	t := m.t
	all, err := client.Reassignments(m.client, t.brokers[broker%len(t.brokers)].addr())
	t.check("moves", "list reassignments", err)
	for _, r := range all {
		m.assignments.observeListed(t, r)
	}
}

// assignmentTracker tracks which replica lists each partition may legitimately have (check M5).
type assignmentTracker struct {
	byKey map[partitionKey]*assignmentHistory
	// byName holds the most recently discovered partitions for each topic name, since reassignment requests have no
	// topic ids.
	byName map[string][]*assignmentHistory
	// requested lists the partitions that the operator has tried to reassign, in order of the first attempt.
	requested []*assignmentHistory
	// early holds replica lists that were requested for a partition before any Metadata response showed it.
	early map[partitionKey][][]int32
}

// assignmentHistory holds the replica lists that were requested or observed for one partition.
type assignmentHistory struct {
	topic string
	key   partitionKey
	// allowed are the replica lists that a broker may report: the initial one, and all that a client or the cluster has
	// assigned.
	allowed [][]int32
	// factors are the sizes of the lists that clients have requested.
	factors []int
	// unexplained are reported replica lists with no known origin at the time. findUnexplained checks them again after
	// the load.
	unexplained [][]int32
	// possible are the states that the controller may currently have. outcomeUnknown is set once a request may still
	// take effect at any time.
	possible       []assignmentState
	outcomeUnknown bool
	// requested is set once the partition is in assignmentTracker.requested.
	requested bool
}

// assignmentState is a partition's current replicas, and the target of its ongoing reassignment or nil.
type assignmentState struct{ current, target []int32 }

// target returns the history of the partition that a reassignment request names, and marks it as requested. It returns
// nil if no metadata has shown the partition.
func (p *assignmentTracker) target(topic string, partition int32) *assignmentHistory {
	i := slices.IndexFunc(p.byName[topic], func(x *assignmentHistory) bool { return x.key.partition == partition })
	if i < 0 {
		return nil
	}
	x := p.byName[topic][i]
	if !x.requested {
		x.requested = true
		p.requested = append(p.requested, x)
	}
	return x
}

// add notes a partition that metadata shows for the first time.
func (p *assignmentTracker) add(x *assignmentHistory) {
	p.byKey[x.key] = x
	p.byName[x.topic] = slices.DeleteFunc(p.byName[x.topic], func(o *assignmentHistory) bool {
		return o.key.partition == x.key.partition
	})
	p.byName[x.topic] = append(p.byName[x.topic], x)
	for _, replicas := range p.early[x.key] {
		x.allowStrayRequest(replicas)
	}
}

// noteRecreatedTopic handles a request whose topic was deleted and recreated meanwhile: the request may have reassigned
// the new topic's partition instead.
func (p *assignmentTracker) noteRecreatedTopic(t *trial, history *assignmentHistory, replicas []int32) {
	image := t.oracle.shards.newest()
	if image == nil {
		return
	}
	topic, ok := image.Topic(history.topic)
	if !ok || wire.UUID(topic.ID) == history.key.topic {
		return
	}
	key := partitionKey{wire.UUID(topic.ID), history.key.partition}
	if x := p.byKey[key]; x != nil {
		x.allowStrayRequest(replicas)
	} else {
		p.early[key] = append(p.early[key], replicas)
	}
}

// allowStrayRequest records that a request meant for an earlier topic of the same name may have reassigned this
// partition.
func (x *assignmentHistory) allowStrayRequest(replicas []int32) {
	x.allowRequest(replicas)
	x.outcomeUnknown = true
}

// observeReplicas records a partition's replica list from a Metadata response.
func (o *oracle) observeReplicas(topic string, id wire.UUID, partition int32, replicas []int32) {
	key := partitionKey{id, partition}
	x := o.assignments.byKey[key]
	if x == nil {
		x = &assignmentHistory{
			topic: topic, key: key, allowed: [][]int32{replicas}, possible: []assignmentState{{current: replicas}},
		}
		o.assignments.add(x)
	}
	if _, led := o.epochs[key]; !led {
		x.allow(replicas) // until a partition has had a leader, the controller may change its placement freely
	}
	x.observe(o.trial, replicas)
}

func (x *assignmentHistory) allows(replicas []int32) bool {
	return slices.ContainsFunc(x.allowed, func(list []int32) bool { return slices.Equal(list, replicas) })
}

// allowRequest notes the target of a client's reassignment. Call it before sending the request.
func (x *assignmentHistory) allowRequest(replicas []int32) {
	x.allow(replicas)
	if replicas != nil && !slices.Contains(x.factors, len(replicas)) {
		x.factors = append(x.factors, len(replicas))
	}
}

// allow adds a replica list to those that brokers may report.
func (x *assignmentHistory) allow(replicas []int32) {
	if replicas != nil && !x.allows(replicas) {
		x.allowed = append(x.allowed, replicas)
	}
}

// recordOutcome updates the possible states after a reassignment request, or after a cancellation if replicas is nil.
func (x *assignmentHistory) recordOutcome(replicas []int32, err error) {
	var code wire.ErrorCode
	refused := errors.As(err, &code) && code != wire.ErrRequestTimedOut
	var possible []assignmentState
	for _, s := range x.possible {
		switch {
		case err == nil && replicas == nil:
			possible = append(possible, assignmentState{current: s.current})
		case err == nil:
			possible = append(possible, assignmentState{s.current, replicas})
			if s.target != nil {
				// The previous reassignment may have completed first.
				possible = append(possible, assignmentState{s.target, replicas})
			}
		case replicas == nil && code == wire.ErrNoReassignmentInProgress:
			// The reassignment has completed, or a broker's own retry found it already cancelled.
			possible = append(possible, assignmentState{current: s.current})
			if s.target != nil {
				possible = append(possible, assignmentState{current: s.target})
			}
		default:
			possible = append(possible, s)
		}
	}
	x.possible = possible
	unanswered := !refused && errors.Is(err, client.ErrUnanswered)
	x.outcomeUnknown = x.outcomeUnknown || unanswered || code == wire.ErrRequestTimedOut
}

// mayEndWith reports whether replicas is a valid result of the requests once all reassignments have finished.
func (x *assignmentHistory) mayEndWith(replicas []int32) bool {
	return (x.outcomeUnknown && x.allows(replicas)) || slices.ContainsFunc(x.possible, func(s assignmentState) bool {
		if s.target != nil {
			return slices.Equal(s.target, replicas)
		}
		return slices.Equal(s.current, replicas)
	})
}

// observeListed records the target of a listed reassignment. The listing has no topic ids, so it is ignored if the
// topic was deleted or its name reused.
func (p *assignmentTracker) observeListed(t *trial, r client.Reassignment) {
	for _, x := range p.byKey { //host:ordered only tests whether a match exists
		if x.topic == r.Topic && x.key.partition == r.Partition && !slices.Contains(p.byName[r.Topic], x) {
			return
		}
	}
	for _, x := range p.byName[r.Topic] {
		if x.key.partition == r.Partition && !t.oracle.shards.deleted(x.key.topic) {
			x.observe(t, r.Target())
		}
	}
}

func (x *assignmentHistory) String() string { return fmt.Sprintf("%s-%d", x.topic, x.key.partition) }
