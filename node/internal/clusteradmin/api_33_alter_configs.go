package clusteradmin

import (
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
)

// alterConfigs replaces all configs of resources, unsetting those that the request omits. Kafka has deprecated it for
// IncrementalAlterConfigs, but older clients still send it.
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

// replaceKafkaConfigs returns the command that replaces a topic's configs, except those of Millrace that it omits.
// A tool for Kafka does not know those, and would end deletion protection, a pause of retention or a table unnoticed.
func replaceKafkaConfigs(command catalog.SetConfigs, was catalog.Configs) catalog.SetConfigs {
	command.Full = false
	for _, c := range was {
		ours := strings.HasPrefix(c.Name, "millrace.") || strings.HasPrefix(c.Name, "table.")
		named := slices.ContainsFunc(command.Changes, func(x catalog.ConfigChange) bool { return x.Name == c.Name })
		if !ours && !named {
			command.Changes = append(command.Changes, catalog.ConfigChange{Name: c.Name, Op: catalog.ConfigDelete})
		}
	}
	return command
}
