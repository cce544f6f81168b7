package config

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// GroupKey returns the named group config, or nil if Millrace does not use it.
func GroupKey(name string) *Key { return find(groupKeys, name) }

// GroupKeys returns all group configs, by name.
func GroupKeys() []Key { return groupKeys }

// groupKeys is sorted by name and never changes.
var groupKeys = []Key{
	{Name: "consumer.assignment.interval.ms", Kind: Int, Default: "1000", Brokers: from("group.consumer.assignment.interval.ms"),
		check: atLeast(0), Doc: "Minimum time between two computations of the group's target assignment."},
	{Name: "consumer.heartbeat.interval.ms", Kind: Int, Default: "5000", Brokers: from("group.consumer.heartbeat.interval.ms"),
		check: atLeast(1), Doc: "Heartbeat interval given to the members of the group."},
	{Name: "consumer.session.timeout.ms", Kind: Int, Default: "45000", Brokers: from("group.consumer.session.timeout.ms"),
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
		if !chosen(names, k.Name) {
			continue
		}
		e := Entry{Key: k}
		if own, ok := overrides.Get(k.Name); ok {
			e.Settings = append(e.Settings, Setting{k.Name, own, GroupSource})
		}
		e.Settings = append(e.Settings, l.settings(BrokerKey(k.Brokers[0].name))...)
		e.Value, e.Source = &e.Settings[0].Value, e.Settings[0].Source
		list = append(list, e)
	}
	return list
}

// CheckGroup validates the combination of a group's configs: each must be within the broker's limits, and the
// session timeout must exceed the heartbeat interval.
func (l Layers) CheckGroup(overrides Values) error {
	value := func(k *Key) int64 {
		if own, ok := overrides.Get(k.Name); ok {
			n, _ := strconv.ParseInt(own, 10, 64)
			return n
		}
		return l.Int(k.Brokers[0].name)
	}
	for i := range groupKeys {
		k := &groupKeys[i]
		if _, ok := overrides.Get(k.Name); !ok {
			continue
		}
		least := "group.consumer.min." + k.Name[len("consumer."):]
		most := "group.consumer.max." + k.Name[len("consumer."):]
		if n := value(k); n < l.Int(least) || n > l.Int(most) {
			//lint:ignore ST1005 clients are shown this sentence, in Kafka's words
			return fmt.Errorf("%s must be in the range %d to %d inclusive.", k.Name, l.Int(least), l.Int(most))
		}
	}
	session, heartbeat := GroupKey("consumer.session.timeout.ms"), GroupKey("consumer.heartbeat.interval.ms")
	if value(session) <= value(heartbeat) {
		return fmt.Errorf("%s must be greater than %s", session.Name, heartbeat.Name)
	}
	return nil
}
