package config

import "cmp"

// ExtensionPrefixes begin the names of the dynamic configs that Apache Kafka lacks.
var ExtensionPrefixes = []string{
	"millrace.", "table.", "backup.", "balance.", "confluent.", "redpanda.",
	"broker.drain", Route, DefaultRoute, RemoteGrace, "remote.upload.",
}

// DynamicExtension reports whether a name is a dynamic topic, group or broker config that Apache Kafka lacks.
func DynamicExtension(name string) bool {
	k := cmp.Or(TopicKey(name), GroupKey(name), BrokerKey(name))
	return k != nil && !k.Fixed && hasAnyPrefix(name, ExtensionPrefixes)
}
