package groups

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/group"
	"millrace/node/group/kind"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// groupSettings implements kind.Settings.
type groupSettings struct {
	config.GroupValues
	layers config.Layers
}

func (s groupSettings) MaxSize(kind string) int {
	return int(s.layers.Int("group." + kind + ".max.size"))
}

// settings returns the configs of a group in the machine's current image.
func (m *groupMachine) settings(groupID string) kind.Settings {
	layers := m.service.broker.Layers(m.image)
	return groupSettings{layers.Group(m.image.Configs(catalog.ResourceGroup, groupID)), layers}
}

// writeKind is WriteGroup for a share group or a streams group.
func (s *Service) writeKind(c *core.Request, groupID string, body kind.Request) *group.KindResponse {
	return WriteGroup[*group.KindResponse](s, c, groupID, &group.KindRequest{GroupID: groupID, Body: body})
}

// readKinds is readGroups with the same request for several share groups or streams groups.
func (s *Service) readKinds(c *core.Request, groupIDs []string, body kind.Request) []*group.KindResponse {
	requests := make([]group.Request, len(groupIDs))
	for i, id := range groupIDs {
		requests[i] = &group.KindRequest{GroupID: id, Body: body}
	}
	responses := make([]*group.KindResponse, len(groupIDs))
	for i, r := range s.readGroups(c, groupIDs, requests, Deadline(c)) {
		responses[i] = r.(*group.KindResponse)
	}
	return responses
}

// askKind sends a request of the broker itself to the local coordinator of a group, and waits for the response.
func (s *Service) askKind(groupID string, body kind.Request, deadline host.Instant) *group.KindResponse {
	all := s.coordinators.Current()
	if all.Len() == 0 {
		return &group.KindResponse{Error: wire.ErrNotCoordinator}
	}
	r, ok := all.Ask(group.PartitionOf(groupID, int32(all.Len())), &group.KindRequest{GroupID: groupID, Body: body}).GetUntil(deadline)
	if !ok {
		return &group.KindResponse{Error: wire.ErrCoordinatorNotAvailable}
	}
	return r.(*group.KindResponse)
}

// catalogWith returns the local image if it has all the topics, and otherwise the latest one: they may just have been created.
func catalogWith(c *core.Request, topics []string) *catalog.Image {
	image := c.Broker.Store.Catalog()
	for _, name := range topics {
		if _, ok := image.Topic(name); !ok {
			return c.LatestCatalog()
		}
	}
	return image
}

// hiddenTopicsMessage is Kafka's message for a description of a group that would name topics which the client may not describe.
const hiddenTopicsMessage = "The group has described topic(s) that the client is not authorized to describe."

// protocolDisabled returns an error message if the broker's configs disable a group protocol, otherwise "".
func (s *Service) protocolDisabled(name string) string {
	if s.broker.Layers(s.broker.Store.Catalog()).RebalanceProtocol(name) {
		return ""
	}
	return "The " + name + " protocol is not in group.coordinator.rebalance.protocols."
}
