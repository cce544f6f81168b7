package config

import (
	"fmt"
	"strings"
)

// Topic configs of upsert tables.
const (
	TableMode     = "table.mode"
	TableEnvelope = "table.envelope"
	tableKey      = "table.key"
)

// PayloadKeys reports whether an upsert table ignores whatever schema id a key begins with.
func (t Table) PayloadKeys() bool { return t.Key == "payload" }

// ChoosesEnvelope reports whether table.envelope has another value than its default.
func (t Table) ChoosesEnvelope() bool { return t.Envelope != "auto" }

// notWithUpserts are the topic configs that an upsert table cannot honour.
var notWithUpserts = []string{tablePartitioning, TablePartitionColumns, tableRowRetention}

// TableUpserts reports whether a topic has table.mode=upsert, even if its table is disabled.
func TableUpserts(overrides Values) bool {
	value, _ := overrides.Get(TableMode)
	return value == "upsert"
}

func (l Layers) checkTableMode(overrides Values) error {
	table := TableOf(overrides)
	if !table.Upsert {
		if table.PayloadKeys() {
			return fmt.Errorf("%s=payload needs %s=upsert", tableKey, TableMode)
		}
		if table.ChoosesEnvelope() {
			return fmt.Errorf("%s=%s needs %s=upsert", TableEnvelope, table.Envelope, TableMode)
		}
		return nil
	}
	if table.Raw && table.Envelope == "debezium" {
		return fmt.Errorf("%s=debezium cannot be set with %s=raw, which decodes no value", TableEnvelope, tableColumns)
	}
	if table.HoldBytes == 0 {
		return fmt.Errorf("%s cannot be 0 with %s=upsert: compaction could remove a tombstone that the table lacks", tableHoldBytes, TableMode)
	}
	policy, _ := l.topic(TopicKey("cleanup.policy"), overrides)
	if table.PayloadKeys() && strings.Contains(policy.Value, "compact") {
		return fmt.Errorf("%s=payload needs cleanup.policy=delete: compaction keeps a deleted key's records that have "+
			"an earlier schema id, and a rebuild would bring their rows back", tableKey)
	}
	for _, name := range notWithUpserts {
		if _, set := overrides.Get(name); set {
			return fmt.Errorf("%s cannot be set with %s=upsert: such a table keeps the latest row of every key, "+
				"and is partitioned by kafka_partition", name, TableMode)
		}
	}
	return nil
}
