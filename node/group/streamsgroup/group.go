package streamsgroup

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/group/kind"
	"millrace/node/topology"
)

// Name is the type of streams groups.
const Name = "streams"

// Kind registers streams groups with the coordinator.
var Kind = kind.Kind{
	Name: Name, GroupKey: keyGroup, Migrates: true,
	PlainKeys: []int16{keyTarget, keyTopology},
	NamedKeys: []int16{keyMember, keyTargetMember, keyCurrent},
	New:       newGroup,
}

// request makes a type a request for streams groups.
type request struct{}

// Kind implements kind.Request.
func (request) Kind() string { return Name }

// The group configs that the coordinator uses.
const (
	sessionTimeout     = "streams.session.timeout.ms"
	heartbeatInterval  = "streams.heartbeat.interval.ms"
	assignmentInterval = "streams.assignment.interval.ms"
	initialDelay       = "streams.initial.rebalance.delay.ms"
	standbyReplicas    = "streams.num.standby.replicas"
	rackAwareTags      = "streams.rack.aware.assignment.tags"
	taskOffsetInterval = "streams.task.offset.interval.ms"
	recoveryLag        = "streams.acceptable.recovery.lag"
)

// group is a streams group. The values of its maps are immutable.
type group struct {
	kind.Epochs
	id string
	// validated is the epoch of the topology if all its topics were in order at the group epoch, otherwise -1. configs are the
	// assignor's at the group epoch.
	validated int32
	configs   []wire.StreamsGroupMetadataValueLastAssignmentConfig
	topology  *storedTopology // nil before the first join
	members   map[string]member
	targets   map[string]tasks
	transient
}

// transient is the state that only the leader has.
type transient struct {
	layout  layout
	offsets map[string]taskOffsets // by member
	// shutdownBy is the first member that asked the application to shut down since the group was last empty.
	shutdownBy    string
	endpointEpoch int32
	description   description
}

// storedTopology is an immutable topology with its indexes.
type storedTopology struct {
	*topology.Topology
	topics  []string
	readers map[string][]string // the subtopologies that read each source topic and repartition topic
}

func newTopology(t *topology.Topology) *storedTopology {
	s := &storedTopology{Topology: t, topics: topology.Topics(t), readers: map[string][]string{}}
	for _, sub := range t.Subtopologies {
		for _, name := range sub.SourceTopics {
			s.readers[name] = append(s.readers[name], sub.SubtopologyId)
		}
		for _, topic := range sub.RepartitionSourceTopics {
			s.readers[topic.Name] = append(s.readers[topic.Name], sub.SubtopologyId)
		}
	}
	return s
}

// layout is the topology applied to a version of the cluster, whose topics have this hash.
type layout struct {
	*topology.Layout
	cluster kind.Cluster
	hash    int64
}

// layoutOf returns the layout of t, from the cache if t is the group's topology and its topics have not changed.
func (g *group) layoutOf(t *storedTopology, cluster kind.Cluster) layout {
	cached := g.layout
	if t != g.topology {
		cached = layout{}
	}
	if cached.cluster == cluster {
		return cached
	}
	l := layout{cached.Layout, cluster, kind.MetadataHash(cluster, t.topics)}
	if l.Layout == nil || l.hash != cached.hash {
		l.Layout = topology.Configure(t.Topology, func(name string) int32 {
			topic, _ := cluster.Topic(name)
			return topic.Partitions
		})
	}
	return l
}

// The states of a member, with the numbers that records have. Any other state is reconciled like unreleased.
const (
	stable     int8 = 1 // has the target of its epoch
	unrevoked  int8 = 2 // must revoke tasks before it gets the next epoch
	unreleased int8 = 3 // waits for tasks that others have
)

type member struct {
	id string
	wire.StreamsGroupMemberMetadataValue
	state                int8
	epoch, previousEpoch int32
	assigned, revoking   tasks
}

func (m member) identity() *kind.Member {
	who := &kind.Member{ID: m.id, ClientID: m.ClientId, ClientHost: m.ClientHost}
	if m.InstanceId != nil {
		who.InstanceID = *m.InstanceId
	}
	return who
}

func (m member) rebalanceTimeout() time.Duration {
	return time.Duration(m.RebalanceTimeoutMs) * time.Millisecond
}

func newGroup(id string) kind.Group {
	return &group{Epochs: kind.NewEpochs(), id: id, validated: -1, members: map[string]member{}, targets: map[string]tasks{},
		offsets: map[string]taskOffsets{}}
}

func (g *group) Clone() kind.Group {
	c := *g
	c.members, c.targets, c.offsets = maps.Clone(g.members), maps.Clone(g.targets), maps.Clone(g.offsets)
	return &c
}

func (g *group) memberIDs() []string { return slices.Sorted(maps.Keys(g.members)) }

// static returns the member with an instance ID. It is usually the one with the given member ID.
func (g *group) static(instanceID *string, memberID string) (member, bool) {
	if m, ok := g.members[memberID]; ok && kind.SameString(m.InstanceId, instanceID) {
		return m, true
	}
	for _, m := range g.members { //host:ordered at most one member has the instance ID
		if kind.SameString(m.InstanceId, instanceID) {
			return m, true
		}
	}
	return member{}, false
}

func (g *group) Summary() kind.Summary {
	return kind.Summary{State: g.state(), Epoch: g.Epoch, Members: len(g.members)}
}

func (g *group) Subscriptions() []string {
	if len(g.members) == 0 || g.topology == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(g.topology.readers))
}

func (g *group) state() string {
	switch {
	case len(g.members) == 0:
		return "Empty"
	case g.topology == nil || g.validated != g.topology.Epoch:
		return "NotReady"
	case g.Epoch > g.AssignmentEpoch:
		return "Assigning"
	}
	for _, m := range g.members {
		if m.state != stable || m.epoch != g.AssignmentEpoch {
			return "Reconciling"
		}
	}
	return "Stable"
}

func (g *group) Resume(env *kind.Env) {
	g.endpointEpoch = endpointEpochAt(env.Position.Offset)
	for _, id := range g.memberIDs() {
		env.Timers.Start(kind.SessionTimer, id, env.Settings.Duration(sessionTimeout))
		if m := g.members[id]; m.state == unrevoked {
			env.Timers.Start(kind.RevocationTimer, id, m.rebalanceTimeout())
		}
	}
}

// Expire removes a member that is late. The end of the initial delay needs no action: the next heartbeat assigns the tasks.
func (g *group) Expire(env *kind.Env, timer kind.Timer, id string) kind.Outcome {
	switch m, ok := g.members[id]; {
	case ok && timer == kind.SessionTimer:
		return g.remove(env, m, fmt.Sprintf("exceeded its session timeout of %v", env.Settings.Duration(sessionTimeout)), false)
	case ok && timer == kind.RevocationTimer && m.state == unrevoked:
		return g.remove(env, m, fmt.Sprintf("did not revoke tasks within its rebalance timeout of %v", m.rebalanceTimeout()), false)
	}
	return kind.Outcome{}
}

func (g *group) Delete(*kind.Env) kind.Outcome {
	var out kind.Outcome
	for _, typ := range []int16{keyTarget, keyGroup, keyTopology} {
		out.Put(kind.GroupKey(typ, g.id), nil)
	}
	return out
}
