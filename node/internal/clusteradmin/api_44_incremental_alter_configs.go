package clusteradmin

import (
	"millrace/net/wire"
	"millrace/node/config"
	"millrace/node/internal/core"
)

// incrementalAlterConfigs sets, removes, appends to and subtracts from single configs of topics and brokers (KIP-339).
func (s *Service) incrementalAlterConfigs(c *core.Request, q *wire.IncrementalAlterConfigsRequest) wire.Message {
	a := wire.NewIncrementalAlterConfigsResponse()
	list := make([]resourceChanges, len(q.Resources))
	for i, r := range q.Resources {
		list[i].resourceKey = resourceKey{r.ResourceType, r.ResourceName}
		for _, o := range r.Configs {
			list[i].changes = append(list[i].changes, alteration{o.Name, config.Op(o.ConfigOperation), o.Value})
		}
	}
	s.alterAll(c, list, false, q.ValidateOnly)
	for _, r := range list {
		a.Responses = append(a.Responses, wire.IncrementalAlterConfigsResponseAlterConfigsResourceResponse{
			ResourceType: r.kind, ResourceName: r.name, ErrorCode: r.code, ErrorMessage: r.message,
		})
	}
	return a
}
