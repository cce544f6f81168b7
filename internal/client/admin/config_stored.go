package admin

// This file reads configs from a broker's own metadata. As with CheckEmptiable, the functions are no methods of Client.

import (
	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/config"
)

// ProtectionConfig is the topic config by which brokers refuse a topic's deletion.
const ProtectionConfig = catalog.ProtectionConfig

// ProtectedByDefault reports whether a topic that does not set ProtectionConfig is protected from deletion.
func ProtectedByDefault(topic string) bool { return adminapi.OwnTopicHolds(topic) != "" }

// Protected reports whether brokers refuse to delete a topic.
func Protected(image *catalog.Image, topic string) bool {
	stored, exists := image.Topic(topic)
	if !exists {
		return false
	}
	if value, isSet := stored.Configs.Get(ProtectionConfig); isSet {
		return value == "true"
	}
	return ProtectedByDefault(topic)
}

// BrokerOverrides returns the configs that were set for one broker at runtime, which are known while it is down.
func BrokerOverrides(image *catalog.Image, broker string) config.Values {
	return image.Configs(catalog.ResourceBroker, broker)
}

// GroupOverrides returns the configs that are set on a group.
func GroupOverrides(image *catalog.Image, group string) catalog.Configs {
	return image.Configs(catalog.ResourceGroup, group)
}
