package commit

import (
	"cmp"

	"millrace/internal/table/tabledata"
)

// severalTables is the SourceMarks.Table of a partition with the events of more than one source table.
const severalTables = -1

// SourceMarks is what an upsert table remembers of Debezium's full snapshots in one partition.
//
// Debezium marks only the first and the last row of a snapshot, which may be in any partitions. The times of the
// events (tabledata.Provenance.Micros) relate the partitions to each other.
type SourceMarks struct {
	// Table is the tabledata.Provenance.Table of all events, or severalTables.
	Table int64 `json:"table,omitempty"`
	// Run is the first snapshot row that has the time of the latest. BeforeRun is the time of the one before it.
	Run       SourceRow `json:"run,omitzero"`
	BeforeRun int64     `json:"before-run,omitempty"`
	// First is the Run of the latest row that is marked as the first.
	First SourceRow `json:"first,omitzero"`
	// Ended and EndedBefore are the times of the two latest rows that are marked as the last.
	Ended       int64 `json:"ended,omitempty"`
	EndedBefore int64 `json:"ended-before,omitempty"`
	// Streamed is the highest time of the events outside full snapshots.
	Streamed int64 `json:"streamed,omitempty"`
}

// SourceRow locates a change event.
type SourceRow struct {
	Partition int32 `json:"partition,omitempty"`
	Offset    int64 `json:"offset,omitempty"`
	// Timestamp is the record's, and Micros the time in the event. Both are in microseconds.
	Timestamp int64 `json:"timestamp"`
	Micros    int64 `json:"us"`
}

// Observe takes the partition's next change event, and returns its time. Snapshots have the connector's clock and
// changes the database's, so that time is raised where the two contradict the order of the log.
func (m *SourceMarks) Observe(r *tabledata.Record, p tabledata.Provenance) (micros int64) {
	m.Table = commonTable(m.Table, int64(p.Table))
	micros = cmp.Or(p.Micros, r.Micros())
	switch p.Phase {
	case tabledata.Streamed:
		m.Streamed = max(m.Streamed, micros)
		return max(micros, m.Run.Micros+1)
	case tabledata.IncrementalRow:
		m.Streamed = max(m.Streamed, micros)
	default:
		m.observeSnapshot(SourceRow{r.Partition, r.Offset, r.Micros(), micros}, p.Phase)
	}
	return max(micros, m.Streamed)
}

func (m *SourceMarks) observeSnapshot(row SourceRow, phase tabledata.Phase) {
	if phase == tabledata.FirstRow && row.Micros <= m.Ended {
		// The clock has not advanced, and the previous snapshot's end must not pass for this one's.
		*m = SourceMarks{Table: m.Table, Streamed: m.Streamed}
	}
	if row.Micros != m.Run.Micros {
		m.BeforeRun, m.Run = m.Run.Micros, row
	}
	if phase == tabledata.FirstRow {
		m.First = m.Run
	}
	// A producer's retry can repeat the last row, which ends no further snapshot.
	end := max(row.Micros, m.First.Micros)
	if phase == tabledata.LastRow && end != m.Ended {
		m.EndedBefore, m.Ended = m.Ended, end
	}
}

func commonTable(a, b int64) int64 {
	if a == 0 || b == 0 || a == b {
		return cmp.Or(a, b)
	}
	return severalTables
}

// Passed reports whether the partition can have no further rows of the snapshot that has ended at some time.
func (m SourceMarks) Passed(end int64) bool { return m.Ended >= end || m.Streamed > end }

// HasSeveralSources reports whether the events are of more than one source table.
func (p Position) HasSeveralSources() bool {
	var table int64
	for _, o := range p.Offsets {
		table = commonTable(table, o.Stream.Source.Table)
	}
	return table == severalTables
}

// SourceSnapshot returns the beginning of the latest full snapshot, and the time of its last row. It finds none while
// a snapshot is unfinished, if its beginning is unknown, or if it covers only one of several source tables.
func (p Position) SourceSnapshot() (begin SourceRow, end int64, found bool) {
	var previousEnd int64
	for _, o := range p.Offsets {
		m := o.Stream.Source
		end = max(end, m.Ended)
		if m.First.Micros > begin.Micros {
			begin = m.First
		}
	}
	if end == 0 || begin.Micros > end || p.HasSeveralSources() {
		return SourceRow{}, 0, false
	}
	for _, o := range p.Offsets {
		if m := o.Stream.Source; m.Ended == end {
			previousEnd = max(previousEnd, m.EndedBefore)
		} else {
			previousEnd = max(previousEnd, m.Ended)
		}
	}
	if begin.Micros <= previousEnd {
		begin = p.unmarkedBeginning(previousEnd, end)
	}
	// With LogAppendTime, the first row need not have the lowest timestamp.
	for _, o := range p.Offsets {
		if run := o.Stream.Source.Run; run.Micros == begin.Micros {
			begin.Timestamp = min(begin.Timestamp, run.Timestamp)
		}
	}
	return begin, end, begin.Micros != 0
}

// unmarkedBeginning is for a snapshot that has one row, or whose first row was compacted. It returns zero unless all
// snapshot rows since the previous end have the same time, because others may belong to this snapshot too.
func (p Position) unmarkedBeginning(previousEnd, end int64) (begin SourceRow) {
	for _, o := range p.Offsets {
		m := o.Stream.Source
		other := m.Run.Micros
		if other == end {
			begin, other = m.Run, m.BeforeRun
		}
		if other > previousEnd {
			return SourceRow{}
		}
	}
	return begin
}
