package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ListConfigs returns all resources of the given kinds that have dynamic overrides.
func (k Client) ListConfigs(ctx context.Context, kinds []ConfigKind) ([]ResourceConfigs, error) {
	list := []ResourceConfigs{}
	for _, kind := range kinds {
		names, err := k.configResourceNames(ctx, kind)
		if err != nil {
			return nil, fmt.Errorf("listing config resources: %w", err)
		}
		slices.Sort(names)
		for batch := range slices.Chunk(names, configBatch) {
			found, err := k.listOverrides(ctx, kind, batch)
			if errors.Is(err, errNoGroupConfigs) {
				break
			}
			if err != nil {
				return nil, err
			}
			list = append(list, found...)
		}
	}
	return list, nil
}

// configBatch is the number of resources in one request.
const configBatch = 500

// listOverrides returns the named resources that have dynamic overrides. Synonyms and documentation multiply the size
// of a response, so a second request asks for them, and only for the overrides.
func (k Client) listOverrides(ctx context.Context, kind ConfigKind, names []string) ([]ResourceConfigs, error) {
	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		r := kmsg.DescribeConfigsRequestResource{ResourceType: kind.resourceType, ResourceName: name}
		q.Resources = append(q.Resources, r)
	}
	found, err := k.describeOverrides(ctx, kind, q)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	q = kmsg.NewPtrDescribeConfigsRequest()
	q.IncludeSynonyms, q.IncludeDocumentation = true, true
	for _, resource := range found {
		r := kmsg.DescribeConfigsRequestResource{ResourceType: kind.resourceType, ResourceName: resource.Name}
		for _, c := range resource.Configs {
			r.ConfigNames = append(r.ConfigNames, c.Name)
		}
		q.Resources = append(q.Resources, r)
	}
	return k.describeOverrides(ctx, kind, q)
}

// describeOverrides returns the resources of a request that have dynamic overrides, by name.
func (k Client) describeOverrides(
	ctx context.Context, kind ConfigKind, q *kmsg.DescribeConfigsRequest,
) (found []ResourceConfigs, _ error) {
	a, err := q.RequestWith(ctx, k.Kafka)
	if err != nil {
		return nil, fmt.Errorf("describing the configs of the kind %s: %w", kind.Name, err)
	}
	slices.SortFunc(a.Resources, func(x, y kmsg.DescribeConfigsResponseResource) int {
		return strings.Compare(x.ResourceName, y.ResourceName)
	})
	for i := range a.Resources {
		described := &a.Resources[i]
		if described.ErrorCode == kerr.UnknownTopicOrPartition.Code { // deleted since it was listed
			continue
		}
		r := ConfigResource{kind, described.ResourceName}
		described.Configs = slices.DeleteFunc(described.Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
			return !r.isOverride(c.Source.String()) || c.Source == kmsg.ConfigSourceStaticBrokerConfig
		})
		configs, err := r.describedConfigs(described)
		if err != nil {
			return nil, err
		}
		if len(configs) > 0 {
			found = append(found, ResourceConfigs{kind.Name, r.Name, configs})
		}
	}
	return found, nil
}

// configResourceNames returns the resources of a kind that may have configs.
func (k Client) configResourceNames(ctx context.Context, kind ConfigKind) (names []string, err error) {
	if kind.Name == "brokers" {
		return []string{""}, nil
	}
	q := kmsg.NewPtrListConfigResourcesRequest()
	q.ResourceTypes = []int8{int8(kind.resourceType)}
	a, err := q.RequestWith(ctx, k.Kafka)
	switch {
	case LacksRequest(err):
		return k.existingNames(ctx, kind)
	case err != nil:
		return nil, err
	case a.Version == 0 && kind.resourceType != kmsg.ConfigResourceTypeClientMetrics:
		// Before Kafka 4.1, the request lists the subscriptions whatever it asks for.
		return k.existingNames(ctx, kind)
	}
	for _, r := range a.ConfigResources {
		names = append(names, r.Name)
	}
	return names, kerr.ErrorForCode(a.ErrorCode)
}

// existingNames lists the topics, live brokers or groups. A broker that cannot list subscriptions has none.
func (k Client) existingNames(ctx context.Context, kind ConfigKind) (names []string, err error) {
	switch kind.resourceType {
	case kmsg.ConfigResourceTypeTopic:
		topics, err := k.Admin.ListTopicsWithInternal(ctx)
		return topics.Names(), err
	case kmsg.ConfigResourceTypeBroker:
		ids, err := k.brokerIDs(ctx)
		for _, id := range ids {
			names = append(names, fmt.Sprint(id))
		}
		return names, err
	case kmsg.ConfigResourceTypeGroupConfig:
		groups, err := k.Admin.ListGroups(ctx)
		return groups.Groups(), err
	}
	return nil, nil
}
