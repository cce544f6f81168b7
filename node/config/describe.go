package config

import "slices"

// Entry is the DescribeConfigs result for one config.
type Entry struct {
	Key *Key
	// Value is nil if the config has no value or is sensitive; see Key.Sensitive.
	Value  *string
	Source Source
	// Settings lists every source that has a value, the effective one first.
	Settings []Setting
}

// DescribeTopic returns a topic's configs, sorted by name. names selects a subset, or all if nil. Unknown
// names are omitted.
func (l Layers) DescribeTopic(overrides Values, names []string) []Entry {
	var list []Entry
	for i := range topicKeys {
		k := &topicKeys[i]
		own, isSet := overrides.Get(k.Name)
		if !chosen(names, k.Name) || (k.Name == "internal.segment.bytes" && !isSet) {
			continue
		}
		e := Entry{Key: k, Source: DefaultSource}
		if s, ok := l.topic(k, overrides); ok {
			e.Value, e.Source = &s.Value, s.Source
		}
		if e.Source == DefaultSource && k.unlisted { // clients see Kafka's list unless they are used
			continue
		}
		if isSet {
			e.Settings = append(e.Settings, Setting{k.Name, own, TopicSource})
		}
		if len(k.Brokers) > 0 {
			e.Settings = append(e.Settings, l.settings(BrokerKey(k.Brokers[0].name))...)
		}
		list = append(list, e)
	}
	return list
}

// DescribeBroker returns the broker's configs, sorted by name. names selects a subset, or all if nil. With
// onlyCluster it returns only the cluster-wide dynamic configs. Unused Kafka configs and unknown names are
// included if they were set dynamically.
func (l Layers) DescribeBroker(names []string, onlyCluster bool) []Entry {
	if onlyCluster {
		l.Broker, l.Static = nil, nil
	}
	var list []Entry
	for i := range brokerKeys {
		k := &brokerKeys[i]
		if !chosen(names, k.Name) || (k.unlisted && !l.Set(k.Name)) {
			continue
		}
		e := Entry{Key: k, Source: DefaultSource, Settings: l.settings(k)}
		if onlyCluster {
			e.Settings = slices.DeleteFunc(e.Settings, func(s Setting) bool { return s.Source != ClusterSource })
			if len(e.Settings) == 0 || e.Settings[0].Name != k.Name {
				continue
			}
		}
		if len(e.Settings) == 0 && slices.Contains(MoveRates, k.Name) { // Kafka hides them until they are set
			continue
		}
		if len(e.Settings) > 0 {
			e.Value, e.Source = &e.Settings[0].Value, e.Settings[0].Source
		}
		list = append(list, e)
	}
	for _, name := range l.others() {
		if chosen(names, name) {
			list = append(list, l.describeOther(name))
		}
	}
	return list
}

// others are the names that are set dynamically and mean nothing here, sorted.
func (l Layers) others() []string {
	var names []string
	for _, values := range []Values{l.Broker, l.Cluster} {
		lister, ok := values.(Lister)
		if !ok {
			continue
		}
		for _, name := range lister.Names() {
			if BrokerKey(name) == nil {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (l Layers) describeOther(name string) Entry {
	k := ForeignKey(name)
	if k == nil {
		k = StoreKey(name)
	}
	if k == nil {
		k = &Key{Name: name, Null: true, Fixed: true, Doc: "Unknown config."}
	}
	e := Entry{Key: k, Settings: l.settings(k)}
	e.Value, e.Source = &e.Settings[0].Value, e.Settings[0].Source
	return e
}

func chosen(names []string, name string) bool {
	if names == nil {
		return true
	}
	return slices.Contains(names, name)
}
