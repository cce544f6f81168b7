package admin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/config"
)

// Config is a config's effective value and its source.
type Config struct {
	Name          string          `json:"name"`
	Value         *string         `json:"value"`
	Source        string          `json:"source"`
	Type          string          `json:"type"`
	ReadOnly      bool            `json:"readOnly"`
	Sensitive     bool            `json:"sensitive,omitempty"`
	Synonyms      []configSynonym `json:"synonyms,omitempty"`
	Documentation string          `json:"documentation,omitempty"`
	// Fallback applies while Value is nil. Few configs have one.
	Fallback *ConfigFallback `json:"fallback,omitempty"`
}

// configSynonym is a config's value at one source. Synonyms are ordered by precedence.
type configSynonym struct {
	Name   string  `json:"name"`
	Value  *string `json:"value"`
	Source string  `json:"source"`
}

// ResourceConfigs is a resource with its configs.
type ResourceConfigs struct {
	Kind    string   `json:"kind"`
	Name    string   `json:"name"`
	Configs []Config `json:"configs"`
}

// isOverride reports whether a source belongs to the resource itself.
func (r ConfigResource) isOverride(source string) bool {
	switch r.ConfigKind.Name {
	case "brokers":
		return source == config.ClusterSource.String()
	case "broker":
		return source == config.BrokerSource.String() || source == config.StaticSource.String()
	case "topic":
		return source == config.TopicSource.String()
	}
	return source != config.DefaultSource.String()
}

// Overrides keeps the configs that are set on the resource itself.
func (r ConfigResource) Overrides(configs []Config) []Config {
	return slices.DeleteFunc(configs, func(d Config) bool { return !r.isOverride(d.Source) })
}

// DescribeConfigs returns the named configs of a resource, or all if names is empty.
func (k Client) DescribeConfigs(ctx context.Context, r ConfigResource, names []string) ([]Config, error) {
	return describeConfigs(ctx, k.Kafka, r, names)
}

// ReadableConfigs returns the configs of resources with their synonyms, by the resources' indexes. It leaves out a
// resource that the client may not describe, or whose broker does not respond in time.
func (k Client) ReadableConfigs(
	ctx context.Context, resources []ConfigResource,
) map[int][]kmsg.DescribeConfigsResponseResourceConfig {
	var indexes []int32
	for i := range resources {
		indexes = append(indexes, int32(i))
	}
	replies := askEach(ctx, indexes, func(ctx context.Context, i int32) (*kmsg.DescribeConfigsResponse, error) {
		q := kmsg.NewPtrDescribeConfigsRequest()
		q.IncludeSynonyms = true
		q.Resources = []kmsg.DescribeConfigsRequestResource{
			{ResourceType: resources[i].resourceType, ResourceName: resources[i].Name},
		}
		return q.RequestWith(ctx, k.Kafka)
	})
	readable := map[int][]kmsg.DescribeConfigsResponseResourceConfig{}
	for i, r := range replies {
		if r.err == nil && len(r.value.Resources) == 1 && r.value.Resources[0].ErrorCode == 0 {
			readable[int(i)] = r.value.Resources[0].Configs
		}
	}
	return readable
}

func describeConfigs(ctx context.Context, to kmsg.Requestor, r ConfigResource, names []string) ([]Config, error) {
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.IncludeSynonyms, q.IncludeDocumentation = true, true
	resource := kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = r.resourceType, r.Name
	resource.ConfigNames = withFallbackNames(names)
	q.Resources = append(q.Resources, resource)
	a, err := q.RequestWith(ctx, to)
	if err != nil {
		return nil, fmt.Errorf("describing the configs of %v: %w", r, err)
	}
	if len(a.Resources) != 1 {
		return nil, fmt.Errorf("the broker described %d resources instead of %v", len(a.Resources), r)
	}
	configs, err := r.describedConfigs(&a.Resources[0])
	added := resource.ConfigNames[len(names):]
	return slices.DeleteFunc(configs, func(c Config) bool { return slices.Contains(added, c.Name) }), err
}

// describedConfigs returns the configs in the resource's part of a response, by name.
func (r ConfigResource) describedConfigs(a *kmsg.DescribeConfigsResponseResource) ([]Config, error) {
	if err := r.responseError(a.ErrorCode, a.ErrorMessage); err != nil {
		return nil, err
	}
	configs := make([]Config, 0, len(a.Configs))
	for _, c := range a.Configs {
		d := Config{
			Name: c.Name, Value: c.Value, Source: c.Source.String(), Type: c.ConfigType.String(),
			ReadOnly: c.ReadOnly, Sensitive: c.IsSensitive,
		}
		if c.Documentation != nil {
			d.Documentation = *c.Documentation
		}
		for _, synonym := range c.ConfigSynonyms {
			d.Synonyms = append(d.Synonyms, configSynonym{synonym.Name, synonym.Value, synonym.Source.String()})
		}
		configs = append(configs, d)
	}
	slices.SortFunc(configs, func(a, b Config) int { return strings.Compare(a.Name, b.Name) })
	addFallbacks(configs)
	return configs, nil
}

func (d *Config) fallsBack() bool { return d.Value == nil && d.Fallback != nil }

// DisplayValue returns the value that applies, or a placeholder if it is sensitive, null or empty.
func (d *Config) DisplayValue() string {
	switch {
	case d.Sensitive:
		return "(hidden)"
	case d.fallsBack():
		return d.Fallback.Value
	case d.Value == nil:
		return "(none)"
	case *d.Value == "":
		return `""`
	}
	return *d.Value
}

// DescribeSource describes where a config's value comes from.
func DescribeSource(d *Config) string {
	words := map[string]string{
		config.TopicSource.String(): "set for the topic", config.BrokerSource.String(): "set for the broker",
		config.ClusterSource.String(): "set for all brokers", config.StaticSource.String(): "static broker config",
		config.DefaultSource.String(): "default", config.GroupSource.String(): "set for the group", config.MetricsSource.String(): "set for the subscription",
	}
	if d.fallsBack() {
		return "from " + d.Fallback.Name
	}
	text := words[d.Source]
	if text == "" {
		text = d.Source
	}
	if len(d.Synonyms) > 0 && d.Synonyms[0].Name != d.Name {
		text += ", as " + d.Synonyms[0].Name
	}
	return text
}

// anyBrokerConfigs returns those of some configs that the first broker to respond discloses.
func (k Client) anyBrokerConfigs(ctx context.Context, names ...string) map[string]string {
	brokers, err := k.Admin.ListBrokers(ctx)
	if err != nil {
		return nil
	}
	for _, b := range brokers {
		q := kmsg.NewPtrDescribeConfigsRequest()
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName, resource.ConfigNames = kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(b.NodeID)), names
		q.Resources = append(q.Resources, resource)
		a, err := q.RequestWith(ctx, k.Kafka)
		if err != nil || len(a.Resources) != 1 || a.Resources[0].ErrorCode != 0 {
			continue
		}
		values := map[string]string{}
		for _, c := range a.Resources[0].Configs {
			if c.Value != nil {
				values[c.Name] = *c.Value
			}
		}
		return values
	}
	return nil
}
