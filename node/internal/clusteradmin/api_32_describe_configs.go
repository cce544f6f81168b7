package clusteradmin

import (
	"fmt"
	"strconv"

	"millrace/internal/base/topicname"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
)

// describeConfigs returns the effective configs of resources, with their sources.
//
// Versions: 1 adds sources and synonyms, 3 types and documentation. The broker "" is the cluster-wide default. Kafka configs that
// do not apply to Millrace are omitted.
func (s *Service) describeConfigs(c *core.Request, q *wire.DescribeConfigsRequest) wire.Message {
	a := wire.NewDescribeConfigsResponse()
	image := c.LatestCatalog()
	seen := make(map[resourceKey]bool)
	var denied []wire.DescribeConfigsResponseResult // last in the response
	for i := range q.Resources {
		r := &q.Resources[i]
		answer := wire.NewDescribeConfigsResponseResult()
		answer.ResourceType, answer.ResourceName = r.ResourceType, r.ResourceName
		key := resourceKey{r.ResourceType, r.ResourceName}
		if seen[key] && len(q.Resources) > maxRepeatedResources {
			continue
		}
		seen[key] = true
		if answer.ErrorCode = c.Authorize(core.OnConfigsOf(catalog.ResourceType(r.ResourceType), r.ResourceName, access.DescribeConfigs)); answer.ErrorCode != wire.ErrNone {
			answer.ErrorMessage = core.AuthorizationMessage(answer.ErrorCode)
			denied = append(denied, answer)
			continue
		}
		entries, code, why := s.describeResource(image, r)
		answer.ErrorCode, answer.ErrorMessage = code, &why
		for j := range entries {
			answer.Configs = append(answer.Configs, describeEntry(&entries[j], q))
		}
		a.Results = append(a.Results, answer)
	}
	a.Results = append(a.Results, denied...)
	return a
}

// maxRepeatedResources is the largest request in which duplicate resources are each described. A small request must not cause a
// large response.
const maxRepeatedResources = 1000

func (s *Service) describeResource(image *catalog.Image, r *wire.DescribeConfigsRequestResource) ([]config.Entry, wire.ErrorCode, string) {
	b := s.broker
	layers := b.Layers(image)
	names := r.ConfigurationKeys
	if len(names) == 0 {
		names = nil
	}
	switch kind := catalog.ResourceType(r.ResourceType); kind {
	case catalog.ResourceTopic:
		if why := topicname.Problem(r.ResourceName); why != "" {
			return nil, wire.ErrInvalidTopicException, why
		}
		t, ok := image.Topic(r.ResourceName)
		if !ok {
			return nil, wire.ErrUnknownTopicOrPartition, ""
		}
		return layers.DescribeTopic(t.Configs, names), wire.ErrNone, ""
	case catalog.ResourceBroker:
		if r.ResourceName == "" {
			return layers.DescribeBroker(names, true), wire.ErrNone, ""
		}
		id, err := strconv.Atoi(r.ResourceName)
		if err != nil {
			return nil, wire.ErrInvalidRequest, "Broker id must be an integer, but it is: " + r.ResourceName
		}
		if id != int(b.Config.NodeID) {
			return nil, wire.ErrInvalidRequest,
				fmt.Sprintf("Unexpected broker id, expected %d or empty string, but received %d", b.Config.NodeID, id)
		}
		return s.capToCluster(image, layers.DescribeBroker(names, false)), wire.ErrNone, ""
	case catalog.ResourceGroup:
		if r.ResourceName == "" {
			return nil, wire.ErrInvalidRequest, "Group name must not be empty"
		}
		return layers.DescribeGroup(image.Configs(kind, r.ResourceName), names), wire.ErrNone, ""
	case catalog.ResourceClientMetrics:
		if r.ResourceName == "" {
			return nil, wire.ErrInvalidRequest, "Client metrics subscription name must not be empty"
		}
		return config.DescribeMetrics(image.Configs(kind, r.ResourceName), names), wire.ErrNone, ""
	case catalog.ResourceBrokerLogger:
		if r.ResourceName == "" {
			return nil, wire.ErrInvalidRequest, "Broker id must not be empty"
		}
		if id, err := strconv.Atoi(r.ResourceName); err != nil || id != int(b.Config.NodeID) {
			return nil, wire.ErrInvalidRequest, fmt.Sprintf("Unexpected broker id, expected %d but received %s", b.Config.NodeID, r.ResourceName)
		}
		return s.describeLoggers(names), wire.ErrNone, ""
	default:
		return nil, wire.ErrInvalidRequest, core.MalformedRequestMessage
	}
}

func describeEntry(e *config.Entry, q *wire.DescribeConfigsRequest) wire.DescribeConfigsResponseResourceResult {
	a := wire.NewDescribeConfigsResponseResourceResult()
	a.Name, a.Value, a.ReadOnly = e.Key.Name, e.Value, e.Key.Fixed
	a.ConfigSource, a.ConfigType, a.IsSensitive = int8(e.Source), int8(e.Key.Kind), e.Key.Sensitive()
	if a.IsSensitive {
		a.Value = nil
	}
	if q.IncludeDocumentation {
		a.Documentation = &e.Key.Doc
	}
	if q.IncludeSynonyms {
		for i := range e.Settings {
			s := &e.Settings[i]
			synonym := wire.DescribeConfigsResponseSynonym{Name: s.Name, Value: &s.Value, Source: int8(s.Source)}
			if a.IsSensitive {
				synonym.Value = nil
			}
			a.Synonyms = append(a.Synonyms, synonym)
		}
	}
	return a
}
