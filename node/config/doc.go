// Package config defines topic and broker configs under Kafka's names: their types, defaults, limits and
// descriptions, their sources, and their effective values.
//
// # Precedence
//
// A topic config takes the first value that is set, in this order: for the topic, for this broker,
// cluster-wide, in the properties file, the default. Broker configs have their own names: a topic's
// segment.bytes falls back to log.segment.bytes, and retention.ms to log.retention.ms, log.retention.minutes
// and log.retention.hours, where the finer unit takes precedence.
//
// Everything here is a pure function of [Layers] and the topic's own settings. [Layers.Topic] returns the
// typed values that govern a partition, and [Layers.Group] those of a group. [Layers.DescribeTopic] and
// [Layers.DescribeBroker] serve DescribeConfigs.
//
// # Configs without effect
//
// A config that is accepted but has no effect says so in its description. Kafka broker configs that do not
// apply to Millrace are known by name only ([ForeignKey]): they are ignored at startup, and stored and
// described if set at runtime. Unknown topic configs are rejected.
//
// # Adding a config
//
// A [Key] declares all properties of a config: its type and limits, whether it can change at runtime, from which
// feature level, which changes can remove records, whether it is described when unset, and whether mirrors copy it.
//
// docs/configuration.md is generated from the tables in this package.
package config

//go:generate go run millrace/cmd/dev/configpage -o ../../docs/configuration.md
