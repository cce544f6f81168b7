package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/base/human"
)

// PlannedReassignment is a partition with its target replicas, the preferred leader first.
type PlannedReassignment struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"`
	// From are the current replicas, and Bytes is the data to copy. Kafka's tool ignores both.
	From  []int32 `json:"from,omitempty"`
	Bytes int64   `json:"bytes,omitempty"`
	// InProgress reports that a reassignment to these replicas has begun already.
	InProgress bool `json:"-"`
}

// TopicPartition returns the partition to reassign.
func (m *PlannedReassignment) TopicPartition() TopicPartition {
	return TopicPartition{m.Topic, m.Partition}
}

// Plan is a reassignment plan in the format of kafka-reassign-partitions.sh.
type Plan struct {
	Version    int                   `json:"version"`
	Partitions []PlannedReassignment `json:"partitions"`
	// Infeasible names a broker without enough disk space for the plan, or is empty.
	Infeasible string `json:"-"`
	// Warnings name the brokers whose copies may pause, because too little space would be left for producers.
	Warnings []string `json:"-"`
	// Topics are all that were asked for, including those that need no change.
	Topics []string `json:"-"`
}

// PlanOptions constrain a generated plan: the target brokers, the replication factor (0 keeps it), and whether To is the exact
// replica list.
type PlanOptions struct {
	To                []int32
	ReplicationFactor int
	Exactly           bool
}

// PlanReassignment generates a plan for the partitions that the selectors match.
func (k Client) PlanReassignment(ctx context.Context, args []string, o *PlanOptions) (*Plan, error) {
	partitions, err := k.selectPartitions(ctx, args)
	if err != nil {
		return nil, err
	}
	now, err := k.currentAssignments(ctx, partitions)
	if err != nil {
		return nil, err
	}
	for _, id := range o.To {
		if !slices.ContainsFunc(now.brokers, func(b planBroker) bool { return b.id == id }) {
			return nil, &Error{Kind: Rejected, Message: fmt.Sprintf("broker %d does not exist", id), Hint: "see `millrace cluster describe`"}
		}
	}
	then := map[TopicPartition][]int32{}
	if o.Exactly {
		for p := range now.replicas {
			then[p] = o.To
		}
	} else if then, err = spread(now.replicas, now.brokers, o.To, o.ReplicationFactor); err != nil {
		return nil, err
	}
	return now.changes(then), nil
}

// ResolvePlan compares a plan from a file with the cluster, and omits the partitions that need no change. It rejects the whole
// plan if one entry is invalid: brokers would start the other reassignments.
func (k Client) ResolvePlan(ctx context.Context, plan *Plan) (*Plan, error) {
	var args []string
	then := map[TopicPartition][]int32{}
	for _, m := range plan.Partitions {
		args = append(args, fmt.Sprintf("%s:%d", m.Topic, m.Partition))
		then[m.TopicPartition()] = m.Replicas
	}
	partitions, err := k.selectPartitions(ctx, args)
	if err != nil {
		return nil, err
	}
	now, err := k.currentAssignments(ctx, partitions)
	if err != nil {
		return nil, err
	}
	for _, m := range plan.Partitions {
		if err := now.checkReplicas(m.TopicPartition(), m.Replicas); err != nil {
			return nil, err
		}
	}
	return now.changes(then), nil
}

// checkReplicas rejects target replicas that name an unknown broker, or a broker twice.
func (a *assignments) checkReplicas(p TopicPartition, replicas []int32) error {
	for i, id := range replicas {
		e := &Error{Kind: Rejected, Code: kerr.InvalidReplicaAssignment.Message, Hint: "nothing was reassigned"}
		switch {
		case slices.Contains(replicas[:i], id):
			e.Message = fmt.Sprintf("%s: broker %d is listed twice", p, id)
			return e
		case !slices.Contains(a.replicas[p], id) && !slices.ContainsFunc(a.brokers, func(b planBroker) bool { return b.id == id }):
			e.Message = fmt.Sprintf("%s: broker %d does not exist", p, id)
			e.Hint += "; `millrace cluster describe` lists the brokers"
			return e
		}
	}
	return nil
}

// assignments is the input of planning: current replicas (the targets, for reassignments in progress), sizes and brokers.
type assignments struct {
	replicas map[TopicPartition][]int32
	bytes    map[TopicPartition]int64
	free     map[int32]int64 // free disk space per broker
	total    map[int32]int64 // disk size per broker
	brokers  []planBroker
	// sources has the replicas from which each reassignment in progress has started.
	sources map[TopicPartition][]int32
}

// currentAssignments fetches the replicas of partitions, and their sizes where brokers report them.
func (k Client) currentAssignments(ctx context.Context, partitions map[string][]int32) (*assignments, error) {
	details, err := k.Admin.ListTopicsWithInternal(ctx, sortedKeys(partitions)...)
	if err != nil {
		return nil, fmt.Errorf("fetching replica assignments: %w", err)
	}
	d, err := k.DescribeCluster(ctx)
	if err != nil {
		return nil, err
	}
	moves, err := k.Reassignments(ctx)
	if err != nil {
		return nil, err
	}
	a := &assignments{replicas: map[TopicPartition][]int32{}, bytes: map[TopicPartition]int64{}, free: map[int32]int64{}}
	a.total, a.sources = map[int32]int64{}, map[TopicPartition][]int32{}
	for _, b := range d.Brokers {
		a.brokers = append(a.brokers, planBroker{id: b.ID, rack: b.Rack, down: b.Down()})
	}
	wanted := kadm.TopicsSet{}
	for topic, list := range partitions {
		wanted.Add(topic, list...)
		for _, p := range list {
			a.replicas[TopicPartition{topic, p}] = details[topic].Partitions[p].Replicas
		}
	}
	for _, m := range moves {
		if _, ok := a.replicas[TopicPartition{m.Topic, m.Partition}]; ok {
			a.replicas[m.TopicPartition()], a.sources[m.TopicPartition()] = m.To, m.From
		}
	}
	optionalCtx, cancel := optionalContext(ctx)
	defer cancel()
	if dirs, err := k.Admin.DescribeAllLogDirs(optionalCtx, wanted); err == nil || len(dirs) > 0 {
		dirs.Each(func(dir kadm.DescribedLogDir) {
			if dir.UsableBytes >= 0 {
				a.free[dir.Broker] += dir.UsableBytes
				a.total[dir.Broker] += dir.TotalBytes
			}
			dir.Topics.Each(func(p kadm.DescribedLogDirPartition) {
				at := TopicPartition{p.Topic, p.Partition}
				a.bytes[at] = max(a.bytes[at], p.Size)
			})
		})
	}
	return a, nil
}

// changes lists the partitions whose replicas change, and those that have not reached the same target yet.
func (a *assignments) changes(then map[TopicPartition][]int32) *Plan {
	plan, gets := &Plan{Version: 1, Partitions: []PlannedReassignment{}}, map[int32]int64{}
	for _, p := range sortedTopicPartitions(then) {
		was := a.replicas[p]
		plan.Topics = append(plan.Topics, p.Topic)
		m := PlannedReassignment{Topic: p.Topic, Partition: p.Partition, Replicas: then[p], From: was}
		if slices.Equal(was, then[p]) {
			if m.From, m.InProgress = a.sources[p]; m.InProgress {
				plan.Partitions = append(plan.Partitions, m)
			}
			continue
		}
		for _, b := range then[p] {
			if !slices.Contains(was, b) {
				m.Bytes += a.bytes[p]
				gets[b] += a.bytes[p]
			}
		}
		plan.Partitions = append(plan.Partitions, m)
	}
	plan.Topics = slices.Compact(plan.Topics)
	for _, b := range a.brokers {
		if free, known := a.free[b.id]; known && gets[b.id] > free && plan.Infeasible == "" {
			plan.Infeasible = fmt.Sprintf("broker %d would receive %s but has %s free", b.id, human.Bytes(gets[b.id]), human.Bytes(free))
		}
		if warning := a.spaceWarning(b.id, gets[b.id]); warning != "" {
			plan.Warnings = append(plan.Warnings, warning)
		}
	}
	return plan
}

// spaceWarning describes a copy that fits on a broker's disk, but may pause before its end. Otherwise it returns "".
func (a *assignments) spaceWarning(broker int32, bytes int64) string {
	free, total := a.free[broker], a.total[broker]
	// This estimates the default reserve, the headroom for producers and the growth of the WAL; see package diskspace.
	kept := min(10<<30, total/4)
	if bytes == 0 || bytes > free || free-bytes >= kept {
		return ""
	}
	return fmt.Sprintf("broker %d would receive %s and has %s free, so its copies may pause for lack of space: "+
		"free disk space, or choose other brokers", broker, human.Bytes(bytes), human.Bytes(free))
}
