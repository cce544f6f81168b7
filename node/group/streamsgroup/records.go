package streamsgroup

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/group/kind"
	"millrace/node/topology"
)

// The key types of the records, which are Kafka's. Type 18 was only used before streams groups were released.
const (
	keyGroup        = 17 // group: StreamsGroupMetadataValue
	keyMember       = 19 // group, member: StreamsGroupMemberMetadataValue
	keyTarget       = 20 // group: StreamsGroupTargetAssignmentMetadataValue
	keyTargetMember = 21 // group, member: StreamsGroupTargetAssignmentMemberValue
	keyCurrent      = 22 // group, member: StreamsGroupCurrentMemberAssignmentValue
	keyTopology     = 23 // group: StreamsGroupTopologyValue
)

func (g *group) Apply(key kind.Key, value []byte) error {
	switch key.Type {
	case keyGroup:
		var v wire.StreamsGroupMetadataValue
		if err := kind.Decode(key, value, &v); err != nil {
			return err
		}
		g.Epoch, g.Hash = max(v.Epoch, kind.FirstEpoch), v.MetadataHash
		g.validated, g.configs = v.ValidatedTopologyEpoch, v.LastAssignmentConfigs
	case keyTarget:
		var v wire.StreamsGroupTargetAssignmentMetadataValue
		if err := kind.Decode(key, value, &v); err != nil {
			return err
		}
		g.AssignmentEpoch, g.AssignmentMillis = max(v.AssignmentEpoch, kind.FirstEpoch), v.AssignmentTimestamp
	case keyTargetMember:
		var v wire.StreamsGroupTargetAssignmentMemberValue
		if err := kind.Decode(key, value, &v); err != nil {
			return err
		}
		g.targets[key.Name] = sorted(byRole(v.ActiveTasks, v.StandbyTasks, v.WarmupTasks))
		if value == nil {
			delete(g.targets, key.Name)
		}
	case keyTopology:
		v := &topology.Topology{}
		if err := kind.Decode(key, value, v); err != nil {
			return err
		}
		g.description = description{}
		g.topology, g.layout = newTopology(v), (layout{})
		if value == nil {
			g.topology = nil
		}
	case keyMember, keyCurrent:
		return g.applyMember(key, value)
	}
	return nil
}

func (g *group) applyMember(key kind.Key, value []byte) error {
	if value == nil { // both tombstones are in one batch
		delete(g.members, key.Name)
		delete(g.offsets, key.Name)
		return nil
	}
	m := g.members[key.Name]
	m.id = key.Name
	if key.Type == keyMember {
		var v wire.StreamsGroupMemberMetadataValue
		if err := kind.Decode(key, value, &v); err != nil {
			return err
		}
		m.StreamsGroupMemberMetadataValue = v
	} else {
		var v wire.StreamsGroupCurrentMemberAssignmentValue
		if err := kind.Decode(key, value, &v); err != nil {
			return err
		}
		m.state, m.epoch, m.previousEpoch = v.State, v.MemberEpoch, v.PreviousMemberEpoch
		m.assigned = decodeHeld(m.epoch, v.ActiveTasks, v.StandbyTasks, v.WarmupTasks)
		m.revoking = decodeHeld(m.epoch, v.ActiveTasksPendingRevocation, v.StandbyTasksPendingRevocation, v.WarmupTasksPendingRevocation)
	}
	g.members[m.id] = m
	return nil
}

type heldTasks = wire.StreamsGroupCurrentMemberAssignmentValueTaskIds

// decodeHeld reads lists of active, standby and warm-up tasks. Active tasks without epochs count from the member's.
func decodeHeld(memberEpoch int32, lists ...[]heldTasks) tasks {
	var out []holding
	for r, list := range lists {
		for _, t := range list {
			for i, p := range t.Partitions {
				h := holding{Subtopology: t.SubtopologyId, Partition: p, role: role(r)}
				if len(t.AssignmentEpochs) == len(t.Partitions) {
					h.epoch = t.AssignmentEpochs[i]
				} else if h.role == active {
					h.epoch = max(memberEpoch, 0)
				}
				out = append(out, h)
			}
		}
	}
	return sorted(out)
}

func encodeHeld(s tasks, r role) []heldTasks {
	var out []heldTasks
	for _, h := range s {
		if h.role != r {
			continue
		}
		if n := len(out); n == 0 || out[n-1].SubtopologyId != h.Subtopology {
			out = append(out, heldTasks{SubtopologyId: h.Subtopology})
		}
		last := &out[len(out)-1]
		last.Partitions = append(last.Partitions, h.Partition)
		if r == active {
			last.AssignmentEpochs = append(last.AssignmentEpochs, h.epoch)
		}
	}
	return out
}

func (g *group) putEpoch(out *kind.Outcome, hash int64, validated int32, configs []wire.StreamsGroupMetadataValueLastAssignmentConfig) {
	var v wire.StreamsGroupMetadataValue
	v.SetDefaults()
	v.Epoch, v.MetadataHash, v.ValidatedTopologyEpoch, v.LastAssignmentConfigs = g.Epoch+1, hash, validated, configs
	out.Put(kind.GroupKey(keyGroup, g.id), &v)
}

func (g *group) putTargetEpoch(out *kind.Outcome, epoch int32, wallMillis int64) {
	out.Put(kind.GroupKey(keyTarget, g.id),
		&wire.StreamsGroupTargetAssignmentMetadataValue{AssignmentEpoch: epoch, AssignmentTimestamp: wallMillis})
}

func (g *group) putTarget(out *kind.Outcome, id string, target tasks) {
	type list = wire.StreamsGroupTargetAssignmentMemberValueTaskIds
	out.Put(kind.NamedKey(keyTargetMember, g.id, id), &wire.StreamsGroupTargetAssignmentMemberValue{
		ActiveTasks: inRole[list](target, active), StandbyTasks: inRole[list](target, standby), WarmupTasks: inRole[list](target, warmup),
	})
}

func (g *group) putCurrent(out *kind.Outcome, m member) {
	out.Put(kind.NamedKey(keyCurrent, g.id, m.id), &wire.StreamsGroupCurrentMemberAssignmentValue{
		MemberEpoch: m.epoch, PreviousMemberEpoch: m.previousEpoch, State: m.state,
		ActiveTasks: encodeHeld(m.assigned, active), ActiveTasksPendingRevocation: encodeHeld(m.revoking, active),
		StandbyTasks: encodeHeld(m.assigned, standby), StandbyTasksPendingRevocation: encodeHeld(m.revoking, standby),
		WarmupTasks: encodeHeld(m.assigned, warmup), WarmupTasksPendingRevocation: encodeHeld(m.revoking, warmup),
	})
}

func (g *group) putTombstones(out *kind.Outcome, id string) {
	for _, typ := range []int16{keyCurrent, keyTargetMember, keyMember} {
		out.Put(kind.NamedKey(typ, g.id, id), nil)
	}
}

// samePlacement compares the metadata of two members that the assignor depends on.
func samePlacement(a, b member) bool {
	return a.TopologyEpoch == b.TopologyEpoch && a.ProcessId == b.ProcessId && kind.SameString(a.RackId, b.RackId) &&
		slices.Equal(a.ClientTags, b.ClientTags)
}

func sameEndpoint(a, b member) bool {
	return a.UserEndpoint == b.UserEndpoint || (a.UserEndpoint != nil && b.UserEndpoint != nil && *a.UserEndpoint == *b.UserEndpoint)
}

func sameMetadata(a, b member) bool {
	return samePlacement(a, b) && sameEndpoint(a, b) && kind.SameString(a.InstanceId, b.InstanceId) &&
		a.ClientId == b.ClientId && a.ClientHost == b.ClientHost && a.RebalanceTimeoutMs == b.RebalanceTimeoutMs
}

func sameAssignment(a, b member) bool {
	return a.state == b.state && a.epoch == b.epoch && slices.Equal(a.assigned, b.assigned) && slices.Equal(a.revoking, b.revoking)
}
