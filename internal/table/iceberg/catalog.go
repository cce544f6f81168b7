package iceberg

import (
	"errors"
	"time"
)

// The definite responses of a catalog, for errors.Is. After any other error the outcome is unknown, and the request may
// still take effect.
var (
	ErrNotFound = errors.New("the table does not exist")
	ErrExists   = errors.New("the table already exists")
	// ErrConflict means that a requirement failed. A proxy may have sent the commit twice, so it may be in the table.
	ErrConflict = errors.New("the table has changed")
)

// Identifier names a table. Dots separate the levels of Namespace.
type Identifier struct{ Namespace, Name string }

func (id Identifier) String() string { return id.Namespace + "." + id.Name }

// Table is one version of a table. Callers must not modify Metadata.
type Table struct {
	MetadataLocation string    `json:"metadata-location"`
	Metadata         *Metadata `json:"metadata"`
}

// Definition describes a table to create. The catalog assigns new field ids.
type Definition struct {
	// Location may be empty, or be overridden, if the catalog chooses locations.
	Location   string            `json:"location,omitempty"`
	Schema     Schema            `json:"schema"`
	Spec       PartitionSpec     `json:"partition-spec"`
	Properties map[string]string `json:"properties,omitempty"`
}

// Catalog holds the current metadata of tables. Its methods block, and may be called concurrently.
type Catalog interface {
	Load(id Identifier, timeout time.Duration) (Table, error)
	// Create also creates the namespace if it is missing.
	Create(id Identifier, def Definition, timeout time.Duration) (Table, error)
	Commit(id Identifier, commit Commit, timeout time.Duration) (Table, error)
}
