package trial

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"millrace/internal/table/tabledata"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	// Two more operations of a changeSchema are the first and the last row of a full snapshot.
	beginsSnapshot, endsSnapshot = "f", "l"
	// narrowChangeText registers a changeSchema without the column body.
	narrowChangeText = "change without body"

	reachedSourceWarnings = "(iceberg) warnings compared with the rows"
)

// source returns an event's op, and the fields snapshot and ts_us. Events with the narrow schema are the latest.
func (s changeSchema) source(op string) (code string, _ tabledata.Value) {
	code, marker, micros := "u", "false", int64(0)
	switch op {
	case "d":
		code = op
	case beginsSnapshot:
		code, marker = "r", "first"
	case endsSnapshot:
		code, marker = "r", "last"
	}
	if s.narrow {
		micros = math.MaxInt64
	}
	fields := []tabledata.Value{tabledata.BytesValue([]byte(marker)), tabledata.IntValue(micros)}
	return code, tabledata.Value{Valid: true, Items: fields}
}

// warningRecords returns a row that its source then loses, a snapshot, and an event without the column body.
// They share a batch and their keys are used once, so a table has all of their rows or none.
func (w *icebergTables) warningRecords(schemaID, narrowID int32) []client.Record {
	now := w.t.host.Clock.Wall().UnixMilli()
	return []client.Record{
		{Key: []byte("lost"), Value: changeValue(schemaID, "u1"), Timestamp: now},
		{Key: []byte("first"), Value: changeValue(schemaID, beginsSnapshot+"2"), Timestamp: now},
		{Key: []byte("last"), Value: changeValue(schemaID, endsSnapshot+"3"), Timestamp: now},
		{Key: []byte("narrow"), Value: changeValue(narrowID, "u4"), Timestamp: now},
	}
}

// expectedWarnings derives a part of each warning from rows that were compared with the log.
func expectedWarnings(rows []*tableRow) []string {
	at := slices.IndexFunc(rows, func(row *tableRow) bool { return row.key.bytes == "first" })
	if at < 0 {
		return nil
	}
	first, unrepeated := rows[at], 0
	for _, row := range rows {
		older := row.micros < first.micros
		if row.partition == first.partition {
			older = row.offset < first.offset
		}
		if older {
			unrepeated++
		}
	}
	return []string{`null in "body";`, fmt.Sprintf("keeps %d row", unrepeated)}
}

// checkWarnings checks the warnings of an upsert table that has caught up (I10).
func (w *icebergTables) checkWarnings(c *client.Client) bool {
	if w.upserts == nil || len(w.upserts.heads) == 0 {
		return true
	}
	return w.t.eventually(checks.I10, "the warnings of the upsert table", func() error {
		c.Turn()
		status, err := tableStatus(c, w.upserts)
		if err != nil {
			return err
		}
		w.observe()
		got := slices.DeleteFunc(status.Warnings, func(s string) bool { return !strings.Contains(s, "accept-warn") })
		want := expectedWarnings(w.upserts.latestHead().rows)
		if !slices.EqualFunc(got, want, strings.Contains) {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		if len(want) > 0 {
			w.t.world.Reach(reachedSourceWarnings)
		}
		return nil
	})
}
