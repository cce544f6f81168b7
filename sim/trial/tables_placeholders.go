package trial

import (
	"fmt"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/tabledata"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// Two more operations of a changeSchema are updates: "w7" writes the body "b7", and "p8/b7" leaves it unchanged. The decoder
// gives the latter Debezium's placeholder, and only the checks read the true body after the slash.
const (
	writesBody, keepsBody = "w", "p"

	reachedCarriedValue = "(iceberg) value carried over"
)

type bodyKey struct {
	partition int32
	key       string
}

// sourceBodies plays the database, which knows the body of each row.
type sourceBodies struct {
	known map[bodyKey]int64
	// failed has the partitions with a batch that was not acknowledged. It may arrive at any time, so no body is known there.
	failed [upsertPartitions]bool
}

func (s *sourceBodies) done(b *client.Batch) {
	if s != nil && b.Outcome != client.Acked {
		s.failed[b.Partition] = true
	}
}

// vary turns most updates into one of the two operations.
func (s *sourceBodies) vary(d *sim.Draws, key bodyKey, change string) string {
	op, n, err := parseChange([]byte(changeText + change))
	body, known := s.known[key]
	switch {
	case err != nil || op != "u" || d.Chance(0.1):
		delete(s.known, key)
		return change
	case known && !s.failed[key.partition] && d.Chance(0.6):
		return fmt.Sprint(keepsBody, n, "/b", body)
	}
	s.known[key] = n
	return fmt.Sprint(writesBody, n)
}

func sentBody(op string, n int64) tabledata.Value {
	switch op {
	case writesBody:
		return tabledata.BytesValue(fmt.Append(nil, "b", n))
	case keepsBody:
		return tabledata.BytesValue([]byte("__debezium_unavailable_value"))
	}
	return tabledata.Value{}
}

// trueBody returns the beginning of tableRow.typed.
func trueBody(op string, n int64, value []byte) string {
	switch op {
	case writesBody:
		return fmt.Sprintf(`body="b%d" `, n)
	case keepsBody:
		return fmt.Sprintf("body=%q ", value[strings.LastIndexByte(string(value), '/')+1:])
	}
	return ""
}

func (x *expectedRows) hasPlaceholder(offset int64) bool {
	return strings.Contains(x.rows[offset].value.bytes, changeText+keepsBody)
}

// checkCarried checks the row of an update with a placeholder (I9).
func (x *expectedRows) checkCarried(got, want tableRow) error {
	mayLackRecords := x.compacted || x.log.start > 0
	mayBeMarked := x.t.exempt(checks.ExemptMarkedPlaceholder, got != want && mayLackRecords)
	if got == want {
		x.carried++
		return nil
	}
	marked := want
	marked.hasError, marked.value = true, x.rows[want.offset].value
	_, marked.typed, _ = strings.Cut(want.typed, " ")
	switch {
	case got != marked:
		return checks.I9.Errorf("offset %d has the row %v, want %v or a mark", got.offset, got, want)
	case !mayBeMarked:
		return checks.I9.Errorf("the row at offset %d is marked, although the log has every record", got.offset)
	}
	return nil
}

// checkErrorCount is the part of I9 that concerns the status of a table which has caught up.
func checkErrorCount(status adminapi.TableStatus, head *tableSnapshot) error {
	var want int64
	for _, row := range head.rows {
		if row.hasError {
			want++
		}
	}
	if status.ErrorRows != want {
		return checks.I9.Wrap(violation("its status counts %d error rows, want %d", status.ErrorRows, want))
	}
	return nil
}
