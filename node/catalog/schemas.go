package catalog

import (
	"strconv"

	"millrace/internal/base/level"
)

// SchemasTopic is the topic that stores the Schema Registry.
const SchemasTopic = "_schemas"

// SchemasTopicConfigs returns the configs with which SchemasTopic is created.
func SchemasTopicConfigs() Configs {
	return Configs{
		{Name: "cleanup.policy", Value: "compact"},
		{Name: "max.message.bytes", Value: "8388608"}, // the largest schema, escaped as a JSON string
	}
}

// resourceSchemas holds a SchemaLoss, under the ID of its topic. Kafka has no such resource type, so clients cannot name it.
const resourceSchemas ResourceType = 64

// SchemaLoss records that SchemasTopic may have lost acknowledged records. The schema ids in them may be in use, so the
// registry must not assign ids until it is repaired. The topic itself cannot hold this state, since it may lose records again.
type SchemaLoss struct {
	// Accepted is the number of the last reassignment that may have lost records, or 0. Repaired is the last one that was
	// repaired.
	Accepted, Repaired uint64
	// HighestID is the id to which the last repair raised the registry's highest ids.
	HighestID int32
}

// Unrepaired reports whether the last loss still needs a repair.
func (l SchemaLoss) Unrepaired() bool { return l.Accepted != l.Repaired }

// SchemaLoss returns the losses of the SchemasTopic that has this ID.
func (i *Image) SchemaLoss(topic ID) SchemaLoss {
	configs := i.Configs(resourceSchemas, topic.String())
	number := func(name string) uint64 {
		text, _ := configs.Get(name)
		n, _ := strconv.ParseUint(text, 10, 64)
		return n
	}
	return SchemaLoss{Accepted: number("accepted"), Repaired: number("repaired"), HighestID: int32(number("highest.id"))}
}

// RepairSchemas returns the command that records the repair of the loss with the number accepted.
func RepairSchemas(topic ID, accepted uint64, highestID int32) SetConfigs {
	return SetConfigs{Type: resourceSchemas, Name: topic.String(), Changes: []ConfigChange{
		{Name: "repaired", Value: strconv.FormatUint(accepted, 10)},
		{Name: "highest.id", Value: strconv.Itoa(int(highestID))},
	}}
}

// noteLoss records a reassignment that is being decided, if it takes its partition from a log that may be incomplete. A fence
// that became clean with another source counts, since the partition may have been copied from the earlier one.
func (i *Image) noteLoss(m *Move) {
	if m.Reclaims { // the previous owner may have taken writes since the recovery
		i.recordLoss(m.ID, m.Number)
	}
	f := i.Fence(m.From)
	if f == nil || (f.Clean && len(f.Tried) == 0) || i.Level() < level.Six {
		return
	}
	i.recordLoss(m.ID, m.Number)
	i.holdRemote("partitions were recovered with a possible loss of records")
	if t, ok := i.StoredTopic(m.ID.Topic); ok {
		i.acceptSchemaLoss(t, m.Number)
	}
}

// acceptSchemaLoss records that a topic may have lost records, if it is SchemasTopic.
func (i *Image) acceptSchemaLoss(t *Topic, number uint64) {
	if t.Name == SchemasTopic {
		i.setConfigs(SetConfigs{Type: resourceSchemas, Name: t.ID.String(), Changes: []ConfigChange{
			{Name: "accepted", Value: strconv.FormatUint(number, 10)},
		}})
	}
}
