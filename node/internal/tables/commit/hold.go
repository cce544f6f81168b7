package commit

import (
	"time"

	"millrace/internal/table/iceberg"
	"millrace/node/internal/copyguard"
)

// heldFactor is by how much held snapshots may exceed the limits on a table's metadata.
const heldFactor = 3

// inheritance is what a table had when its handle first loaded it. If this cluster is a copy, the original needs that.
type inheritance struct {
	lastSequence, headID int64
}

// hold keeps inherited snapshots, and with them their files, during the grace period after a start.
type hold struct {
	inheritance
	grace copyguard.Grace
}

// keeps reports whether a snapshot stays although it has been due to expire for some time. excessive means that the
// newer ones exceed the limits by heldFactor.
func (h hold) keeps(s iceberg.Snapshot, overdue time.Duration, excessive bool) bool {
	if s.SequenceNumber > h.lastSequence || !h.grace.Holds(overdue) {
		return false
	}
	return s.ID == h.headID || !excessive
}
