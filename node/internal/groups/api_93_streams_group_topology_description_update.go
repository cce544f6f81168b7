package groups

import (
	"millrace/net/wire"
	"millrace/node/group/streamsgroup"
	"millrace/node/internal/core"
)

// descriptionBytes limits the topology descriptions that the coordinators of a cluster keep in memory. Each has an equal part.
const descriptionBytes = 64 << 20

// updateTopologyDescription takes the description of a topology that a heartbeat response has asked a member for.
func (s *Service) updateTopologyDescription(c *core.Request, q *wire.StreamsGroupTopologyDescriptionUpdateRequest) wire.Message {
	if why := s.protocolDisabled(streamsgroup.Name); why != "" {
		return &wire.StreamsGroupTopologyDescriptionUpdateResponse{ErrorCode: wire.ErrUnsupportedVersion, ErrorMessage: &why}
	}
	r := s.writeKind(c, q.GroupId,
		&streamsgroup.UpdateDescription{StreamsGroupTopologyDescriptionUpdateRequest: q, Budget: descriptionBytes / max(s.Partitions(), 1)})
	if r.Error != wire.ErrNone {
		return &wire.StreamsGroupTopologyDescriptionUpdateResponse{ErrorCode: r.Error, ErrorMessage: core.NullString(r.ErrorMessage)}
	}
	return r.Body.(*wire.StreamsGroupTopologyDescriptionUpdateResponse)
}
