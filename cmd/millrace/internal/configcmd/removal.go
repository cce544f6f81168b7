package configcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
	"millrace/node/config"
)

// removalQuestion returns the question about the changes that can remove records, or "" if there are none.
func removalQuestion(ctx context.Context, s *cli.Session, r admin.ConfigResource, changes []admin.ConfigChange) string {
	var views []*currentConfigs
	var removals []string
	for _, change := range changes {
		i := slices.IndexFunc(r.Keys, func(k config.Key) bool { return k.Name == change.Name })
		if i < 0 || !r.Keys[i].Removes.Possible() {
			continue
		}
		if views == nil {
			views = readCurrent(ctx, s, r)
		}
		for _, current := range views {
			if removal := current.removal(&r.Keys[i], change); removal != "" {
				removals = append(removals, removal)
				break
			}
		}
	}
	if len(removals) == 0 {
		return ""
	}
	return fmt.Sprintf("Change %s for %v, which can remove records", strings.Join(removals, ", and "), r)
}

// currentConfigs are the configs of a resource, as one broker describes them.
type currentConfigs struct {
	resource admin.ConfigResource
	configs  []admin.Config
	// unknown means that they could not be read. That is no reason to fail: the user may be allowed to alter them anyway.
	unknown bool
}

// readCurrent returns at least one view. A topic has one for each broker, because it inherits that broker's own configs.
func readCurrent(ctx context.Context, s *cli.Session, r admin.ConfigResource) (views []*currentConfigs) {
	var described [][]admin.Config
	err := s.Do(ctx, func(ctx context.Context, k admin.Client) (err error) {
		if r.ConfigKind.Name == "topic" {
			described, err = k.DescribeConfigsOnEachBroker(ctx, r)
			return err
		}
		configs, err := k.DescribeConfigs(ctx, r, nil)
		described = append(described, configs)
		return err
	})
	if err != nil || len(described) == 0 {
		return []*currentConfigs{{resource: r, unknown: true}}
	}
	for _, configs := range described {
		views = append(views, &currentConfigs{resource: r, configs: configs, unknown: configs == nil})
	}
	return views
}

// removal describes a change if it can remove records, and is "" otherwise.
func (c *currentConfigs) removal(key *config.Key, change admin.ConfigChange) string {
	if change.Op == kmsg.IncrementalAlterConfigOpDelete && !c.mayOverride(key) {
		return ""
	}
	before, after := c.value(key), c.valueAfter(key, change)
	if !key.Removes.By(before, after) {
		return ""
	}
	return fmt.Sprintf("%s from %s to %s", key.Name, before, after)
}

// mayOverride reports whether the resource may have its own value of a config.
func (c *currentConfigs) mayOverride(key *config.Key) bool {
	own := c.resource.Overrides(slices.Clone(c.configs))
	return c.unknown || slices.ContainsFunc(own, func(d admin.Config) bool { return d.Name == key.Name })
}

// value returns the effective value of a config, or config.UnknownValue.
func (c *currentConfigs) value(key *config.Key) string {
	kind := c.resource.ConfigKind.Name
	i := slices.IndexFunc(c.configs, func(d admin.Config) bool { return d.Name == key.Name })
	if i < 0 {
		// Millrace omits its own configs while they have their defaults. The cluster-wide configs omit each broker's own too.
		if c.unknown || key.Null || kind == "brokers" {
			return config.UnknownValue
		}
		return key.Default
	}
	d := c.configs[i]
	inOtherUnit := kind == "broker" && len(d.Synonyms) > 0 && d.Synonyms[0].Name != d.Name
	if d.Value == nil || inOtherUnit {
		return config.UnknownValue
	}
	return *d.Value
}

// valueAfter returns the effective value of a config after a change, or config.UnknownValue.
func (c *currentConfigs) valueAfter(key *config.Key, change admin.ConfigChange) string {
	before := c.value(key)
	switch {
	case change.Op == kmsg.IncrementalAlterConfigOpSet:
		return *change.Value
	case change.Op == kmsg.IncrementalAlterConfigOpDelete:
		if strings.HasPrefix(c.resource.ConfigKind.Name, "broker") || len(key.BrokerNames()) > 0 {
			return config.UnknownValue // each broker may have its own
		}
		return key.Default
	case before == config.UnknownValue:
		return config.UnknownValue
	case change.Op == kmsg.IncrementalAlterConfigOpAppend:
		return strings.Join(config.SplitList(before+","+*change.Value), ",")
	}
	subtracted := config.SplitList(*change.Value)
	return strings.Join(slices.DeleteFunc(config.SplitList(before), func(e string) bool { return slices.Contains(subtracted, e) }), ",")
}
