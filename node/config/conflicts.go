package config

import (
	"fmt"
	"slices"
	"strings"
)

// Unsupported returns why a Kafka setting cannot be ignored, because the operator relies on behavior that
// Millrace lacks. It returns "" if the setting can be ignored.
func Unsupported(name, value string) string {
	value = strings.TrimSpace(value)
	if value == "" {
		return ""
	}
	switch name {
	case "alter.config.policy.class.name", "create.topic.policy.class.name":
		return fmt.Sprintf("%s=%s: Java classes are not supported, so its rules would not be enforced; "+
			"remove it, and limit topics with `millrace namespace`", name, value)
	case "client.quota.callback.class", "principal.builder.class":
		if !slices.Contains(builtIn, value) {
			return fmt.Sprintf("%s=%s: Java classes are not supported, so its rules would not be enforced; remove it", name, value)
		}
	case "cordoned.log.dirs":
		return fmt.Sprintf("%s=%s is not supported: the directory would still get new partitions; remove it and use `millrace broker drain`", name, value)
	}
	return ""
}

// Conflicts describes the broker configs that are within their own limits but cannot work, usually because of
// another config.
func (l Layers) Conflicts() []string {
	found := l.appendIfGreater(nil, "group.min.session.timeout.ms", "group.max.session.timeout.ms", "no member could join a group")
	found = slices.Concat(found, l.groupConflicts(), l.remoteConflicts(), l.tableConflicts(), l.routeConflicts())
	if err := l.CheckTopic(Map(nil)); err != nil {
		found = l.appendIfGreater(found, "log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", "records would be due for compaction before it is allowed")
	}
	if l.String("group.consumer.assignors") == "" {
		found = append(found, "group.consumer.assignors is empty: consumer groups need an assignor")
	}
	if n := l.Int("offset.metadata.max.bytes"); n < 0 {
		found = append(found, fmt.Sprintf("offset.metadata.max.bytes=%d: no offset could be committed", n))
	}
	if l.Int("connections.max.idle.ms") == 0 {
		found = append(found, "connections.max.idle.ms=0: every connection would be closed at once; -1 keeps idle connections open")
	}
	return found
}

// appendIfGreater adds a conflict and its consequence to found if the config low is greater than the config high.
func (l Layers) appendIfGreater(found []string, low, high, consequence string) []string {
	if l.Int(low) <= l.Int(high) {
		return found
	}
	return append(found, fmt.Sprintf("%s=%d is greater than %s=%d: %s", low, l.Int(low), high, l.Int(high), consequence))
}

// ControllerAddresses returns the "host:port" of the controller listeners in a property, which is listeners
// or advertised.listeners.
func ControllerAddresses(property string, properties map[string]string) []string {
	all, _ := addresses(property, properties)
	var list []string
	for _, l := range all {
		if betweenBrokers(l.Name, properties) {
			list = append(list, l.Listen)
		}
	}
	return list
}

// InterBrokerProtocol returns the security protocol that Kafka would replicate over with these properties,
// and the setting that selects it.
func InterBrokerProtocol(properties map[string]string) (p Protocol, setting string) {
	setting, mapping := "inter.broker.listener.name", properties["listener.security.protocol.map"]
	if strings.TrimSpace(properties[setting]) == "" {
		setting, mapping = "security.inter.broker.protocol", ""
	}
	p, _ = protocolOf(strings.ToUpper(strings.TrimSpace(properties[setting])), mapping) // Plaintext when it is not set
	return p, setting
}

// SplitList returns the elements of a config of kind List.
func SplitList(value string) []string { return split(value) }
