package clusteradmin

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
)

// alterConfigs replaces the configs of resources, unsetting those of Kafka that the request omits. Kafka has deprecated
// it for IncrementalAlterConfigs, but older clients still send it.
func (s *Service) alterConfigs(c *core.Request, q *wire.AlterConfigsRequest) wire.Message {
	a := wire.NewAlterConfigsResponse()
	list := make([]resourceChanges, len(q.Resources))
	for i, r := range q.Resources {
		list[i].resourceKey = resourceKey{r.ResourceType, r.ResourceName}
		for _, o := range r.Configs {
			list[i].changes = append(list[i].changes, alteration{o.Name, config.Set, o.Value})
		}
	}
	s.alterAll(c, list, true, q.ValidateOnly)
	for _, r := range list {
		a.Responses = append(a.Responses, wire.AlterConfigsResponseResourceResponse{
			ResourceType: r.kind, ResourceName: r.name, ErrorCode: r.code, ErrorMessage: r.message,
		})
	}
	return a
}

// unsetOmitted returns the deletions of the configs in was that the request does not name. It leaves the extensions:
// a tool for Kafka does not know them, and would end deletion protection, a table or a queue's order unnoticed.
func unsetOmitted(was catalog.Configs, named map[string]bool) (deletions []catalog.ConfigChange) {
	for _, c := range was {
		if !named[c.Name] && !config.DynamicExtension(c.Name) {
			deletions = append(deletions, catalog.ConfigChange{Name: c.Name, Op: catalog.ConfigDelete})
		}
	}
	return deletions
}
