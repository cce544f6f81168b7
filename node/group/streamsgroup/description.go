package streamsgroup

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/group/kind"
)

const (
	// maxDescriptionBytes limits the topology description of one group.
	maxDescriptionBytes = 1 << 20
	// descriptionRetryMillis is the time after which a description that has not arrived is requested again.
	descriptionRetryMillis = 30_000
)

// The values of TopologyDescriptionStatus.
const (
	descriptionNotStored int8 = 1
	descriptionAvailable int8 = 3
)

// The range of node types: source, processor, sink.
const firstNodeType, lastNodeType = 1, 3

// description is the processor graph of a group's topology (KIP-1331), which one member sends on request.
type description struct {
	encoded         []byte // the request, or nil
	rejected        bool
	requestedMillis int64
}

func (d *description) due(wallMillis int64) bool {
	since := wallMillis - d.requestedMillis // negative if the clock was set back
	recent := d.requestedMillis != 0 && since >= 0 && since < descriptionRetryMillis
	return d.encoded == nil && !d.rejected && !recent
}

// CachedBytes implements kind.Cache.
func (g *group) CachedBytes() int { return len(g.description.encoded) }

// UpdateDescription is a StreamsGroupTopologyDescriptionUpdate. The reply is a *wire.StreamsGroupTopologyDescriptionUpdateResponse.
type UpdateDescription struct {
	request
	*wire.StreamsGroupTopologyDescriptionUpdateRequest
	// Budget limits the bytes of all descriptions that the coordinator keeps.
	Budget int
}

type (
	sentNode      = wire.StreamsGroupTopologyDescriptionUpdateRequestTopologyDescriptionNode
	describedNode = wire.StreamsGroupDescribeResponseTopologyDescriptionNode
)

// validNodes reports whether all nodes have a type that clients can show.
func (r *UpdateDescription) validNodes() bool {
	unknown := func(n sentNode) bool { return n.NodeType < firstNodeType || n.NodeType > lastNodeType }
	for _, sub := range r.TopologyDescription.Subtopologies {
		if slices.ContainsFunc(sub.Nodes, unknown) {
			return false
		}
	}
	for _, store := range r.TopologyDescription.GlobalStores {
		if unknown(store.Source) || unknown(store.Processor) {
			return false
		}
	}
	return true
}

// Evaluate implements kind.Request.
func (r *UpdateDescription) Evaluate(env *kind.Env, of kind.Group) kind.Outcome {
	g := of.(*group)
	switch _, known := g.members[r.MemberId]; {
	case kind.Blank(&r.MemberId):
		return kind.Refuse(wire.ErrInvalidRequest, "MemberId can't be empty.")
	case kind.Blank(&r.GroupId):
		return kind.Refuse(wire.ErrInvalidRequest, "GroupId can't be empty.")
	case !env.Exists || g.topology == nil:
		return kind.NotFound(env, Name)
	case !known:
		return kind.UnknownMember(env, r.MemberId)
	case r.TopologyEpoch != g.topology.Epoch:
		return kind.Refuse(wire.ErrInvalidRequest, "Topology epoch %d does not match the group's current topology epoch %d.",
			r.TopologyEpoch, g.topology.Epoch)
	case !r.validNodes():
		return kind.Refuse(wire.ErrInvalidRequest, "The topology description has a node of an unknown type.")
	}
	encoded, err := wire.AppendRecord(nil, r.StreamsGroupTopologyDescriptionUpdateRequest, 0)
	failure := ""
	switch {
	case err != nil || len(encoded) > maxDescriptionBytes:
		failure = "The topology description is larger than 1 MiB."
	case env.CachedBytes()-g.CachedBytes()+len(encoded) > r.Budget:
		failure = "The coordinator's memory for topology descriptions is full."
	default:
		return kind.Outcome{Reply: wire.NewStreamsGroupTopologyDescriptionUpdateResponse(), Accepted: func() { g.description.encoded = encoded }}
	}
	return kind.Outcome{
		Reply:    &wire.StreamsGroupTopologyDescriptionUpdateResponse{ErrorCode: wire.ErrStreamsTopologyUpdateFailed, ErrorMessage: &failure},
		Accepted: func() { g.description.rejected = true },
	}
}

// described returns the description for StreamsGroupDescribe, and its status.
func (d *description) described() (*wire.StreamsGroupDescribeResponseTopologyDescription, int8) {
	if d.encoded == nil {
		return nil, descriptionNotStored
	}
	var sent wire.StreamsGroupTopologyDescriptionUpdateRequest
	sent.Decode(wire.NewReader(d.encoded), 0)
	out := &wire.StreamsGroupDescribeResponseTopologyDescription{}
	for _, sub := range sent.TopologyDescription.Subtopologies {
		described := wire.StreamsGroupDescribeResponseTopologyDescriptionSubtopology{SubtopologyId: sub.SubtopologyId}
		for _, n := range sub.Nodes {
			described.Nodes = append(described.Nodes, describedNode(n))
		}
		out.Subtopologies = append(out.Subtopologies, described)
	}
	for _, store := range sent.TopologyDescription.GlobalStores {
		out.GlobalStores = append(out.GlobalStores, wire.StreamsGroupDescribeResponseTopologyDescriptionGlobalStore{
			Source: describedNode(store.Source), Processor: describedNode(store.Processor),
		})
	}
	return out, descriptionAvailable
}
