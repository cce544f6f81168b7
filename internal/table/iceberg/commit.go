package iceberg

import (
	"encoding/json"
	"fmt"
)

// Commit is an atomic change of a table. json.Marshal gives the body of the REST request.
type Commit struct {
	Requirements []Requirement
	Updates      []Update
}

// MarshalJSON writes the form of the REST catalog specification.
func (c Commit) MarshalJSON() ([]byte, error) {
	requirements, updates := []object{}, []object{}
	for _, r := range c.Requirements {
		requirements = append(requirements, r.request())
	}
	for _, u := range c.Updates {
		removal, ok := u.(RemoveSnapshots)
		if !ok {
			updates = append(updates, u.request())
		}
		// Older Java catalogs accept only one snapshot in each removal.
		for _, id := range removal.IDs {
			updates = append(updates, RemoveSnapshots{[]int64{id}}.request())
		}
	}
	return json.Marshal(object{"requirements": requirements, "updates": updates})
}

// Apply returns the metadata after a commit, and leaves m unchanged. A failed requirement gives ErrConflict.
// MetadataLog is left to the catalog, which names the files.
func (m *Metadata) Apply(c Commit, nowMs int64) (*Metadata, error) {
	for _, r := range c.Requirements {
		if err := r.check(m); err != nil {
			return nil, err
		}
	}
	b := builder{Metadata: m.clone(), addedSchema: LastAdded, addedSpec: LastAdded}
	// Java refuses a table whose logs go back in time, as they could after a failover.
	b.LastUpdatedMs = max(nowMs, m.LastUpdatedMs)
	for _, u := range c.Updates {
		if err := u.apply(&b); err != nil {
			return nil, err
		}
	}
	b.CurrentSnapshotID = b.Refs[Main].SnapshotID
	if err := b.check(); err != nil {
		return nil, err
	}
	return b.Metadata, nil
}

// Requirement is a condition of a commit: one of the Assert types.
type Requirement interface {
	check(*Metadata) error
	request() object
}

type (
	// AssertUUID fails if the table was dropped and created again.
	AssertUUID struct{ UUID string }
	// AssertRef requires a ref to be at a snapshot, or with SnapshotID 0 not to exist.
	AssertRef struct {
		Name       string
		SnapshotID int64
	}
	// AssertSchemaID requires the current schema.
	AssertSchemaID struct{ ID int }
	// AssertLastColumnID requires the highest field id ever assigned.
	AssertLastColumnID struct{ ID int }
	// AssertSpecID requires the default partition spec.
	AssertSpecID struct{ ID int }
	// AssertLastPartitionID requires the highest partition field id ever assigned.
	AssertLastPartitionID struct{ ID int }
)

func require[T comparable](what string, got, want T) error {
	if got != want {
		return fmt.Errorf("%w: %s is %v, not %v", ErrConflict, what, got, want)
	}
	return nil
}

func (r AssertUUID) check(m *Metadata) error { return require("the UUID", m.UUID, r.UUID) }

func (r AssertUUID) request() object { return object{"type": "assert-table-uuid", "uuid": r.UUID} }

func (r AssertRef) check(m *Metadata) error {
	return require("the snapshot of "+r.Name, m.Refs[r.Name].SnapshotID, r.SnapshotID)
}

func (r AssertRef) request() object {
	return object{"type": "assert-ref-snapshot-id", "ref": r.Name, "snapshot-id": nullIfZero(r.SnapshotID)}
}

func (r AssertSchemaID) check(m *Metadata) error {
	return require("the schema", m.CurrentSchemaID, r.ID)
}

func (r AssertSchemaID) request() object {
	return object{"type": "assert-current-schema-id", "current-schema-id": r.ID}
}

func (r AssertLastColumnID) check(m *Metadata) error {
	return require("the last field id", m.LastColumnID, r.ID)
}

func (r AssertLastColumnID) request() object {
	return object{"type": "assert-last-assigned-field-id", "last-assigned-field-id": r.ID}
}

func (r AssertSpecID) check(m *Metadata) error {
	return require("the partition spec", m.DefaultSpecID, r.ID)
}

func (r AssertSpecID) request() object {
	return object{"type": "assert-default-spec-id", "default-spec-id": r.ID}
}

func (r AssertLastPartitionID) check(m *Metadata) error {
	return require("the last partition field id", m.LastPartitionID, r.ID)
}

func (r AssertLastPartitionID) request() object {
	return object{"type": "assert-last-assigned-partition-id", "last-assigned-partition-id": r.ID}
}

func nullIfZero(n int64) *int64 {
	if n == 0 {
		return nil
	}
	return &n
}
