package changecheck

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/node/config"
)

// Configs is what was read of a cluster's configs: those of the changed resources, and of each broker.
type Configs interface {
	// Brokers returns the IDs of the brokers that are up.
	Brokers() []string
	// Described returns a config with its synonyms, or nil.
	Described(ConfigID) *kmsg.DescribeConfigsResponseResourceConfig
	// Known reports whether the configs of a resource were read.
	Known(resource ConfigID) bool
	// ReplicaDown reports whether a broker with a replica of a topic is down. "" stands for any topic.
	ReplicaDown(topic string) bool
	// HasRecords is false only if the cluster is known to have no topics besides internal ones.
	HasRecords() bool
}

// Transition is the effective value of a config on one broker, before and after the changes.
type Transition struct{ Before, After string }

// configView computes effective values.
type configView struct {
	Configs
	// planned has the changes of broker configs, and of topics' cleanup policies.
	planned map[ConfigID]*Config
}

// OverrideSource returns the source of the configs that are set on a resource itself.
func (id ConfigID) OverrideSource() kmsg.ConfigSource {
	switch {
	case id.Kind == KindTopic:
		return kmsg.ConfigSourceDynamicTopicConfig
	case id.Kind == KindGroup:
		return kmsg.ConfigSourceGroupConfig
	case id.Kind == KindMetrics:
		return kmsg.ConfigSourceClientMetricsConfig
	case id.Name == AllBrokers:
		return kmsg.ConfigSourceDynamicDefaultBrokerConfig
	}
	return kmsg.ConfigSourceDynamicBrokerConfig
}

// BrokerConfig returns the broker config that a topic's config falls back to, or "".
func (id ConfigID) BrokerConfig() string {
	key := config.TopicKey(id.Key)
	if id.Kind != KindTopic || key == nil || len(key.Brokers) == 0 {
		return ""
	}
	return key.BrokerNames()[0]
}

// override returns the value that is set on a resource itself.
func (v *configView) override(id ConfigID) (value string, ok bool) {
	described := v.Described(id)
	switch {
	case described == nil || described.Source != id.OverrideSource():
		return "", false
	case described.Value == nil || described.IsSensitive:
		return config.UnknownValue, true
	}
	return *described.Value, true
}

// appliedTo returns the value after a change that is no deletion.
func (ch *Config) appliedTo(before string) string {
	switch {
	case ch.Op == kmsg.IncrementalAlterConfigOpSet:
		return ch.Value
	case before == config.UnknownValue:
		return before
	case ch.Op == kmsg.IncrementalAlterConfigOpAppend:
		elements := config.SplitList(before)
		for _, e := range config.SplitList(ch.Value) {
			if !slices.Contains(elements, e) {
				elements = append(elements, e)
			}
		}
		return strings.Join(elements, ",")
	}
	isSubtracted := func(e string) bool { return slices.Contains(config.SplitList(ch.Value), e) }
	return strings.Join(slices.DeleteFunc(config.SplitList(before), isSubtracted), ",")
}

// transitions returns the effect of a change on each broker that is up, or is down and has affected replicas.
func (v *configView) transitions(ch *Config) (all []Transition) {
	id := ch.ID
	add := func(before, after string) {
		if own, ok := v.override(id); ok {
			before = own
		} else if !v.Known(id.resource()) {
			before = config.UnknownValue
		}
		if !ch.deletes() {
			after = ch.appliedTo(before)
		}
		all = append(all, Transition{before, after})
	}
	onBroker := func(broker, key string) { add(v.effective(broker, key, nil), v.effective(broker, key, v.planned)) }
	var down bool
	switch key := id.BrokerConfig(); {
	case key != "":
		for _, broker := range v.Brokers() {
			onBroker(broker, key)
		}
		down = v.ReplicaDown(id.Name)
	case id.Kind != KindBroker:
		value := v.below(id, id.OverrideSource())
		add(value, value)
	case id.Name != AllBrokers:
		onBroker(id.Name, id.Key)
	default:
		for _, broker := range v.Brokers() {
			value := v.below(ConfigID{KindBroker, broker, id.Key}, id.OverrideSource())
			add(value, value)
		}
		down = v.ReplicaDown("")
	}
	if down {
		add(config.UnknownValue, config.UnknownValue)
	}
	return all
}

// effective returns the value of a config on a broker, once the planned changes are made.
func (v *configView) effective(broker, key string, planned map[ConfigID]*Config) string {
	own := ConfigID{KindBroker, broker, key}
	if !slices.Contains(v.Brokers(), broker) || !v.Known(own.resource()) {
		return config.UnknownValue
	}
	ch := planned[own]
	if value, ok := v.override(own); ok && ch == nil {
		return value
	}
	if ch == nil || ch.deletes() {
		ch = planned[ConfigID{KindBroker, AllBrokers, key}]
	}
	switch {
	case ch == nil:
		return v.below(own, kmsg.ConfigSourceDynamicBrokerConfig)
	case ch.deletes():
		return v.below(own, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
	case ch.Secret: // the result may be printed
		return config.UnknownValue
	}
	return ch.appliedTo(v.effective(broker, key, nil))
}

// below returns the value that a config takes from the sources below the given one.
func (v *configView) below(id ConfigID, source kmsg.ConfigSource) string {
	described, key := v.Described(id), id.Definition()
	if described == nil {
		if key != nil && !key.Null && v.Known(id.resource()) { // Millrace omits its own configs while they are unset
			return key.Default
		}
		return config.UnknownValue
	}
	skipped := func(from kmsg.ConfigSource) bool {
		return from == source || (id.Kind == KindBroker && from == kmsg.ConfigSourceDynamicBrokerConfig)
	}
	if described.Value != nil && !skipped(described.Source) {
		return *described.Value
	}
	for _, synonym := range described.ConfigSynonyms {
		if synonym.Value != nil && !skipped(synonym.Source) {
			return admin.InMilliseconds(synonym.Name, *synonym.Value)
		}
	}
	for _, unit := range admin.CoarserUnits {
		coarser := v.Described(ConfigID{id.Kind, id.Name, unit.Name})
		if unit.Of == id.Key && coarser != nil && coarser.Value != nil {
			return admin.InMilliseconds(unit.Name, *coarser.Value)
		}
	}
	if key != nil && id.Kind != KindBroker && len(key.BrokerNames()) == 0 {
		return key.Default
	}
	return config.UnknownValue
}
