package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/config"
)

// CheckBrokerConfigName refuses a name that is no broker config of Millrace or Kafka. Brokers reject the unknown
// configs of other resources, but store any of their own, for plugins, so a misspelled one would be confirmed.
func CheckBrokerConfigName(name string) error {
	err := config.CheckMisnamed(name)
	if err == nil && !config.DocumentedName(name) {
		err = fmt.Errorf("unknown broker config %q", name)
	}
	if err == nil {
		return nil
	}
	return &Error{Kind: Invalid, Message: err.Error(),
		Hint: "see `millrace config names broker`; `millrace config alter --allow-unknown` changes a plugin's config"}
}

// checkConfigNames applies CheckBrokerConfigName to changes. An unknown config that is stored may be deleted.
func (k Client) checkConfigNames(ctx context.Context, r ConfigResource, changes []ConfigChange) error {
	if r.resourceType != kmsg.ConfigResourceTypeBroker {
		return nil
	}
	for _, c := range changes {
		err := CheckBrokerConfigName(c.Name)
		if err == nil || c.AllowUnknown {
			continue
		}
		if c.Op != kmsg.IncrementalAlterConfigOpDelete || k.lacksConfig(ctx, r, c.Name) {
			return err
		}
	}
	return nil
}

// lacksConfig reports whether a resource is known not to have a config.
func (k Client) lacksConfig(ctx context.Context, r ConfigResource, name string) bool {
	configs, err := k.DescribeConfigs(ctx, r, nil)
	return err == nil && !slices.ContainsFunc(configs, func(c Config) bool { return c.Name == name })
}
