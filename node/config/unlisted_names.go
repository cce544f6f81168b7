package config

import (
	"slices"
	"strings"
)

// KafkaName reports whether a name is a broker config in Millrace or Kafka. That includes names missing from
// the Kafka 4.4.0 documentation: internal configs, those of earlier releases, and the settings of providers
// and plugins.
func KafkaName(name string) bool { return DocumentedName(name) || hasAnyPrefix(name, unlistedPrefixes) }

// DocumentedName is KafkaName without the families of which any member passes, except those that belong to plugins.
func DocumentedName(name string) bool {
	return listed(name) || Security(name) || hasAnyPrefix(name, pluginPrefixes)
}

// listed reports whether one of the tables of broker configs has exactly this name.
func listed(name string) bool {
	return BrokerKey(name) != nil || ForeignKey(name) != nil || slices.Contains(unlistedNames, name)
}

func hasAnyPrefix(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

var pluginPrefixes = []string{"config.providers.", "metrics.context.", "metrics.jmx.", "rlmm.config.", "rsm.config."}

var unlistedPrefixes = []string{
	"group.share.", "group.streams.", "internal.", "kafka.", "password.encoder.", "remote.log.", "share.", "unstable.",
	"zookeeper.",
}

var unlistedNames = []string{
	"advertised.host.name", "advertised.port", "auto.include.jmx.reporter", "broker.id.generation.enable", "control.plane.listener.name",
	"controlled.shutdown.max.retries", "controlled.shutdown.retry.backoff.ms", "controller.performance.always.log.threshold.ms",
	"controller.performance.sample.period.ms", "delegation.token.master.key", "eligible.leader.replicas.enable",
	"group.consumer.assignor.offload.enable", "group.coordinator.new.enable", "host.name", "inter.broker.protocol.version",
	"leader.imbalance.per.broker.percentage", "log.initial.task.delay.ms", "log.message.downconversion.enable", "log.message.format.version",
	"log.message.timestamp.difference.max.ms", "metadata.log.segment.min.bytes", "offsets.commit.required.acks", "port",
	"quota.consumer.default", "quota.producer.default", "reserved.broker.max.id",
	"server.max.startup.time.ms", "unclean.leader.election.interval.ms",
}
