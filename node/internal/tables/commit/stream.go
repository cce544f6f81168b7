package commit

import "millrace/internal/table/tabledata"

// Stream is what an upsert table remembers of a partition's change events.
type Stream struct {
	// Source is recorded from feature level 10 on. The other fields concern only events from PostgreSQL.
	Source SourceMarks `json:"source,omitzero"`
	// Inserted and Deleted are the highest stamps of such events. An event with a higher one is no repetition.
	Inserted tabledata.Stamp `json:"inserted,omitzero"`
	Deleted  tabledata.Stamp `json:"deleted,omitzero"`
	// Read is the highest stamp of a snapshot. Older events can follow its rows, which already have their effect.
	Read tabledata.Stamp `json:"read,omitzero"`
	// Absent is the key of the last doubtful delete that has found no row, until that key gets one.
	Absent tabledata.KeyHash `json:"absent,omitzero"`
	// Shared is an insert whose key had a row, in a transaction that may continue. One is enough, because a transaction
	// must resolve every such conflict before it commits.
	Shared Insert `json:"shared,omitzero"`
}

// Insert identifies an event that has inserted a row.
type Insert struct {
	Key             tabledata.KeyHash `json:"key"`
	Transaction     int64             `json:"transaction"`
	tabledata.Stamp `json:"at"`
}

// Precedes reports whether an event comes later in the same transaction.
func (i Insert) Precedes(e tabledata.Event) bool {
	return i.Transaction == e.Transaction && e.After(i.Stamp)
}

// WrongDelete locates a change event that could not be applied by its key, so that the table differs from its source.
type WrongDelete struct {
	Cause     DeleteCause `json:"cause"`
	Partition int32       `json:"partition"`
	Offset    int64       `json:"offset"`
}

// DeleteCause is why a key does not identify the deleted row.
type DeleteCause string

const (
	// SharedKey means that two rows had the key.
	SharedKey DeleteCause = "shared-key"
	// MissingKey means that the event lacks the row's key.
	MissingKey DeleteCause = "missing-key"
)
