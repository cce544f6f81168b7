package iceberg

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// LastAdded stands for the schema or spec that the same commit added. As in Apache's catalogs, it is an error if the
// table already had an equal one.
const LastAdded = -1

// Update is one step of a commit.
type Update interface {
	apply(*builder) error
	request() object
}

type (
	// AddSchema adds a schema under the id that Metadata.SchemaIDFor returns. Older catalogs need LastColumnID, the
	// highest field id ever assigned, if that field is no longer in the schema.
	AddSchema struct {
		Schema       Schema
		LastColumnID int
	}
	// SetCurrentSchema takes an id or LastAdded.
	SetCurrentSchema struct{ ID int }
	// AddSpec adds a partition spec, such as that of Metadata.TimeSpec.
	AddSpec struct{ Spec PartitionSpec }
	// SetDefaultSpec takes an id or LastAdded.
	SetDefaultSpec struct{ ID int }
	// AddSnapshot adds a snapshot, whose sequence number must exceed the table's last.
	AddSnapshot struct{ Snapshot Snapshot }
	// SetRef creates or replaces a ref, including its retention settings. The default type is Branch.
	SetRef struct {
		Name string
		Ref  Ref
	}
	// RemoveRef removes a branch or a tag.
	RemoveRef struct{ Name string }
	// RemoveSnapshots expires snapshots, and removes the refs that point to them.
	RemoveSnapshots struct{ IDs []int64 }
	// SetProperties adds or replaces table properties.
	SetProperties map[string]string
	// RemoveProperties removes table properties.
	RemoveProperties []string
)

// SetHead returns the update that moves Main to a snapshot and keeps the branch's retention settings.
func (m *Metadata) SetHead(snapshotID int64) SetRef {
	ref := m.Refs[Main]
	ref.SnapshotID = snapshotID
	return SetRef{Main, ref}
}

// builder is the metadata during Apply.
type builder struct {
	*Metadata
	addedSchema, addedSpec int
}

func (u AddSchema) apply(b *builder) error {
	u.Schema.ID = b.SchemaIDFor(u.Schema)
	if _, exists := b.Schema(u.Schema.ID); !exists {
		b.Schemas, b.addedSchema = append(b.Schemas, u.Schema), u.Schema.ID
	}
	b.LastColumnID = max(b.LastColumnID, u.LastColumnID, u.Schema.MaxFieldID())
	return checkUnique(u.Schema.Fields, map[int]bool{})
}

func (u AddSchema) request() object {
	return object{"action": "add-schema", "schema": u.Schema, "last-column-id": max(u.LastColumnID, u.Schema.MaxFieldID())}
}

func (u SetCurrentSchema) apply(b *builder) error {
	b.CurrentSchemaID = u.ID
	if u.ID == LastAdded {
		b.CurrentSchemaID = b.addedSchema
	}
	return nil
}

func (u SetCurrentSchema) request() object {
	return object{"action": "set-current-schema", "schema-id": u.ID}
}

func (u AddSpec) apply(b *builder) error {
	u.Spec.ID = b.specIDFor(u.Spec)
	if _, exists := b.Spec(u.Spec.ID); !exists {
		b.Specs, b.addedSpec = append(b.Specs, u.Spec), u.Spec.ID
	}
	for _, f := range u.Spec.Fields {
		b.LastPartitionID = max(b.LastPartitionID, f.FieldID)
	}
	return nil
}

func (u AddSpec) request() object { return object{"action": "add-spec", "spec": u.Spec} }

func (u SetDefaultSpec) apply(b *builder) error {
	b.DefaultSpecID = u.ID
	if u.ID == LastAdded {
		b.DefaultSpecID = b.addedSpec
	}
	return nil
}

func (u SetDefaultSpec) request() object {
	return object{"action": "set-default-spec", "spec-id": u.ID}
}

func (u AddSnapshot) apply(b *builder) error {
	s := u.Snapshot
	if s.ID == 0 || s.Summary["operation"] == "" {
		return fmt.Errorf("snapshot %d needs an id and an operation", s.ID)
	}
	if _, exists := b.Snapshot(s.ID); exists {
		return fmt.Errorf("%w: snapshot %d exists", ErrConflict, s.ID)
	}
	if s.SequenceNumber <= b.LastSequenceNumber {
		return fmt.Errorf("%w: sequence number %d is not after %d", ErrConflict, s.SequenceNumber, b.LastSequenceNumber)
	}
	b.Snapshots, b.LastSequenceNumber = append(b.Snapshots, s), s.SequenceNumber
	return nil
}

func (u AddSnapshot) request() object {
	return object{"action": "add-snapshot", "snapshot": u.Snapshot}
}

func (u SetRef) apply(b *builder) error {
	if _, ok := b.Snapshot(u.Ref.SnapshotID); !ok {
		return fmt.Errorf("cannot set %s to the unknown snapshot %d", u.Name, u.Ref.SnapshotID)
	}
	if u.Name == Main && b.Refs[Main].SnapshotID != u.Ref.SnapshotID {
		b.SnapshotLog = append(b.SnapshotLog, SnapshotLogEntry{u.Ref.SnapshotID, b.LastUpdatedMs})
	}
	u.Ref.Type = cmp.Or(u.Ref.Type, Branch)
	b.Refs[u.Name] = u.Ref
	return nil
}

func (u SetRef) request() object {
	o := object{"action": "set-snapshot-ref", "ref-name": u.Name, "snapshot-id": u.Ref.SnapshotID, "type": cmp.Or(u.Ref.Type, Branch)}
	optional := func(key string, n int64) {
		if n != 0 {
			o[key] = n
		}
	}
	optional("min-snapshots-to-keep", int64(u.Ref.MinSnapshotsToKeep))
	optional("max-snapshot-age-ms", u.Ref.MaxSnapshotAgeMs)
	optional("max-ref-age-ms", u.Ref.MaxRefAgeMs)
	return o
}

func (u RemoveRef) apply(b *builder) error {
	delete(b.Refs, u.Name)
	return nil
}

func (u RemoveRef) request() object {
	return object{"action": "remove-snapshot-ref", "ref-name": u.Name}
}

func (u RemoveSnapshots) apply(b *builder) error {
	removed := map[int64]bool{}
	for _, id := range u.IDs {
		removed[id] = true
	}
	b.Snapshots = slices.DeleteFunc(b.Snapshots, func(s Snapshot) bool { return removed[s.ID] })
	for name, ref := range b.Refs {
		if removed[ref.SnapshotID] {
			delete(b.Refs, name)
		}
	}
	// With a gap in the log, a query by time would read an older snapshot than the one current then.
	for i, entry := range slices.Backward(b.SnapshotLog) {
		if removed[entry.SnapshotID] {
			b.SnapshotLog = b.SnapshotLog[i+1:]
			break
		}
	}
	return nil
}

func (u RemoveSnapshots) request() object {
	return object{"action": "remove-snapshots", "snapshot-ids": u.IDs}
}

func (u SetProperties) apply(b *builder) error {
	maps.Copy(b.Properties, u)
	return nil
}

func (u SetProperties) request() object {
	if u == nil {
		u = SetProperties{}
	}
	return object{"action": "set-properties", "updates": u}
}

func (u RemoveProperties) apply(b *builder) error {
	for _, key := range u {
		delete(b.Properties, key)
	}
	return nil
}

func (u RemoveProperties) request() object {
	return object{"action": "remove-properties", "removals": append([]string{}, u...)}
}
