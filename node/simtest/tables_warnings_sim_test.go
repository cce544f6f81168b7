package simtest_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/partition/batch"
)

// watchedTable writes change events with the times and snapshot markers that Debezium gives them.
type watchedTable struct {
	*sourceTable
	partitions int
	name       string
	// amountType is the type of the column amount, or "" if events lack it.
	amountType string
	// amountRule is the rest of its schema, if it is not simply optional.
	amountRule string
	micros     int
}

func (x *configWorld) newWatchedTable(partitions int) *watchedTable {
	return &watchedTable{sourceTable: x.newSourceTable(int32(partitions)), partitions: partitions, amountType: "int64"}
}

func (w *watchedTable) change(op, marker string, id int) batch.Record {
	const source = `{"type":"struct","field":"source","fields":[{"type":"string","field":"snapshot"},` +
		`{"type":"string","field":"table"},{"type":"int64","field":"ts_us"}]}`
	fields, row := `{"type":"int64","field":"id"}`, fmt.Sprintf(`{"id":%d}`, id)
	if w.amountType != "" {
		fields += fmt.Sprintf(`,{"type":%q,"field":"amount",%s}`, w.amountType, cmp.Or(w.amountRule, `"optional":true`))
		row = fmt.Sprintf(`{"id":%d,"amount":1}`, id)
	}
	schema := fmt.Sprintf(`{"type":"struct","fields":[{%s,"field":"before"},{%[1]s,"field":"after"},%s,`+
		`{"type":"string","field":"op"}]}`, `"type":"struct","fields":[`+fields+`]`, source)
	r := w.event(op, id, "")
	r.Value = fmt.Appendf(nil, `{"schema":%s,"payload":{"before":null,"after":%s,"op":%q,`+
		`"source":{"snapshot":%q,"table":%q,"ts_us":%d}}}`, schema, row, op, marker, w.name, w.micros)
	return r
}

func (w *watchedTable) send(op, marker string, id int) {
	w.produceTo(int32(id%w.partitions), w.change(op, marker, id))
}

func (w *watchedTable) advance() {
	w.micros += 1000
	w.h.Clock.Sleep(time.Millisecond)
}

func (w *watchedTable) stream(op string, id int) {
	w.advance()
	w.send(op, "false", id)
}

func (w *watchedTable) snapshot(ids ...int) {
	w.advance()
	for i, id := range ids {
		switch i {
		case len(ids) - 1:
			w.send("r", "last", id)
		case 0:
			w.send("r", "first_in_data_collection", id)
		default:
			w.send("r", "true", id)
		}
	}
}

// wantWarnings checks the status and a verification as soon as the table has caught up.
func (w *watchedTable) wantWarnings(rows int64, want ...string) {
	got := w.awaitRows(rows).Warnings
	w.want(slices.EqualFunc(got, want, strings.Contains), "got the warnings %q, want %q", got, want)
	plan, err := w.verifyStep(adminapi.CallTableVerifyPlan, adminapi.TableVerifyRequest{})
	w.must(err)
	w.want(slices.Equal(plan.Warnings, got), "verify: got the warnings %q, want %q", plan.Warnings, got)
}

func (w *watchedTable) acceptWarning() {
	r, err := adminapi.CallTableAcceptWarnings.Invoke(w.admin, &adminapi.TableRequest{Topic: "t"})
	w.must(err)
	w.want(len(r.Warnings) == 1, "got %q acknowledged, want one warning", r.Warnings)
}

func warnsOfMissingColumn(x *configWorld) {
	w := x.newWatchedTable(2)
	w.snapshot(0, 2)
	w.wantWarnings(2)
	w.amountType = ""
	w.stream("c", 1) // its partition has never had the column
	w.wantWarnings(3, `null in "amount"`)
	w.blackout()
	w.amountType = "int64"
	w.stream("u", 2)
	w.wantWarnings(3, `null in "amount"`)
	w.snapshot(0, 1, 2)
	w.wantWarnings(3)
	w.amountType = ""
	w.micros -= 10 // it was committed before the connector came to this table
	w.send("u", "false", 1)
	w.wantWarnings(3, `null in "amount"`)
	w.acceptWarning()
	w.blackout()
	w.stream("u", 0)
	w.wantWarnings(3)
	w.amountType = "int64"
	w.stream("u", 0)
	w.wantWarnings(3)
	w.amountType = ""
	w.stream("u", 0)
	w.wantWarnings(3, `null in "amount"`)
}

func acceptsNewColumns(x *configWorld) {
	w := x.newWatchedTable(2)
	w.amountType = ""
	w.stream("c", 0)
	repeated := w.change("c", "false", 0)
	w.amountType = "int64"
	w.stream("c", 1)
	w.wantWarnings(2)
	w.produce(repeated)
	w.amountType = "double"
	w.stream("c", 2)
	w.amountType = ""
	w.stream("d", 2)
	repeated.Value = nil
	w.produce(repeated)
	w.wantWarnings(1)
}

const defaultOfZero = `"optional":true,"default":0`

func warnsOfNewDefault(rule string, repair func(*watchedTable)) func(*configWorld) {
	return func(x *configWorld) {
		w := x.newWatchedTable(2)
		w.amountType = ""
		w.snapshot(0, 1)
		w.wantWarnings(2)
		w.amountType, w.amountRule = "int64", rule
		w.stream("c", 2)
		w.wantWarnings(3, `older rows wrongly have null in "amount"`)
		w.blackout()
		w.wantWarnings(3, `older rows wrongly have null in "amount"`)
		repair(w)
		w.amountType = "double"
		w.stream("u", 2)
		w.wantWarnings(3)
	}
}

func (w *watchedTable) snapshotAll() { w.snapshot(0, 1, 2) }

func (w *watchedTable) wantNotChecked(rows int64, want ...string) {
	got := w.awaitRows(rows).NotChecked
	w.want(slices.EqualFunc(got, want, strings.Contains), "got %q as not checked, want %q", got, want)
}

func saysWhatIsNotChecked(x *configWorld) {
	w := x.newWatchedTable(1)
	w.produce(w.record("unwrapped", 1))
	w.wantNotChecked(1, "no change events")
	w.advance()
	w.send("r", "first", 0)
	w.wantNotChecked(2, "both ends")
	w.send("r", "last", 1)
	w.wantNotChecked(3, "incremental")
	w.configureTopic("table.columns", "latest")
	w.name = "another"
	w.stream("c", 2)
	w.wantNotChecked(4, "schemas.enable=false", "several source tables")
}

func warnsOfUnrepeatedRows(partitions int) func(*configWorld) {
	return func(x *configWorld) {
		w := x.newWatchedTable(partitions)
		w.snapshot(0, 1, 2, 3, 4, 5, 6)
		w.wantWarnings(7)
		w.stream("u", 4)
		w.snapshot(0, 1, 3, 6) // nothing goes to the third partition
		w.stream("c", 8)
		w.wantWarnings(8, "keeps 3 rows")
		w.blackout()
		w.stream("d", 2)
		w.wantWarnings(7, "keeps 2 rows")
		w.must(w.rebuildTable(false))
		w.wantWarnings(7, "keeps 2 rows")
		w.acceptWarning()
		w.blackout()
		w.stream("u", 1)
		w.wantWarnings(7)
		w.snapshot(1)
		w.wantWarnings(7, "keeps 6 rows")
		w.startAgain(int32(partitions))
		w.wantWarnings(0)
		w.snapshot(1, 2)
		w.wantWarnings(2)
	}
}

func acceptsPartialSnapshots(x *configWorld) {
	w := x.newWatchedTable(2)
	w.snapshot(0, 1, 2, 3, 5)
	w.send("r", "true", 3) // the producer repeats its last batch
	w.send("r", "last", 5)
	w.wantWarnings(5)
	w.advance()
	w.send("r", "incremental", 2)
	w.wantWarnings(5)
	w.advance()
	w.send("r", "first", 0) // the connector fails, and begins again
	w.wantWarnings(5)
	w.snapshot(5, 3, 2, 1, 0)
	w.wantWarnings(5)
	w.name = "another"
	w.snapshot(6, 7)
	w.wantWarnings(7)
}

func omitColumn(x *configWorld) func() {
	w := x.newWatchedTable(1)
	w.snapshot(0, 1)
	w.amountType = ""
	w.stream("u", 1)
	return w.acceptWarning
}

func omitRowFromSnapshot(x *configWorld) func() {
	w := x.newWatchedTable(1)
	w.snapshot(0, 1, 2)
	w.snapshot(0, 1)
	tombstone := w.change("d", "false", 2)
	tombstone.Value = nil
	return func() { w.produce(tombstone) }
}
