package sharegroup

import (
	"encoding/binary"
	"hash/fnv"
	"slices"
	"unicode/utf8"

	"millrace/internal/api/httpmember"
	"millrace/net/wire"
	"millrace/node/group/kind"
)

// The group configs that the coordinator uses.
const (
	sessionTimeout     = "share.session.timeout.ms"
	heartbeatInterval  = "share.heartbeat.interval.ms"
	assignmentInterval = "share.assignment.interval.ms"
	keyOrder           = "millrace.share.order"
)

// isOrdered reports whether the group keeps the order of each key.
func isOrdered(env *kind.Env) bool { return env.Settings.String(keyOrder) == "key" }

// maxMemberID is the length of a UUID in its longest form.
const maxMemberID = 36

// Heartbeat is a ShareGroupHeartbeat. The reply is a *wire.ShareGroupHeartbeatResponse.
type Heartbeat struct {
	request
	*wire.ShareGroupHeartbeatRequest
	ClientID, ClientHost string
}

// problem returns why the request is invalid for any group, or "".
func (r *Heartbeat) problem() string {
	switch {
	case r.MemberId == "" || utf8.RuneCountInString(r.MemberId) > maxMemberID:
		return "Invalid member id in the request."
	case kind.Blank(&r.MemberId):
		return "MemberId can't be empty."
	case kind.Blank(&r.GroupId):
		return "GroupId can't be empty."
	case kind.Blank(r.RackId):
		return "RackId can't be empty."
	case r.MemberEpoch == kind.JoinEpoch && len(r.SubscribedTopicNames) == 0:
		return "SubscribedTopicNames must be set in first request."
	case r.MemberEpoch < kind.LeaveEpoch:
		return "MemberEpoch is invalid."
	}
	return ""
}

// Evaluate implements kind.Request.
func (r *Heartbeat) Evaluate(env *kind.Env, of kind.Group) kind.Outcome {
	g := of.(*group)
	m, known := g.members[r.MemberId]
	joins, leaves := r.MemberEpoch == kind.JoinEpoch, r.MemberEpoch == kind.LeaveEpoch
	switch limit := env.Settings.MaxSize(Name); {
	case r.problem() != "":
		return kind.Refuse(wire.ErrInvalidRequest, "%s", r.problem())
	case !env.Exists && (env.Rival != kind.NoRival || leaves):
		return kind.NotFound(env, Name)
	case !env.Exists && !joins:
		return kind.Refuse(wire.ErrGroupIdNotFound, "Share group %s not found.", g.id)
	case !known && !leaves && len(g.members) >= limit:
		return kind.Full(Name, limit)
	case !known && !joins:
		return kind.UnknownMember(env, r.MemberId)
	case leaves:
		out := g.remove(env, m, "left")
		out.Reply = &wire.ShareGroupHeartbeatResponse{MemberId: &m.id, MemberEpoch: kind.LeaveEpoch}
		return out
	case !joins && r.MemberEpoch != m.epoch && r.MemberEpoch != m.previousEpoch:
		return kind.FencedEpoch(Name, r.MemberEpoch, m.epoch)
	}
	return g.heartbeat(env, r)
}

// heartbeat updates the member, the group epoch and the target assignment, in this order, and gives the member its target.
func (g *group) heartbeat(env *kind.Env, r *Heartbeat) kind.Outcome {
	var out kind.Outcome
	old, known := g.members[r.MemberId]
	m := old
	m.id, m.clientID, m.clientHost = r.MemberId, r.ClientID, r.ClientHost
	if r.RackId != nil {
		m.rack = r.RackId
	}
	if r.SubscribedTopicNames != nil {
		m.topics = distinct(r.SubscribedTopicNames)
	}
	why := ""
	switch {
	case !known:
		why = "joined"
	case !slices.Equal(m.topics, old.topics):
		why = "changed its subscription"
	}
	if why != "" || !kind.SameString(m.rack, old.rack) || m.clientID != old.clientID || m.clientHost != old.clientHost {
		out.Put(kind.NamedKey(keyMember, g.id, m.id), &wire.ShareGroupMemberMetadataValue{
			RackId: m.rack, ClientId: m.clientID, ClientHost: m.clientHost, SubscribedTopicNames: m.topics,
		})
	}
	target, targetEpoch := g.updateTarget(env, &out, m, g.updateEpoch(env, &out, m, why))
	if m.epoch != targetEpoch || why != "" {
		m.assigned = slices.DeleteFunc(slices.Clone(target), func(t topicPartitions) bool {
			topic, _ := env.Cluster.TopicByID(t.TopicId)
			_, subscribed := slices.BinarySearch(m.topics, topic.Name)
			return !subscribed
		})
		if m.epoch != targetEpoch {
			m.epoch, m.previousEpoch = targetEpoch, m.epoch
		}
		out.Put(kind.NamedKey(keyCurrent, g.id, m.id), &wire.ShareGroupCurrentMemberAssignmentValue{
			MemberEpoch: m.epoch, PreviousMemberEpoch: m.previousEpoch,
			AssignedPartitions: convert[wire.ShareGroupCurrentMemberAssignmentValueTopicPartitions](m.assigned),
		})
	}
	reply := &wire.ShareGroupHeartbeatResponse{MemberId: &m.id, MemberEpoch: m.epoch,
		HeartbeatIntervalMs: int32(env.Settings.Duration(heartbeatInterval).Milliseconds())}
	// A member with the previous epoch has missed the response that had its assignment.
	if r.SubscribedTopicNames != nil || r.MemberEpoch != old.epoch || !m.assigned.equal(old.assigned) {
		reply.Assignment = &wire.ShareGroupHeartbeatResponseAssignment{
			TopicPartitions: convert[wire.ShareGroupHeartbeatResponseTopicPartitions](m.assigned),
		}
	}
	out.Reply, out.Accepted = reply, func() {
		g.checked = env.Cluster
		env.Timers.Start(kind.SessionTimer, m.id, env.Settings.Duration(sessionTimeout))
	}
	return out
}

// updateEpoch begins a new group epoch if why names a change of m, or if the assignable partitions have changed. It returns the
// group epoch.
func (g *group) updateEpoch(env *kind.Env, out *kind.Outcome, m member, why string) int32 {
	if why == "" && g.checked == env.Cluster {
		return g.Epoch
	}
	members := g.membersWith(m)
	topics := subscribedTopics(env.Cluster, members)
	g.subscribe(env, out, topics, recordsHTTP(members))
	hash := g.hash(env, topics)
	switch {
	case why != "":
		out.Rebalance = &kind.Rebalance{Epoch: g.Epoch + 1, Member: m.identity(), Why: why}
	case hash != g.Hash:
		out.Rebalance = &kind.Rebalance{Epoch: g.Epoch + 1, Why: "its partitions or its order config have changed"}
	default:
		return g.Epoch
	}
	out.Put(kind.GroupKey(keyGroup, g.id), &wire.ShareGroupMetadataValue{Epoch: g.Epoch + 1, MetadataHash: hash})
	return g.Epoch + 1
}

// updateTarget computes the target assignment for a group epoch if that is due. It returns the target of m and its epoch.
func (g *group) updateTarget(env *kind.Env, out *kind.Outcome, m member, epoch int32) (assignment, int32) {
	target, has := g.targets[m.id]
	recent := g.AssignedWithin(env.Settings.Duration(assignmentInterval), env.WallMillis)
	// A member of the HTTP server adds a topic for a receive that waits meanwhile, as it would for a join.
	awaited := httpmember.Is(m.id) && !slices.Equal(m.topics, g.members[m.id].topics)
	if has && (g.AssignmentEpoch >= epoch || (recent && !awaited)) {
		return target, g.AssignmentEpoch
	}
	members := g.membersWith(m)
	divide := func(members []member) []assignment {
		return assign(members, g.targets, subscribedTopics(env.Cluster, members), g.assignable, isOrdered(env))
	}
	for i, next := range assignBesideHTTP(members, divide) {
		id := members[i].id
		if old, has := g.targets[id]; !has || !old.equal(next) {
			out.Put(kind.NamedKey(keyTargetMember, g.id, id), &wire.ShareGroupTargetAssignmentMemberValue{
				TopicPartitions: convert[wire.ShareGroupTargetAssignmentMemberValueTopicPartition](next),
			})
		}
		if id == m.id {
			target = next
		}
	}
	out.Put(kind.GroupKey(keyTarget, g.id),
		&wire.ShareGroupTargetAssignmentMetadataValue{AssignmentEpoch: epoch, AssignmentTimestamp: env.WallMillis})
	return target, epoch
}

// membersWith returns the members in the order of their IDs, with m added or updated.
func (g *group) membersWith(m member) []member {
	ids := distinct(append(g.memberIDs(), m.id))
	members := make([]member, len(ids))
	for i, id := range ids {
		members[i] = g.members[id]
		if id == m.id {
			members[i] = m
		}
	}
	return members
}

// subscribedTopics returns the existing topics that the members subscribe to, sorted by name.
func subscribedTopics(cluster kind.Cluster, members []member) []kind.Topic {
	var names []string
	for i, m := range members {
		if i == 0 || !slices.Equal(m.topics, members[i-1].topics) {
			names = append(names, m.topics...)
		}
	}
	var topics []kind.Topic
	for _, name := range distinct(names) {
		if t, ok := cluster.Topic(name); ok {
			topics = append(topics, t)
		}
	}
	return topics
}

// hash covers the assignable partitions of the topics, and whether the group is ordered.
func (g *group) hash(env *kind.Env, topics []kind.Topic) int64 {
	if len(topics) == 0 {
		return 0
	}
	h := fnv.New64a()
	if isOrdered(env) {
		h.Write([]byte(keyOrder))
	}
	for _, t := range topics {
		b := binary.BigEndian.AppendUint32(t.ID[:], uint32(t.Partitions))
		for _, o := range g.topic(t.ID).orders {
			if o.pending {
				b = binary.BigEndian.AppendUint32(b, uint32(o.partition))
			}
		}
		h.Write(b)
	}
	return int64(h.Sum64())
}

// remove removes a member, which begins a new group epoch.
func (g *group) remove(env *kind.Env, m member, why string) kind.Outcome {
	out := kind.Outcome{Rebalance: &kind.Rebalance{Epoch: g.Epoch + 1, Member: m.identity(), Why: why}}
	for _, typ := range []int16{keyCurrent, keyTargetMember, keyMember} {
		out.Put(kind.NamedKey(typ, g.id, m.id), nil)
	}
	rest := slices.DeleteFunc(g.membersWith(m), func(other member) bool { return other.id == m.id })
	hash := g.hash(env, subscribedTopics(env.Cluster, rest))
	out.Put(kind.GroupKey(keyGroup, g.id), &wire.ShareGroupMetadataValue{Epoch: g.Epoch + 1, MetadataHash: hash})
	if len(rest) == 0 {
		out.Put(kind.GroupKey(keyTarget, g.id), &wire.ShareGroupTargetAssignmentMetadataValue{AssignmentEpoch: g.Epoch + 1})
	}
	out.Accepted = func() { env.Timers.Cancel(kind.SessionTimer, m.id) }
	return out
}
