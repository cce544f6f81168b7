package streamsgroup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node/group/kind"
	"millrace/node/topology"
)

// Describe requests a *wire.StreamsGroupDescribeResponseDescribedGroup.
type Describe struct {
	request
	WithDescription bool
}

// Evaluate implements kind.Request.
func (r *Describe) Evaluate(env *kind.Env, of kind.Group) kind.Outcome {
	g := of.(*group)
	switch {
	case g.id == "":
		return kind.Outcome{Error: wire.ErrInvalidGroupId}
	case !env.Exists:
		return kind.NotFound(env, Name)
	}
	d, assignor := wire.NewStreamsGroupDescribeResponseDescribedGroup(), topology.Assignor
	d.GroupId, d.GroupState, d.GroupEpoch, d.AssignmentEpoch, d.AssignorName = g.id, g.state(), g.Epoch, g.AssignmentEpoch, &assignor
	if g.topology != nil {
		d.Topology = describeTopology(g.topology.Topology, g.layoutOf(g.topology, env.Cluster).Layout)
	}
	if r.WithDescription {
		d.TopologyDescription, d.TopologyDescriptionStatus = g.description.described()
	}
	for _, id := range g.memberIDs() {
		d.Members = append(d.Members, g.describeMember(g.members[id]))
	}
	return kind.Outcome{Reply: &d}
}

// describeTopology gives internal topics their derived partition counts once the topology is ready.
func describeTopology(t *topology.Topology, l *topology.Layout) *wire.StreamsGroupDescribeResponseTopology {
	topics := func(list []wire.StreamsGroupTopologyValueTopicInfo) []wire.StreamsGroupDescribeResponseTopicInfo {
		var out []wire.StreamsGroupDescribeResponseTopicInfo
		for _, topic := range list {
			d := wire.StreamsGroupDescribeResponseTopicInfo{Name: topic.Name, Partitions: topic.Partitions, ReplicationFactor: topic.ReplicationFactor}
			if l.Status == nil {
				d.Partitions = l.Partitions(topic.Name)
			}
			for _, config := range topic.TopicConfigs {
				d.TopicConfigs = append(d.TopicConfigs, wire.StreamsGroupDescribeResponseKeyValue(config))
			}
			out = append(out, d)
		}
		slices.SortFunc(out, func(a, b wire.StreamsGroupDescribeResponseTopicInfo) int { return cmp.Compare(a.Name, b.Name) })
		return out
	}
	out := &wire.StreamsGroupDescribeResponseTopology{Epoch: t.Epoch, Subtopologies: []wire.StreamsGroupDescribeResponseSubtopology{}}
	for _, sub := range t.Subtopologies {
		out.Subtopologies = append(out.Subtopologies, wire.StreamsGroupDescribeResponseSubtopology{
			SubtopologyId: sub.SubtopologyId, SourceTopics: slices.Sorted(slices.Values(sub.SourceTopics)),
			RepartitionSinkTopics: slices.Sorted(slices.Values(sub.RepartitionSinkTopics)),
			StateChangelogTopics:  topics(sub.StateChangelogTopics), RepartitionSourceTopics: topics(sub.RepartitionSourceTopics),
		})
	}
	slices.SortFunc(out.Subtopologies, func(a, b wire.StreamsGroupDescribeResponseSubtopology) int {
		return cmp.Compare(a.SubtopologyId, b.SubtopologyId)
	})
	return out
}

func (g *group) describeMember(m member) wire.StreamsGroupDescribeResponseMember {
	assignment := func(s tasks) wire.StreamsGroupDescribeResponseAssignment {
		type list = wire.StreamsGroupDescribeResponseTaskIds
		return wire.StreamsGroupDescribeResponseAssignment{
			ActiveTasks: inRole[list](s, active), StandbyTasks: inRole[list](s, standby), WarmupTasks: inRole[list](s, warmup),
		}
	}
	offsets := func(list []topology.TaskOffset) (out []wire.StreamsGroupDescribeResponseTaskOffset) {
		for _, o := range list {
			out = append(out, wire.StreamsGroupDescribeResponseTaskOffset{SubtopologyId: o.Task.Subtopology, Partition: o.Task.Partition, Offset: o.Offset})
		}
		return out
	}
	d := wire.StreamsGroupDescribeResponseMember{
		MemberId: m.id, MemberEpoch: m.epoch, InstanceId: m.InstanceId, RackId: m.RackId, ClientId: m.ClientId, ClientHost: m.ClientHost,
		TopologyEpoch: m.TopologyEpoch, ProcessId: m.ProcessId, UserEndpoint: (*wire.StreamsGroupDescribeResponseEndpoint)(m.UserEndpoint),
		TaskOffsets: offsets(g.offsets[m.id].current), TaskEndOffsets: offsets(g.offsets[m.id].ends),
		Assignment: assignment(m.assigned), TargetAssignment: assignment(g.targets[m.id]),
	}
	for _, tag := range m.ClientTags {
		d.ClientTags = append(d.ClientTags, wire.StreamsGroupDescribeResponseKeyValue(tag))
	}
	return d
}

func (g *group) Waiting(env *kind.Env) []kind.Waiting {
	notReady := ""
	if g.topology != nil {
		notReady = notReadyCause(g.layoutOf(g.topology, env.Cluster).Status)
	}
	delay, delaying := env.Timers.Left(kind.GroupTimer, "")
	var list []kind.Waiting
	for _, id := range g.memberIDs() {
		m, what := g.members[id], ""
		switch {
		case m.epoch == kind.AwayEpoch:
			what = "it is a static member that has left; its tasks are reserved until its session expires"
		case m.state == unrevoked:
			left, _ := env.Timers.Left(kind.RevocationTimer, id)
			what = fmt.Sprintf("it must revoke tasks %s; it has %v left", taskNames(m.revoking), left)
		case notReady != "":
			what = "it gets no tasks because " + notReady
		case delaying:
			what = fmt.Sprintf("it gets no tasks for another %v because of %s", delay, initialDelay)
		case m.state != stable:
			what = "it is waiting for tasks that other members have not revoked"
		case m.epoch < g.Epoch:
			what = fmt.Sprintf("its next heartbeat will move it to epoch %d from %d", g.Epoch, m.epoch)
		default:
			continue
		}
		list = append(list, kind.Waiting{Member: *m.identity(), What: what})
	}
	return list
}

// notReadyCause names no topics, because the reader may not be allowed to describe them.
func notReadyCause(status *wire.StreamsGroupHeartbeatResponseStatus) string {
	switch {
	case status == nil:
		return ""
	case status.StatusCode == topology.MissingSourceTopics:
		return "source topics of the topology do not exist"
	case status.StatusCode == topology.MissingInternalTopics:
		return "internal topics of the topology could not be created yet; the application's log has the cause"
	}
	return "topics of the topology have the wrong number of partitions; the application's log names them"
}

// taskNames names the first few tasks as Kafka Streams does.
func taskNames(s tasks) string {
	const most = 5
	var names []string
	for _, h := range s[:min(len(s), most)] {
		names = append(names, fmt.Sprintf("%s_%d", h.Subtopology, h.Partition))
	}
	if len(s) > most {
		names = append(names, fmt.Sprintf("and %d more", len(s)-most))
	}
	return strings.Join(names, ", ")
}
