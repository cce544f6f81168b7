package simtest_test

import (
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
)

// streamsMember is a member of the streams group g, in a process of its own. Its topology has a stateful task for each partition of t.
type streamsMember struct {
	x    *configWorld
	id   string
	zone string
	last *wire.StreamsGroupHeartbeatResponse // nil before it joins
	// active and standby are its tasks. It revokes tasks at once.
	active, standby []wire.StreamsGroupHeartbeatRequestTaskIds
}

func (x *configWorld) joinStreams(id, zone string) *streamsMember {
	m := &streamsMember{x: x, id: id, zone: zone}
	m.heartbeat()
	return m
}

func (m *streamsMember) heartbeat() *wire.StreamsGroupHeartbeatResponse {
	type tasks = []wire.StreamsGroupHeartbeatRequestTaskIds
	q := wire.NewStreamsGroupHeartbeatRequest()
	q.GroupId, q.MemberId = "g", m.id
	q.ActiveTasks, q.StandbyTasks, q.WarmupTasks = append(tasks{}, m.active...), append(tasks{}, m.standby...), tasks{}
	if m.last != nil {
		q.MemberEpoch = m.last.MemberEpoch
	} else {
		q.RebalanceTimeoutMs, q.ProcessId = 60_000, &m.id
		q.ClientTags = []wire.StreamsGroupHeartbeatRequestKeyValue{{Key: "zone", Value: m.zone}}
		q.Topology = &wire.StreamsGroupHeartbeatRequestTopology{Subtopologies: []wire.StreamsGroupHeartbeatRequestSubtopology{{
			SubtopologyId: "0", SourceTopics: []string{"t"}, StateChangelogTopics: []wire.StreamsGroupHeartbeatRequestTopicInfo{{Name: "g-changelog"}},
		}}}
	}
	m.last = askCoordinator(m.x, q, func(a *wire.StreamsGroupHeartbeatResponse) wire.ErrorCode { return a.ErrorCode })
	if m.last.ActiveTasks != nil {
		m.active, m.standby = nil, nil
		for _, t := range m.last.ActiveTasks {
			m.active = append(m.active, wire.StreamsGroupHeartbeatRequestTaskIds(t))
		}
		for _, t := range m.last.StandbyTasks {
			m.standby = append(m.standby, wire.StreamsGroupHeartbeatRequestTaskIds(t))
		}
	}
	return m.last
}

func countTasks(list []wire.StreamsGroupHeartbeatRequestTaskIds) (n int) {
	for _, t := range list {
		n += len(t.Partitions)
	}
	return n
}

// runStreams lets members send a heartbeat every second, and returns how many tasks they have in the end.
func (x *configWorld) runStreams(seconds int, members ...*streamsMember) (active, standby int) {
	for range seconds {
		x.h.Clock.Sleep(time.Second)
		active, standby = 0, 0
		for _, m := range members {
			m.heartbeat()
			active, standby = active+countTasks(m.active), standby+countTasks(m.standby)
		}
	}
	return active, standby
}

// tellsStreamsMembers is the case of a config that the coordinator only passes on.
func tellsStreamsMembers(field func(*wire.StreamsGroupHeartbeatResponse) int64) func(*configWorld) {
	return func(x *configWorld) {
		m := x.joinStreams("a", "")
		x.set("15000")
		got := field(m.heartbeat())
		x.want(got == 15000, "the member is told %d, want 15000", got)
	}
}

var (
	obeysRecoveryLag              = tellsStreamsMembers(func(a *wire.StreamsGroupHeartbeatResponse) int64 { return a.AcceptableRecoveryLag })
	obeysStreamsHeartbeatInterval = tellsStreamsMembers(func(a *wire.StreamsGroupHeartbeatResponse) int64 { return int64(a.HeartbeatIntervalMs) })
	obeysTaskOffsetInterval       = tellsStreamsMembers(func(a *wire.StreamsGroupHeartbeatResponse) int64 { return int64(a.TaskOffsetIntervalMs) })
)

func obeysStreamsAssignmentInterval(x *configWorld) {
	a := x.joinStreams("a", "")
	x.runStreams(4, a)
	x.set("15000")
	b := x.joinStreams("b", "")
	x.runStreams(10, a, b)
	x.want(len(b.active) == 0, "a new member got the tasks %v within the interval", b.active)
	x.runStreams(7, a, b)
	x.want(len(b.active) > 0, "a new member has no task after the interval")
}

// obeysStreamsAssignor shows that the only assignor can be named, and that no other is accepted.
func obeysStreamsAssignor(x *configWorld) {
	x.wantCode("setting an unknown assignor", x.tryAlter(catalog.ResourceGroup, "g", "streams.assignor.name", "other"), wire.ErrInvalidConfig)
	x.set("sticky")
	active, _ := x.runStreams(5, x.joinStreams("a", ""))
	x.want(active == 2, "got %d active tasks, want 2", active)
}

func obeysStreamsInitialDelay(x *configWorld) {
	x.set("10000")
	m := x.joinStreams("a", "")
	early, _ := x.runStreams(8, m)
	late, _ := x.runStreams(3, m)
	x.want(early == 0 && late == 2, "got %d tasks after 8 s and %d after 11 s, want 0 and 2", early, late)
}

func obeysStandbyReplicas(x *configWorld) {
	a, b := x.joinStreams("a", ""), x.joinStreams("b", "")
	_, before := x.runStreams(5, a, b)
	x.set("1")
	_, after := x.runStreams(5, a, b)
	x.want(before == 0 && after == 2, "got %d standbys before the change and %d after it, want 0 and 2", before, after)
}

// obeysRackAwareTags has one member in a zone of its own, which needs a copy of each task although other members are idle.
func obeysRackAwareTags(x *configWorld) {
	x.configureGroup("streams.num.standby.replicas", "1")
	far := x.joinStreams("far", "west")
	members := []*streamsMember{far, x.joinStreams("a", "east"), x.joinStreams("b", "east"), x.joinStreams("c", "east")}
	copies := func() int {
		x.runStreams(6, members...)
		return countTasks(far.active) + countTasks(far.standby)
	}
	before := copies()
	x.set("zone")
	after := copies()
	x.want(before == 1 && after == 2, "the only member of a zone has %d tasks before the change and %d after it, want 1 and 2", before, after)
}

func obeysStreamsSessionTimeout(x *configWorld) {
	m := x.joinStreams("a", "")
	x.set("60000")
	m.heartbeat()
	x.h.Clock.Sleep(55 * time.Second)
	m.heartbeat() // the default of 45 s would have removed the member
}

// streamsWorkload has two members share two tasks. configure is called before they join.
func (x *configWorld) streamsWorkload(configure func()) {
	x.must(x.createTopic("t", 2))
	configure()
	a, b := x.joinStreams("a", ""), x.joinStreams("b", "")
	active, _ := x.runStreams(6, a, b)
	x.want(active == 2, "got %d active tasks, want 2", active)
	x.want(a.last.HeartbeatIntervalMs > 0 && a.last.TaskOffsetIntervalMs > 0 && a.last.AcceptableRecoveryLag >= 0,
		"the response is %+v, want positive intervals and a lag that is not negative", a.last)
}
