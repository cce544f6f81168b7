package config

import (
	"fmt"
	"slices"
	"strings"
)

// SchemaValidation configures the validation of keys or of values on produce. The zero value validates nothing.
type SchemaValidation struct {
	Check    SchemaCheck
	Strategy SubjectStrategy
}

// SchemaCheck is the depth of schema validation.
type SchemaCheck uint8

// The depths, in the order of their names in millrace.value.schema.check.
const (
	CheckNone SchemaCheck = iota
	// CheckID requires a schema id that is registered under the subject.
	CheckID
	// CheckFull also requires that the payload decodes completely.
	CheckFull
)

// SubjectStrategy derives a subject from a topic and a record.
type SubjectStrategy uint8

// Confluent's subject name strategies.
const (
	// TopicName is TOPIC-key or TOPIC-value.
	TopicName SubjectStrategy = iota
	// RecordName is the full name of the record's type.
	RecordName
	// TopicRecordName is TOPIC-NAME.
	TopicRecordName
)

const (
	valueSchemaCheck  = "millrace.value.schema.check"
	strategyPackage   = "io.confluent.kafka.serializers.subject."
	topicNameStrategy = "TopicNameStrategy"
)

var strategyNames = []string{TopicName: topicNameStrategy, RecordName: "RecordNameStrategy", TopicRecordName: "TopicRecordNameStrategy"}

// strategyIndex returns the SubjectStrategy of a config value, or -1.
func strategyIndex(value string) int {
	return slices.Index(strategyNames, strings.TrimPrefix(value, strategyPackage))
}

func subjectStrategy(_ *Key, value string) (string, string) {
	if strategyIndex(value) < 0 {
		return value, "String must be one of: " + strings.Join(strategyNames, ", ") + ", optionally prefixed with " + strategyPackage
	}
	return "", ""
}

// schemaConfigs names the configs for keys or for values: Confluent's, then Redpanda's. None falls back to a broker config.
type schemaConfigs struct {
	enable, strategy [2]string
	// check is "" for keys.
	check string
}

var (
	keySchemaConfigs = schemaConfigs{
		enable:   [2]string{"confluent.key.schema.validation", "redpanda.key.schema.id.validation"},
		strategy: [2]string{"confluent.key.subject.name.strategy", "redpanda.key.subject.name.strategy"},
	}
	valueSchemaConfigs = schemaConfigs{
		enable:   [2]string{"confluent.value.schema.validation", "redpanda.value.schema.id.validation"},
		strategy: [2]string{"confluent.value.subject.name.strategy", "redpanda.value.subject.name.strategy"},
		check:    valueSchemaCheck,
	}
)

// effective returns the strictest validation that any of the configs asks for.
func (c *schemaConfigs) effective(overrides Values) (v SchemaValidation) {
	for i := range c.enable {
		if on, _ := overrides.Get(c.enable[i]); on == "true" {
			v.Check = CheckID
		}
		if name, set := overrides.Get(c.strategy[i]); set {
			v.Strategy = SubjectStrategy(max(strategyIndex(name), 0))
		}
	}
	switch check, _ := overrides.Get(c.check); check {
	case "id":
		v.Check = CheckID
	case "full":
		v.Check = CheckFull
	}
	return v
}

// conflict rejects combinations in which one of the configs would be ignored.
func (c *schemaConfigs) conflict(overrides Values) error {
	check, _ := overrides.Get(c.check)
	for _, name := range c.enable {
		if on, _ := overrides.Get(name); on == "true" && check == "none" {
			return fmt.Errorf("%s=true conflicts with %s=none: remove one of them", name, c.check)
		}
	}
	first, hasFirst := overrides.Get(c.strategy[0])
	second, hasSecond := overrides.Get(c.strategy[1])
	if hasFirst && hasSecond && strategyIndex(first) != strategyIndex(second) {
		return fmt.Errorf("%s=%s conflicts with %s=%s: remove one of them", c.strategy[0], first, c.strategy[1], second)
	}
	return nil
}
