package clusteradmin

import (
	"millrace/internal/base/level"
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

// unsetOmitted returns the changes that precede those of the request, and delete the configs that it does not name. They
// leave the extensions: a tool for Kafka does not know them, and would end deletion protection, a table or a queue's
// order unnoticed. The configs in was are deleted by name for the audit log, and the catalog deletes those that a
// concurrent request has set since.
func unsetOmitted(image *catalog.Image, was catalog.Configs, named map[string]bool) (deletions []catalog.ConfigChange) {
	for _, c := range was {
		if !named[c.Name] && !config.DynamicExtension(c.Name) {
			deletions = append(deletions, catalog.ConfigChange{Name: c.Name, Op: catalog.ConfigDelete})
		}
	}
	if image.Level() >= level.Fourteen {
		deletions = append(deletions, catalog.ClearConfigs(config.ExtensionPrefixes))
	}
	return deletions
}
