package commit

import (
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// ColumnsLost means that a rollback has brought back rows whose columns a rebuild had dropped. A rebuild ends it, as
// does a return to a later snapshot.
const ColumnsLost Reason = "columns-lost"

// isRolledBack reports whether the head has the position of another commit than Millrace's last.
func isRolledBack(m *iceberg.Metadata, at storedPosition) bool {
	property := m.Properties[OffsetsKey]
	if head, _ := m.Head(); head.Summary[OffsetsKey] == property {
		return false
	}
	last, err := decodePosition(property)
	return err != nil || last.Snapshot != at.Snapshot
}

// checkColumnsAfterRollback returns a *Pause if the table is back at a snapshot whose columns a rebuild has dropped.
// A rollback leaves the schema as it is, so those rows would be null in all typed columns. The evidence is in the
// schemas, because a user can remove the rebuild's tag and expire its snapshot.
func checkColumnsAfterRollback(m *iceberg.Metadata, at storedPosition) error {
	snapshot, exists := m.Snapshot(at.Snapshot)
	if !exists || m.Properties[RebuildKey] == "" {
		return nil
	}
	if written, known := m.Schema(snapshot.SchemaID); known && !dropsAllTypedColumns(m, written) {
		return nil
	}
	return paused(ColumnsLost, "the table was rolled back to snapshot %d, whose typed columns a rebuild has dropped, "+
		"so its rows are null there: return to a snapshot from after the rebuild to continue", snapshot.ID)
}

// dropsAllTypedColumns reports whether the current schema has lost columns of an older one, and has only those left
// that a rebuild keeps.
func dropsAllTypedColumns(m *iceberg.Metadata, older iceberg.Schema) (dropped bool) {
	current, base := m.CurrentSchema(), tabledata.BaseSchema()
	kept, _ := tabledata.Layout{Schema: older}.Keep(m.SourceIDs())
	for _, f := range older.Fields {
		same := func(other iceberg.Field) bool { return other.ID == f.ID }
		if !slices.ContainsFunc(current.Fields, same) {
			dropped = true
		} else if tabledata.ColumnIndex(base, f.Name) < 0 && !slices.ContainsFunc(kept, same) {
			return false
		}
	}
	return dropped
}
