package commit

import (
	"slices"
	"strconv"

	"millrace/internal/table/iceberg"
	"millrace/node/host"
)

// localTimeKey is in the summary of a snapshot that was dated by the voters, because the controller's clock was far
// ahead of theirs. It has that clock's time in milliseconds, so that the snapshot does not expire early if the voters
// were wrong.
const localTimeKey = "millrace.local-time-ms"

// date sets the time of the draft's snapshot.
func (d *draft) date() {
	env := &d.table.env
	nowMs := env.Host.Clock.Wall().UnixMilli()
	// Catalogs refuse a snapshot that is much older than the last, as it could be after a failover.
	d.snapshot.TimestampMs = max(nowMs, d.state.Metadata.LastUpdatedMs)
	if env.ClockLead == nil {
		return
	}
	if lead := env.ClockLead(); lead > 0 {
		d.snapshot.Summary[localTimeKey] = strconv.FormatInt(nowMs+lead.Milliseconds(), 10)
	}
}

// futureSnapshots has the instant at which each snapshot with a date in the future was first seen, by its id.
//
// Catalogs refuse dates that go back, so one commit by a clock that is ahead also dates all later snapshots. The time
// since a snapshot was first seen is a lower bound of its age, whichever clock is wrong.
type futureSnapshots map[int64]host.Instant

// redate returns a copy of m in which each snapshot has the later of its two times, but none later than it was first
// seen. It is only for choosing the snapshots that expire.
func (f *futureSnapshots) redate(m *iceberg.Metadata, nowMs int64, now host.Instant) *iceberg.Metadata {
	dated, current := *m, futureSnapshots{}
	dated.Snapshots = slices.Clone(m.Snapshots)
	for i := range dated.Snapshots {
		s := &dated.Snapshots[i]
		if localMs, err := strconv.ParseInt(s.Summary[localTimeKey], 10, 64); err == nil {
			s.TimestampMs = max(s.TimestampMs, localMs)
		}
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
