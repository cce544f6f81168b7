package commit

import (
	"slices"

	"millrace/internal/iceberg"
	"millrace/node/host"
)

// futureSnapshots has the instant at which each snapshot with a date in the future was first seen, by its id.
//
// Catalogs refuse dates that go back, so one commit by a clock that is ahead also dates all later snapshots. The time
// since a snapshot was first seen is a lower bound of its age, whichever clock is wrong.
type futureSnapshots map[int64]host.Instant

// redate returns a copy of m in which no snapshot is dated later than it was first seen. It is only for choosing the
// snapshots that expire.
func (f *futureSnapshots) redate(m *iceberg.Metadata, nowMs int64, now host.Instant) *iceberg.Metadata {
	dated, current := *m, futureSnapshots{}
	dated.Snapshots = slices.Clone(m.Snapshots)
	for i := range dated.Snapshots {
		s := &dated.Snapshots[i]
		seen, known := (*f)[s.ID]
		if !known {
			seen = now
		}
		if seenMs := nowMs - now.Sub(seen).Milliseconds(); seenMs < s.TimestampMs {
			s.TimestampMs, current[s.ID] = seenMs, seen
		}
	}
	*f = current
	return &dated
}
