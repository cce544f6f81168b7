package clusteradmin

import (
	"slices"
	"strconv"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// listConfigResources lists the resources that have configs (KIP-1142).
//
// Versions: 0 lists client metrics only; 1 lists the requested types, or all.
func (s *Service) listConfigResources(c *core.Request, q *wire.ListConfigResourcesRequest) wire.Message {
	a := wire.NewListConfigResourcesResponse()
	if a.ErrorCode = c.Authorize(core.OnCluster(access.DescribeConfigs)); a.ErrorCode != wire.ErrNone {
		return a
	}
	kinds := q.ResourceTypes
	if c.Version == 0 {
		kinds = []int8{int8(catalog.ResourceClientMetrics)}
	}
	known := []int8{
		int8(catalog.ResourceTopic), int8(catalog.ResourceBroker), int8(catalog.ResourceBrokerLogger),
		int8(catalog.ResourceClientMetrics), int8(catalog.ResourceGroup),
	}
	for _, kind := range kinds {
		if !slices.Contains(known, kind) {
			a.ErrorCode = wire.ErrUnsupportedVersion
			return a
		}
	}
	image := c.LatestCatalog()
	asked := func(kind catalog.ResourceType) bool { return len(kinds) == 0 || slices.Contains(kinds, int8(kind)) }
	add := func(kind catalog.ResourceType, name string) {
		a.ConfigResources = append(a.ConfigResources, wire.ListConfigResourcesResponseConfigResource{
			ResourceType: int8(kind), ResourceName: name,
		})
	}
	for _, kind := range []catalog.ResourceType{catalog.ResourceGroup, catalog.ResourceClientMetrics} {
		for _, r := range image.Resources.All {
			if r.Type == kind && asked(kind) {
				add(kind, r.Name)
			}
		}
	}
	for _, kind := range []catalog.ResourceType{catalog.ResourceBrokerLogger, catalog.ResourceBroker} {
		for _, broker := range image.Brokers.All {
			if asked(kind) {
				add(kind, strconv.Itoa(int(broker.Node)))
			}
		}
	}
	if asked(catalog.ResourceTopic) {
		for _, t := range image.Topics.All {
			add(catalog.ResourceTopic, t.Name)
		}
	}
	return a
}
