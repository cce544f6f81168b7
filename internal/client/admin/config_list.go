package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/config"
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
		for _, name := range names {
			r := ConfigResource{kind, name}
			configs, err := k.DescribeConfigs(ctx, r, nil)
			if errors.Is(err, errNoGroupConfigs) {
				break
			}
			if err != nil {
				return nil, err
			}
			configs = slices.DeleteFunc(configs, func(d Config) bool {
				return !r.isOverride(d.Source) || d.Source == config.StaticSource.String()
			})
			if len(configs) > 0 {
				list = append(list, ResourceConfigs{kind.Name, name, configs})
			}
		}
	}
	return list, nil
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
