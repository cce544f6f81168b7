package config

import (
	"cmp"
	"slices"
	"strings"
)

// GroupKey returns the named group config, or nil if Millrace does not use it.
func GroupKey(name string) *Key { return find(groupKeys, name) }

// GroupKeys returns all group configs, by name.
func GroupKeys() []Key { return groupKeys }

// groupKeys is sorted by name and never changes.
var groupKeys = sortKeys(consumerGroupKeys, shareGroupKeys, streamsGroupKeys)

// groupProtocols are the prefixes of the group configs that every protocol with server-side assignment has.
var groupProtocols = []string{"consumer", "share", "streams"}

const (
	rebalanceProtocols = "group.coordinator.rebalance.protocols"
	offloadDoc         = "Whether assignments are computed in the background." + noEffect
)

// RebalanceProtocol reports whether group.coordinator.rebalance.protocols enables classic, consumer or streams.
func (l Layers) RebalanceProtocol(name string) bool {
	return slices.Contains(split(l.String(rebalanceProtocols)), name)
}

var consumerGroupKeys = []Key{
	{Name: "consumer.assignment.interval.ms", Kind: Int, Removes: Never, Default: "1000", Brokers: from("group.consumer.assignment.interval.ms"),
		check: atLeast(0), Doc: "Minimum time between two computations of the group's target assignment."},
	{Name: "consumer.assignor.offload.enable", Kind: Boolean, Removes: Never, Default: "true", unlisted: true, Doc: offloadDoc},
	{Name: "consumer.heartbeat.interval.ms", Kind: Int, Removes: Never, Default: "5000", Brokers: from("group.consumer.heartbeat.interval.ms"),
		check: atLeast(1), Doc: "Heartbeat interval given to the members of the group."},
	{Name: "consumer.session.timeout.ms", Kind: Int, Removes: Never, Default: "45000", Brokers: from("group.consumer.session.timeout.ms"),
		check: atLeast(1), Doc: "Session timeout of the group's members: the time without a heartbeat after which a member is removed."},
}

// assignorClasses are the class names by which Kafka also knows its built-in assignors.
var assignorClasses = strings.NewReplacer(
	"org.apache.kafka.coordinator.group.assignor.UniformAssignor", "uniform",
	"org.apache.kafka.coordinator.group.assignor.RangeAssignor", "range")

func knownAssignors(k *Key, value string) (string, string) {
	return oneOf("uniform", "range")(k, assignorClasses.Replace(value))
}

// Assignors returns the short names in group.consumer.assignors. An empty list, which a first start rejects,
// means the default.
func (l Layers) Assignors() []string {
	const name = "group.consumer.assignors"
	return split(assignorClasses.Replace(cmp.Or(l.String(name), BrokerKey(name).Default)))
}

// DescribeGroup returns a group's configs, sorted by name. names selects a subset, or all if nil.
func (l Layers) DescribeGroup(overrides Values, names []string) []Entry {
	var list []Entry
	for i := range groupKeys {
		k := &groupKeys[i]
		own, isSet := overrides.Get(k.Name)
		if !chosen(names, k.Name) || (k.unlisted && !isSet) {
			continue
		}
		e := Entry{Key: k, Source: DefaultSource}
		if isSet {
			e.Settings = append(e.Settings, Setting{k.Name, own, GroupSource})
		}
		if len(k.Brokers) > 0 {
			e.Settings = append(e.Settings, l.settings(BrokerKey(k.Brokers[0].name))...)
		} else if k.Name == streamsAssignor {
			e.Settings = append(e.Settings, l.settings(BrokerKey("group.streams.assignors"))...)
		} else if !k.Null {
			e.Settings = append(e.Settings, Setting{k.Name, k.Default, DefaultSource})
		}
		if len(e.Settings) > 0 {
			e.Value, e.Source = &e.Settings[0].Value, e.Settings[0].Source
		} else if !k.Null {
			e.Value = &k.Default
		}
		list = append(list, e)
	}
	return list
}
