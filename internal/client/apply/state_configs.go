package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
)

// wireName returns a config resource's name in requests.
func wireName(id ID) string {
	if id.Kind == kindBroker && id.Name == allBrokers {
		return ""
	}
	return id.Name
}

func resourceID(t kmsg.ConfigResourceType, name string) (id ID) {
	for kind, known := range configTypes {
		if known == t {
			id = ID{Kind: kind, Name: name}
		}
	}
	if id == (ID{Kind: kindBroker}) {
		id.Name = allBrokers
	}
	return id
}

// readConfigs reads the named configs of each resource, or all for nil. It removes topics that are found to be deleted.
func (c *Cluster) readConfigs(ctx context.Context, s *state, wanted map[ID][]string) error {
	for id := range wanted { // first, so that an error leaves the rest unknown
		s.unknown[id] = errors.New("the response omits it")
	}
	var shared []kmsg.DescribeConfigsRequestResource
	for id, names := range wanted {
		r := kmsg.DescribeConfigsRequestResource{
			ResourceType: configTypes[id.Kind], ResourceName: wireName(id), ConfigNames: names,
		}
		if id.Kind != kindBroker || id.Name == allBrokers {
			shared = append(shared, r)
		} else if err := c.readBrokerConfigs(ctx, s, id, r); err != nil {
			return err
		}
	}
	for batch := range slices.Chunk(shared, batchSize) {
		if err := c.describeConfigs(ctx, c.current(), s, batch...); err != nil {
			return err
		}
	}
	return nil
}

// readBrokerConfigs leaves a broker's configs unknown if it is down, or cannot confirm that they are current.
func (c *Cluster) readBrokerConfigs(ctx context.Context, s *state, id ID, r kmsg.DescribeConfigsRequestResource) error {
	broker, err := strconv.ParseInt(id.Name, 10, 32)
	if err != nil || !slices.Contains(s.brokers, id.Name) {
		s.unknown[id] = kerr.BrokerNotAvailable
		return nil
	}
	err = c.describeConfigs(ctx, c.currentOn(int32(broker)), s, r)
	if errors.Is(err, admin.ErrBrokerUnconfirmed) {
		s.unknown[id] = admin.ErrBrokerUnconfirmed
		return nil
	}
	return err
}

// describeConfigs adds the configs of one request to the state.
func (c *Cluster) describeConfigs(
	ctx context.Context, from admin.Client, s *state, resources ...kmsg.DescribeConfigsRequestResource,
) error {
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources, q.IncludeSynonyms = resources, true
	err := c.retry(ctx, func(ctx context.Context) error {
		if err := c.omitDeletedTopics(ctx, s, q); err != nil || len(q.Resources) == 0 {
			return err
		}
		a, err := q.RequestWith(ctx, from)
		if err != nil {
			return err
		}
		return s.addConfigs(a)
	})
	if err != nil {
		return fmt.Errorf("reading configs: %w", err)
	}
	return nil
}

// omitDeletedTopics removes deleted topics from the state and from a request that is to be repeated. A broker gives
// UNKNOWN_TOPIC_OR_PARTITION for a deleted topic and for one that it has not learned of yet, so the metadata decides.
func (c *Cluster) omitDeletedTopics(ctx context.Context, s *state, q *kmsg.DescribeConfigsRequest) error {
	var names []string
	for id, err := range s.unknown {
		if id.Kind == kindTopic && errors.Is(err, kerr.UnknownTopicOrPartition) {
			names = append(names, id.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	now := newState()
	if err := c.readTopics(ctx, now, names); err != nil {
		return err
	}
	deleted := map[ID]bool{}
	for _, name := range names {
		id := ID{Kind: kindTopic, Name: name}
		deleted[id] = now.items[id] == nil && now.unknown[id] == nil
	}
	s.removeResources(deleted)
	q.Resources = slices.DeleteFunc(q.Resources, func(r kmsg.DescribeConfigsRequestResource) bool {
		return deleted[resourceID(r.ResourceType, r.ResourceName)]
	})
	return nil
}

// removeResources records that resources, and so their configs, do not exist.
func (s *state) removeResources(deleted map[ID]bool) {
	maps.DeleteFunc(s.items, func(id ID, _ *found) bool { return deleted[id.resource()] })
	maps.DeleteFunc(s.unknown, func(id ID, _ error) bool { return deleted[id] })
	maps.DeleteFunc(s.configs, func(id ID, _ *kmsg.DescribeConfigsResponseResourceConfig) bool {
		return deleted[id.resource()]
	})
}

// addConfigs returns an error if the request should be repeated, as when a broker does not know a new topic yet.
func (s *state) addConfigs(a *kmsg.DescribeConfigsResponse) (transient error) {
	for _, r := range a.Resources {
		resource := resourceID(r.ResourceType, r.ResourceName)
		if err := responseError(r.ErrorCode, r.ErrorMessage); err != nil {
			if resource.Kind == kindGroup && errors.Is(err, kerr.InvalidRequest) { // Kafka 3 only calls the request malformed
				err = brokerError{err, "the brokers reject group configs, which need Kafka 4.0 or later; remove `groups` from the file"}
			}
			s.unknown[resource] = err
			if kerr.IsRetriable(err) {
				transient = fmt.Errorf("%v: %w", resource, err)
			}
			continue
		}
		delete(s.unknown, resource)
		for i, config := range r.Configs {
			id := ID{resource.Kind, resource.Name, config.Name}
			s.configs[id] = &r.Configs[i]
			switch {
			case config.Source != id.config().OverrideSource():
			case config.Value == nil || config.IsSensitive:
				s.items[id] = &found{hidden: true}
			default:
				s.items[id] = &found{value: *config.Value}
			}
		}
	}
	return transient
}
