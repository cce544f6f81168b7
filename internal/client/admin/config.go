package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/foreigntext"
	"millrace/node/config"
)

// ConfigKind is a type of resource that has configs.
type ConfigKind struct {
	Name         string
	resourceType kmsg.ConfigResourceType
	Keys         []config.Key
}

// ConfigKinds lists all kinds; "brokers" is the cluster-wide broker default.
var ConfigKinds = []ConfigKind{
	{"topic", kmsg.ConfigResourceTypeTopic, config.TopicKeys()},
	{"broker", kmsg.ConfigResourceTypeBroker, config.BrokerKeys()},
	{"brokers", kmsg.ConfigResourceTypeBroker, config.BrokerKeys()},
	{"group", kmsg.ConfigResourceTypeGroupConfig, config.GroupKeys()},
	{"client-metrics", kmsg.ConfigResourceTypeClientMetrics, config.MetricsKeys()},
}

// ConfigKindNames returns the names of all resource kinds.
func ConfigKindNames() []string {
	var names []string
	for _, k := range ConfigKinds {
		names = append(names, k.Name)
	}
	return names
}

// ConfigKindNamed looks up a kind by name.
func ConfigKindNamed(name string) (ConfigKind, error) {
	i := slices.IndexFunc(ConfigKinds, func(k ConfigKind) bool { return k.Name == name })
	if i < 0 {
		return ConfigKind{}, &Error{Kind: Invalid, Message: fmt.Sprintf("unknown resource kind %q; use one of %s", name, strings.Join(ConfigKindNames(), ", ")), Hint: "see `millrace config --help`"}
	}
	return ConfigKinds[i], nil
}

// ConfigResource is a topic, broker, group or client metrics subscription, or the cluster-wide broker default.
type ConfigResource struct {
	ConfigKind
	Name string
}

// ParseConfigResource parses the arguments KIND [NAME].
func ParseConfigResource(args []string) (ConfigResource, error) {
	k, err := ConfigKindNamed(args[0])
	if err != nil {
		return ConfigResource{}, err
	}
	switch {
	case k.Name == "brokers" && len(args) > 1:
		return ConfigResource{}, &Error{Kind: Invalid, Message: fmt.Sprintf("brokers takes no name; for a single broker use broker %s", args[1]), Hint: "see `millrace config --help`"}
	case k.Name == "brokers":
		return ConfigResource{k, ""}, nil
	case len(args) < 2:
		return ConfigResource{}, &Error{Kind: Invalid, Message: fmt.Sprintf("the %s name is missing", k.Name), Hint: "see `millrace config --help`"}
	}
	return ConfigResource{k, args[1]}, nil
}

func (r ConfigResource) String() string {
	if r.Name == "" {
		return r.ConfigKind.Name
	}
	return r.ConfigKind.Name + " " + r.Name
}

var errNoGroupConfigs = &Error{Kind: Rejected, Code: kerr.InvalidRequest.Message, Message: "the brokers have no group configs", Hint: "Kafka has them from 4.0 on"}

// unknownResourceType reports whether a message is what Kafka 3 says when it is to alter or describe a kind that it does not have.
func unknownResourceType(message *string) bool {
	return message != nil && foreigntext.IsUnknownResourceType(*message)
}

// responseError converts the error code and message of a config response.
func (r ConfigResource) responseError(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err == nil {
		return nil
	}
	if r.resourceType == kmsg.ConfigResourceTypeGroupConfig && unknownResourceType(message) {
		return errNoGroupConfigs
	}
	f := &Error{Kind: Rejected, Code: err.(*kerr.Error).Message, Message: fmt.Sprintf("%v: %v", r, err)}
	if message != nil && *message != "" {
		f.Message = fmt.Sprintf("%v: %s", r, *message)
		f.Hint = r.suggest(*message)
	}
	if code == kerr.UnknownTopicOrPartition.Code {
		f.Kind, f.Message, f.Hint = NotFound, fmt.Sprintf("%v does not exist", r), "see `millrace topic list`"
	}
	return f
}

// removedTopicConfigs has what to do about each topic config that only Kafka 3 and older have.
var removedTopicConfigs = map[string]string{
	"message.downconversion.enable":       "leave it out",
	"message.format.version":              "leave it out",
	"message.timestamp.difference.max.ms": "use message.timestamp.before.max.ms and message.timestamp.after.max.ms",
}

// suggest returns a hint for a message about an unknown config name, and "" for other messages.
func (r ConfigResource) suggest(message string) string {
	name, ok := foreigntext.UnknownConfig(message)
	if !ok {
		return ""
	}
	known := config.Names(r.Keys)
	if remedy := removedTopicConfigs[name]; remedy != "" && r.resourceType == kmsg.ConfigResourceTypeTopic {
		return "Kafka 4 removed this config, and Millrace does not have it; " + remedy
	}
	if slices.Contains(known, name) {
		return "the name is valid, but the brokers' release does not have this config"
	}
	if meant := config.Nearest(name, known); meant != "" {
		return "did you mean " + meant + "?"
	}
	return "see `millrace config names " + r.ConfigKind.Name + "`"
}

// TopicConfigHint suggests a config name for a broker's message about an unknown topic config.
func TopicConfigHint(message string) string {
	return ConfigResource{ConfigKind: ConfigKinds[0]}.suggest(message)
}

// ConfigChange is one incremental config change.
type ConfigChange struct {
	Name      string  `json:"name"`
	Operation string  `json:"operation"`
	Value     *string `json:"value,omitempty"`
	Op        kmsg.IncrementalAlterConfigOp
	// AllowUnknown admits a broker config that package changecheck refuses as unknown.
	AllowUnknown bool `json:"-"`
}

// AlterConfigs applies changes to a resource atomically. With dry it only validates them.
func (k Client) AlterConfigs(ctx context.Context, r ConfigResource, changes []ConfigChange, dry bool) error {
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.ValidateOnly = dry
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = r.resourceType, r.Name
	for _, c := range changes {
		change := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		change.Name, change.Op, change.Value = c.Name, c.Op, c.Value
		resource.Configs = append(resource.Configs, change)
	}
	q.Resources = append(q.Resources, resource)
	a, err := q.RequestWith(ctx, k.Kafka)
	if err != nil {
		return fmt.Errorf("altering the configs of %v: %w", r, err)
	}
	for i := range a.Resources {
		err := r.responseError(a.Resources[i].ErrorCode, a.Resources[i].ErrorMessage)
		if refusal, ok := errors.AsType[*Error](err); ok && refusal.Hint == "" {
			refusal.Hint = groupBoundHint(a.Resources[i].ErrorMessage, changes)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
