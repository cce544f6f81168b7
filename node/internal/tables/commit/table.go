package commit

import (
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/host"
)

// Bucket is the part of a retrying.Bucket that tables use. An error means that the retries have failed too.
type Bucket interface {
	// Upload stores and verifies an object, under a name that is used once.
	Upload(name string, data []byte) error
	Get(name string, position int64, into []byte) (int, error)
	Walk(prefix string, visit func([]host.Object) error) error
	Delete(name string) error
}

// Env is what tables are stored in.
type Env struct {
	// Host supplies Clock, Tasks and Secure.
	Host    host.Host
	Catalog iceberg.Catalog
	Bucket  Bucket
	// URL is the root of Bucket as readers address it, without options.
	URL   string
	Files tabledata.Files
	// Timeout applies to each request to the catalog.
	Timeout time.Duration
	// ClockLead, if not nil, returns how far the local clock is ahead of the wall clock of Host.
	ClockLead func() time.Duration
}

// Source identifies the cluster that may write a table, and the topic that it copies.
type Source struct{ Owner, TopicID string }

// Table is a handle for one task at a time. Keep it between commits: it remembers the files of failed ones.
type Table struct {
	env    Env
	id     iceberg.Identifier
	source Source

	attempts []attempt
	merger   merger
	// listed has the live files of an upsert table, by the URL of their manifest.
	listed    map[string][]LiveFile
	rowSearch rowSearch
	future    futureSnapshots
	// firstJob is where the next Maintain starts.
	firstJob int
	// inherited is set by the first Load.
	inherited inheritance
	loaded    bool
}

// New returns a handle without sending a request.
func New(env Env, id iceberg.Identifier, source Source) *Table {
	return &Table{env: env, id: id, source: source}
}

// State is a version of a table, and the base of at most one commit.
type State struct {
	iceberg.Table
	Position Position
	// RolledBack is set from a rollback until Millrace's next snapshot.
	RolledBack bool

	dir    string // the table's location in the bucket
	nextID int64  // of the snapshot that the commit adds
	used   bool
	// claimed has the URLs given to Append or Discard. No file may reach both.
	claimed map[string]bool
}

// DataPrefix starts the object names of the data files for this State's commit.
func (s *State) DataPrefix() string { return s.prefix("data") }

func (s *State) prefix(kind string) string {
	return fmt.Sprintf("%s/%s/%s%d-%x-", s.dir, kind, ownPrefix, s.Metadata.LastSequenceNumber+1, s.nextID)
}

// Create creates an empty table, partitioned as by Change.Partitioning, and with further properties. The catalog renumbers the fields.
func (t *Table) Create(schema iceberg.Schema, partitioning string, further map[string]string) error {
	column, err := partitionColumn(schema, partitioning)
	if err != nil {
		return err
	}
	var random [16]byte
	if _, err := io.ReadFull(t.env.Host.Secure, random[:]); err != nil {
		return err
	}
	properties := map[string]string{
		OwnerKey:   t.source.Owner,
		OffsetsKey: Position{TopicID: t.source.TopicID}.encode(0, 0),
		// Without it an external catalog keeps a metadata file for every commit.
		"write.metadata.delete-after-commit.enabled": "true",
	}
	maps.Copy(properties, further)
	_, err = t.env.Catalog.Create(t.id, iceberg.Definition{
		Location:   t.url(fmt.Sprintf("tables/%x", random)),
		Schema:     schema,
		Spec:       iceberg.TimeSpec(column, partitioning),
		Properties: properties,
	}, t.env.Timeout)
	return err
}

func partitionColumn(schema iceberg.Schema, partitioning string) (iceberg.Field, error) {
	name := tabledata.TimestampColumn
	if partitioning == iceberg.Identity {
		name = tabledata.PartitionColumn
	} else if partitioning != iceberg.Day && partitioning != iceberg.Hour {
		return iceberg.Field{}, fmt.Errorf("unknown partitioning %q", partitioning)
	}
	column, found := schema.Column(name)
	if !found {
		return column, fmt.Errorf("the table has no column %s", name)
	}
	return column, nil
}

// Load reads the table and establishes its position. It writes nothing. The error may be iceberg.ErrNotFound or a *Pause.
func (t *Table) Load() (*State, error) {
	s, err := t.loadOwned(false)
	if err != nil {
		return nil, err
	}
	stored, err := t.establish(s)
	if err != nil {
		return nil, err
	}
	if stored.TopicID != t.source.TopicID {
		return nil, paused(OtherTopic, "the table has the records of topic id %q, but the topic's id is %q", stored.TopicID, t.source.TopicID)
	}
	if s.RolledBack = isRolledBack(s.Metadata, stored); s.RolledBack {
		if err := checkColumnsAfterRollback(s.Metadata, stored); err != nil {
			return nil, err
		}
	}
	s.Position = stored.position(s.Metadata.Properties[GapsKey])
	if s.Position.KeyFormats, err = stored.keyFormats(s.Metadata.Properties[keyFormatsKey]); err != nil {
		return nil, err
	}
	if !t.loaded {
		t.loaded = true
		t.inherited = inheritance{lastSequence: s.Metadata.LastSequenceNumber, headID: s.Metadata.CurrentSnapshotID}
	}
	return s, nil
}

// loadOwned returns a State without a position.
func (t *Table) loadOwned(takeOver bool) (*State, error) {
	table, err := t.env.Catalog.Load(t.id, t.env.Timeout)
	if err != nil {
		return nil, err
	}
	owner, created := table.Metadata.Properties[OwnerKey]
	if !created {
		return nil, paused(ForeignTable, "the table %s exists, and Millrace did not create it: it has no property %s", t.id, OwnerKey)
	}
	if owner != t.source.Owner && !takeOver {
		return nil, paused(OtherOwner, "the table %s belongs to cluster %q, and this is %q", t.id, owner, t.source.Owner)
	}
	dir, err := t.objectName(table.Metadata.Location)
	if err != nil {
		return nil, err
	}
	var random [8]byte
	if _, err := io.ReadFull(t.env.Host.Secure, random[:]); err != nil {
		return nil, err
	}
	return &State{Table: table, dir: dir, nextID: int64(binary.BigEndian.Uint64(random[:])>>1 | 1), claimed: map[string]bool{}}, nil
}

// establish finds the position of the head. Summaries follow a rollback, but expire. The property does neither, so it
// counts only if the head descends from the commit that set it.
func (t *Table) establish(s *State) (storedPosition, error) {
	if head, _ := s.Metadata.Head(); hasPosition(head) {
		return decodePosition(head.Summary[OffsetsKey]) // without indexing all snapshots
	}
	ancestors := s.Metadata.Ancestors(s.Metadata.CurrentSnapshotID)
	for _, snapshot := range ancestors {
		if hasPosition(snapshot) {
			return decodePosition(snapshot.Summary[OffsetsKey])
		}
	}
	last, err := decodePosition(s.Metadata.Properties[OffsetsKey])
	if err != nil || last.Snapshot == 0 {
		return last, err
	}
	if len(ancestors) > 0 {
		if proven, err := t.descends(s, ancestors[len(ancestors)-1], last); proven || err != nil {
			return last, err
		}
	}
	return last, paused(PositionUnknown, "cannot tell which records the table has: no snapshot of main has %s, "+
		"and nothing shows that main descends from snapshot %d, Millrace's last commit", OffsetsKey, last.Snapshot)
}

func hasPosition(snapshot iceberg.Snapshot) bool { return snapshot.Summary[OffsetsKey] != "" }

// descends looks for proof that a commit is an ancestor of a snapshot. A file has the commit's sequence number only if
// the commit added it, or if it comes from a rewrite that started there. Files that a rewrite marks as deleted count too.
func (t *Table) descends(s *State, snapshot iceberg.Snapshot, from storedPosition) (bool, error) {
	if snapshot.ParentID == from.Snapshot {
		return true, nil
	}
	manifests, err := t.readList(s, snapshot.ManifestList)
	if err != nil {
		return false, err
	}
	for _, m := range manifests {
		if (from.Sequence < m.MinSequenceNumber && m.DeletedFiles == 0) || from.Sequence > m.SequenceNumber {
			continue
		}
		entries, err := t.readEntries(s, m)
		if err != nil {
			return false, err
		}
		for _, e := range entries {
			if e.SequenceNumber == from.Sequence {
				return true, nil
			}
		}
	}
	return false, nil
}
