package apply

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/config"
)

const inheritedNote = "now inherited: "

// transition is the effective value of a config on one broker, before and after a run.
type transition struct{ before, after string }

// brokerChanges returns the planned changes of broker configs.
func (p *Plan) brokerChanges() map[ID]*Change {
	planned := map[ID]*Change{}
	for _, ch := range p.Changes {
		if ch.Kind == kindBroker {
			planned[ch.ID] = ch
		}
	}
	return planned
}

// brokerConfigOf returns the broker config that a topic's config falls back to, or "".
func brokerConfigOf(id ID) string {
	key := config.TopicKey(id.Key)
	if id.Kind != kindTopic || key == nil || len(key.Brokers) == 0 {
		return ""
	}
	return key.BrokerNames()[0]
}

// transitions returns the effect of a config's change on each broker that is up, or is down and has affected replicas.
func (s *state) transitions(ch *Change, planned map[ID]*Change) (all []transition) {
	add := func(t transition) {
		if ch.found != nil {
			t.before = ch.found.value
		}
		if ch.item != nil {
			t.after = ch.item.value
		}
		all = append(all, t)
	}
	onBroker := func(broker, key string) {
		add(transition{s.effective(broker, key, nil), s.effective(broker, key, planned)})
	}
	var down bool
	switch key := brokerConfigOf(ch.ID); {
	case key != "":
		for _, broker := range s.brokers {
			onBroker(broker, key)
		}
		down = s.items[ch.resource()].replicaDown
	case ch.Kind != kindBroker:
		value := s.below(ch.ID, overrideSource(ch.ID))
		add(transition{value, value})
	case ch.Name != allBrokers:
		onBroker(ch.Name, ch.Key)
	default:
		for _, broker := range s.brokers {
			value := s.below(ID{kindBroker, broker, ch.Key}, overrideSource(ch.ID))
			add(transition{value, value})
		}
		down = s.replicaDown
	}
	if down {
		add(transition{config.UnknownValue, config.UnknownValue})
	}
	return all
}

// effective returns the value of a config on a broker, once the planned changes are made.
func (s *state) effective(broker, key string, planned map[ID]*Change) string {
	own := ID{kindBroker, broker, key}
	if !slices.Contains(s.brokers, broker) || s.unknown[own.resource()] != nil {
		return config.UnknownValue
	}
	ch := planned[own]
	if ch == nil && s.items[own] != nil {
		return s.items[own].value
	}
	if ch == nil || ch.item == nil {
		ch = planned[ID{kindBroker, allBrokers, key}]
	}
	switch {
	case ch == nil:
		return s.below(own, kmsg.ConfigSourceDynamicBrokerConfig)
	case ch.item == nil:
		return s.below(own, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
	case ch.item.secret: // the result may be printed
		return config.UnknownValue
	}
	return ch.item.value
}

// retentionUnits are the broker configs for retention.ms, in their order of precedence.
var retentionUnits = []struct {
	name string
	ms   int64
}{{"log.retention.ms", 1}, {"log.retention.minutes", 60_000}, {"log.retention.hours", 3_600_000}}

// below returns the value that a config takes from the sources below the given one.
func (s *state) below(id ID, source kmsg.ConfigSource) string {
	described := s.configs[id]
	if described == nil {
		if key := definition(id); key != nil && !key.Null && s.whyUnknown(id) == nil { // Millrace omits its own configs while they are unset
			return key.Default
		}
		return config.UnknownValue
	}
	skipped := func(from kmsg.ConfigSource) bool {
		return from == source || (id.Kind == kindBroker && from == kmsg.ConfigSourceDynamicBrokerConfig)
	}
	if described.Value != nil && !skipped(described.Source) {
		return *described.Value
	}
	for _, synonym := range described.ConfigSynonyms {
		if synonym.Value != nil && !skipped(synonym.Source) {
			return inMilliseconds(synonym.Name, *synonym.Value)
		}
	}
	if id.Key == retentionUnits[0].name {
		for _, unit := range retentionUnits[1:] {
			if coarser := s.configs[ID{id.Kind, id.Name, unit.name}]; coarser != nil && coarser.Value != nil {
				return inMilliseconds(unit.name, *coarser.Value)
			}
		}
	}
	if key := definition(id); key != nil && id.Kind == kindTopic && len(key.Brokers) == 0 {
		return key.Default
	}
	return config.UnknownValue
}

func inMilliseconds(name, value string) string {
	n, err := strconv.ParseInt(value, 10, 32)
	for _, unit := range retentionUnits {
		if unit.name == name && err == nil && n > 0 {
			return strconv.FormatInt(n*unit.ms, 10)
		}
	}
	return value
}
