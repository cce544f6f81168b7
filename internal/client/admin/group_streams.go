package admin

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// describeStreams describes a streams group. A member's partitions are the inputs of its active tasks.
func (k Client) describeStreams(ctx context.Context, name string, coordinator int32) (*Group, error) {
	q := kmsg.NewPtrStreamsGroupDescribeRequest()
	q.Groups = []string{name}
	a, err := q.RequestWith(ctx, k.Kafka.Broker(int(coordinator)))
	if err != nil {
		return nil, err
	}
	if len(a.Groups) != 1 {
		return nil, fmt.Errorf("the broker described %d groups instead of one", len(a.Groups))
	}
	d := &a.Groups[0]
	if err := kerr.ErrorForCode(d.ErrorCode); err != nil {
		return nil, err
	}
	g := &Group{Group: name, Type: "streams", State: d.State, Protocol: "streams", Epoch: &d.Epoch, Coordinator: coordinator,
		Members: []GroupMember{}, Partitions: []GroupPartition{}}
	if d.AssignorName != nil {
		g.Assignor = *d.AssignorName
	}
	inputs := map[string][]string{}
	if d.Topology != nil {
		for _, s := range d.Topology.Subtopologies {
			inputs[s.SubtopologyID] = s.SourceTopics
			for _, t := range s.RepartitionSourceTopics {
				inputs[s.SubtopologyID] = append(inputs[s.SubtopologyID], t.Topic)
			}
		}
	}
	for _, m := range d.Members {
		member := GroupMember{Member: m.MemberID, Client: m.ClientID, Host: m.ClientHost, Epoch: &m.MemberEpoch, Classic: m.IsClassic,
			Assigned: taskPartitions(inputs, m.Assignment.ActiveTasks), Target: taskPartitions(inputs, m.TargetAssignment.ActiveTasks)}
		if m.InstanceID != nil {
			member.Instance = *m.InstanceID
		}
		g.Members = append(g.Members, member)
	}
	return g, nil
}

// taskPartitions returns the partitions that tasks read, given the input topics of each subtopology.
func taskPartitions(inputs map[string][]string, tasks []kmsg.TaskIDs) map[string][]int32 {
	set := kadm.TopicsSet{}
	for _, t := range tasks {
		for _, topic := range inputs[t.SubtopologyID] {
			set.Add(topic, t.Partitions...)
		}
	}
	return partitionLists(set)
}
