package simtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/icebergtest"
	"millrace/internal/table/tabledata"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition/batch"
)

var debeziumCases = map[string]dynamicCase{
	"values are carried over":          {run: carriesValuesOver},
	"not past compaction":              {run: carriesNothingPastCompaction},
	"not past a gap":                   {run: carriesNothingPastGap},
	"more values than fit in memory":   {run: carriesValuesInSteps},
	"a widened key":                    {run: followsWidenedKey},
	"a widened key, compacted":         {run: pausesForCompactedKeys},
	"a widened key, already compacted": {run: pausesAfterCompactionOfNewKeys},
	"a widened key, two partitions":    {run: pausesForKeys(2, "int64", "different partitions")},
	"a key of another type":            {run: pausesForKeys(1, "string", "cannot be compared")},
	"new keys that are all compacted":  {run: remembersKeyChange},
	"a truncation":                     {run: appliesTruncation},
	"a truncation, two partitions":     {run: pausesForTruncation},
	"an older table":                   {run: keepsOldRules},
	"a shared key":                     {run: pausesForSharedKey(0)},
	"a shared key, stored":             {run: pausesForSharedKey(2)},
	"a shared key, across commits":     {run: pausesForSharedKey(4)},
	"events behind a snapshot":         {run: acceptsEventsBehindSnapshot(false)},
	"events behind a stored snapshot":  {run: acceptsEventsBehindSnapshot(true)},
	"a renamed label":                  {run: acceptsRenamedLabel},
	"repeated events":                  {run: acceptsRepeatedEvents},
	"a delete without its key":         {run: pausesForMissingKey(2)},
	"a delete with another row's key":  {run: pausesForMissingKey(0)},
	"the placeholder as a value":       {run: keepsPlaceholderText},
	"an array without a placeholder":   {run: marksDoubtfulNulls},
	"a table that is lost":             {run: rebuildsLostTable},
	"a missing column":                 {run: warnsOfMissingColumn},
	"columns that are not missing":     {run: acceptsNewColumns},
	"a new default":                    {run: warnsOfNewDefault(defaultOfZero, (*watchedTable).snapshotAll)},
	"a new column that is not null":    {run: warnsOfNewDefault(`"optional":false`, (*watchedTable).acceptWarning)},
	"what is not checked":              {run: saysWhatIsNotChecked},
	"unrepeated rows":                  {run: warnsOfUnrepeatedRows(1)},
	"unrepeated rows, partitions":      {run: warnsOfUnrepeatedRows(3)},
	"snapshots that prove nothing":     {run: acceptsPartialSnapshots},
}

func runDebeziumCase(name string) error {
	return debeziumCases[name].runFor(catalog.ResourceTopic, "t", config.TableMode)
}

func TestDebezium(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for name := range debeziumCases {
		t.Run(name, func(t *testing.T) {
			if err := runDebeziumCase(name); err != nil {
				t.Error(err)
			}
		})
	}
}

const unchanged = "__debezium_unavailable_value"

// sourceTable writes change events to t as Connect's JsonConverter does.
type sourceTable struct {
	*configWorld
	keyType string
}

// newSourceTable replaces t by an empty topic with an upsert table.
func (x *configWorld) newSourceTable(partitions int32, configs ...string) *sourceTable {
	x.must(x.c.DeleteTopic("t"))
	x.must(x.createTopic("t", partitions))
	x.enableTable(append([]string{config.TableMode, "upsert"}, configs...)...)
	return &sourceTable{x, "int32"}
}

func (s *sourceTable) event(op string, id int, body string) batch.Record {
	const row = `"type":"struct","fields":[{"type":"int64","field":"id"},{"type":"string","field":"body"}]`
	const schema = `{"type":"struct","name":"db.t.Envelope","fields":[{` + row + `,"field":"before"},{` + row + `,"field":"after"},` +
		`{"type":"struct","fields":[],"field":"source"},{"type":"string","field":"op"}]}`
	value, after := fmt.Sprint(id), fmt.Sprintf(`{"id":%d,"body":%q}`, id, body)
	if s.keyType == "string" {
		value = `"` + value + `"`
	}
	r := s.record(fmt.Sprintf(`{"schema":{"type":"struct","fields":[{"type":%q,"field":"id"}]},"payload":{"id":%s}}`, s.keyType, value), 0)
	if op == "d" || op == "t" {
		after = "null"
	}
	if op == "t" {
		r.Key = nil
	}
	r.Value = fmt.Appendf(nil, `{"schema":%s,"payload":{"before":null,"after":%s,"source":{},"op":%q}}`, schema, after, op)
	return r
}

// awaitBodies waits for rows such as "1=a", and "2 marked", and has the broker verify them.
func (s *sourceTable) awaitBodies(want ...string) {
	status := s.awaitRows(int64(len(want)))
	var got []string
	var marked int64
	s.readTable(func(column func(string) tabledata.Value) {
		row := fmt.Sprint(column("id").Int)
		if body := column("body"); body.Valid {
			row += fmt.Sprintf("=%.30s", body.Bytes)
		}
		if reason := string(column(tabledata.ErrorColumn).Bytes); strings.Contains(reason, "body") && strings.Contains(reason, "REPLICA IDENTITY FULL") {
			row += " marked"
			marked++
		}
		got = append(got, row)
	})
	slices.Sort(got)
	s.want(slices.Equal(got, want), "got the rows %q, want %q", got, want)
	s.want(status.IncompleteRows == marked && status.ErrorRows == marked, "got %+v, want %d incomplete rows, and no other errors", status, marked)
	page := s.verifyPage()
	s.want(page.Differences() == 0, "verify: got %+v, want no differences", page.TableComparison)
}

func (s *sourceTable) awaitStale(reason string) {
	s.awaitTableState(adminapi.TablePaused, reason)
	_, err := s.verifyStep(adminapi.CallTableVerifyPlan, adminapi.TableVerifyRequest{})
	s.want(err != nil && strings.Contains(err.Error(), reason), "verify: got %v, want a failure with %q", err, reason)
}

// startAgain applies the remedy for a stale table, up to the snapshot.
func (s *sourceTable) startAgain(partitions int32) {
	for p := range partitions {
		_, err := s.c.DeleteRecords("t", p, -1)
		s.must(err)
	}
	s.must(s.rebuildTable(false))
	s.awaitRows(0)
}

// compactAway waits until compaction has removed the record at an offset, whether or not the table has it.
func (s *sourceTable) compactAway(offset int64) {
	s.configureTopic("table.retention.hold.bytes", "1")
	s.configureTopic("cleanup.policy", "compact", "segment.ms", "1000", "min.cleanable.dirty.ratio", "0")
	s.h.Clock.Sleep(2 * time.Second)
	s.produce(s.event("c", 9, "roll"))
	s.await("the log is compacted", func() bool { return !s.holds(0, offset) })
}

func carriesValuesOver(x *configWorld) {
	s := x.newSourceTable(1)
	s.produce(s.event("r", 1, "a"), s.event("r", 2, "b"), s.event("r", 3, unchanged), s.event("u", 2, unchanged))
	s.awaitBodies("1=a", "2=b", "3="+unchanged)
	s.blackout()
	s.produce(s.event("u", 1, unchanged), s.event("u", 2, "c"), s.event("u", 2, unchanged), s.event("u", 2, unchanged))
	s.produce(s.event("d", 3, ""), s.event("c", 4, unchanged), s.event("u", 4, unchanged), s.event("u", 3, unchanged))
	s.awaitBodies("1=a", "2=c", "3 marked", "4 marked")
	s.produce(s.event("d", 3, ""), s.event("u", 4, "d"))
	s.awaitBodies("1=a", "2=c", "4=d")
}

func carriesNothingPastCompaction(x *configWorld) {
	s := x.newSourceTable(1)
	s.produce(s.event("c", 1, "old"), s.event("c", 2, "b"))
	s.awaitBodies("1=old", "2=b")
	s.tables.down = true
	s.compactAway(s.produce(s.event("u", 1, "new"), s.event("u", 1, unchanged)))
	s.tables.down = false
	s.awaitBodies("1 marked", "2=b", "9=roll")
	s.blackout()
	s.produce(s.event("u", 2, unchanged))
	s.awaitBodies("1 marked", "2=b", "9=roll")
}

func carriesNothingPastGap(x *configWorld) {
	s := x.newSourceTable(1)
	s.produce(s.event("c", 1, "old"))
	s.awaitBodies("1=old")
	s.tables.down = true
	_, err := s.c.DeleteRecords("t", 0, s.produce(s.event("u", 1, "new"))+1)
	s.must(err)
	s.tables.down = false
	s.awaitTable("a gap", func(status adminapi.TableStatus) bool { return len(status.Gaps) == 1 })
	s.produce(s.event("u", 1, unchanged))
	s.awaitBodies("1 marked")

	wantWarnings := func(want int) {
		plan, err := s.verifyStep(adminapi.CallTableVerifyPlan, adminapi.TableVerifyRequest{})
		s.must(err)
		s.want(len(plan.Warnings) == want, "verify: got the warnings %q, want %d", plan.Warnings, want)
	}
	wantWarnings(1)
	_, err = adminapi.CallTableAcceptWarnings.Invoke(s.admin, &adminapi.TableRequest{Topic: "t"})
	s.must(err)
	wantWarnings(0)
	s.produce(s.event("u", 1, "repaired"))
	s.awaitBodies("1=repaired")
	s.produce(s.event("u", 2, unchanged))
	s.awaitBodies("1=repaired", "2 marked")
	wantWarnings(1)
}

func carriesValuesInSteps(x *configWorld) {
	s := x.newSourceTable(1)
	s.config.Memory = 64 << 20
	s.blackout()
	var updates []batch.Record
	var want []string
	for id := 10; id < 24; id++ {
		body := strings.Repeat(fmt.Sprint(id), 200<<10)
		s.produce(s.event("c", id, body))
		updates, want = append(updates, s.event("u", id, unchanged)), append(want, fmt.Sprintf("%d=%.30s", id, body))
	}
	s.awaitRows(int64(len(want)))
	s.produce(updates...)
	s.awaitBodies(want...)
}

// migrateKey changes the type of the key after three rows, and then updates one and deletes another.
func (s *sourceTable) migrateKey(keyType string) {
	s.produce(s.event("c", 1, "a"), s.event("c", 2, "b"), s.event("c", 3, "c"))
	s.awaitBodies("1=a", "2=b", "3=c")
	s.keyType = keyType
	s.produce(s.event("u", 1, "new"), s.event("u", 1, unchanged), s.event("d", 2, ""))
}

func followsWidenedKey(x *configWorld) {
	s := x.newSourceTable(1)
	s.migrateKey("int64")
	s.awaitBodies("1=new", "3=c")
	for n := range 12 { // enough commits for a merge, which indexes the keys again
		s.produce(s.event("u", 1, fmt.Sprint(n)))
		s.awaitBodies(fmt.Sprint("1=", n), "3=c")
	}
	s.must(s.rebuildTable(false))
	s.awaitBodies("1=11", "3=c")
	s.configureTopic("cleanup.policy", "compact")
	s.awaitStale("compaction would keep")
}

func pausesForCompactedKeys(x *configWorld) {
	s := x.newSourceTable(1, "cleanup.policy", "compact")
	s.migrateKey("int64")
	s.awaitStale("set cleanup.policy=delete")
	s.configureTopic("cleanup.policy", "delete")
	s.awaitBodies("1=new", "3=c")
}

func pausesAfterCompactionOfNewKeys(x *configWorld) {
	s := x.newSourceTable(1, "cleanup.policy", "compact")
	s.migrateKey("int64")
	s.awaitStale("set cleanup.policy=delete")
	s.compactAway(3)
	s.configureTopic("cleanup.policy", "delete")
	s.awaitStale("compaction has run since")
	s.configureTopic("cleanup.policy", "compact,delete")
	s.startAgain(1)
	s.produce(s.event("r", 1, "new"))
	s.awaitBodies("1=new")
}

// remembersKeyChange has compaction remove every record with a new key, which leaves the old record of a deleted one.
func remembersKeyChange(x *configWorld) {
	s := x.newSourceTable(1, "delete.retention.ms", "1000")
	s.produce(s.event("c", 1, "a"))
	s.keyType = "int64"
	tombstone := s.produce(s.tombstone(string(s.event("d", 1, "").Key)))
	s.keyType = "int32"
	s.produce(s.event("c", 2, "b"))
	s.awaitBodies("2=b")
	s.compactAway(tombstone)
	s.must(s.rebuildTable(false))
	s.awaitTable("an empty table", func(status adminapi.TableStatus) bool { return status.Rebuilt && status.Rows == 0 })
	s.awaitStale("compaction would keep")
	s.configureTopic("cleanup.policy", "delete")
	s.awaitStale("compaction has run since")
}

func pausesForKeys(partitions int32, keyType, reason string) func(*configWorld) {
	return func(x *configWorld) {
		s := x.newSourceTable(partitions)
		s.migrateKey(keyType)
		s.awaitStale(reason)
		s.must(s.rebuildTable(false))
		s.awaitTable("the end of the rebuild", func(status adminapi.TableStatus) bool { return status.Rebuilt && !status.Rebuilding })
		s.awaitStale(reason)
		s.startAgain(partitions)
		s.produce(s.event("r", 1, "new"), s.event("r", 3, "c"))
		s.awaitBodies("1=new", "3=c")
	}
}

func appliesTruncation(x *configWorld) {
	s := x.newSourceTable(1)
	s.produce(s.event("c", 1, "a"), s.event("u", 1, "b"), s.event("c", 2, unchanged))
	s.awaitBodies("1=b", "2 marked")
	s.produce(s.event("c", 3, "c"), s.event("t", 0, ""), s.event("c", 1, "d"), s.event("t", 0, ""), s.event("c", 4, "e"), s.event("u", 4, unchanged))
	s.awaitBodies("4=e")
	s.must(s.rebuildTable(false))
	s.awaitBodies("4=e")
	last := s.produce(s.event("t", 0, ""))
	s.awaitBodies()
	s.compactAway(last)
	s.must(s.rebuildTable(false))
	s.awaitBodies("9=roll")
}

func pausesForTruncation(x *configWorld) {
	s := x.newSourceTable(2)
	s.produceTo(1, s.event("c", 1, "a"))
	s.produce(s.event("t", 0, ""))
	s.awaitStale("the table is stale")
	s.startAgain(2)
}

// oldRulesCatalog creates tables as release 0.3.0 has done, without the property that selects the newer rules.
type oldRulesCatalog struct{ iceberg.Catalog }

func (c oldRulesCatalog) Create(
	id iceberg.Identifier, def iceberg.Definition, timeout time.Duration,
) (iceberg.Table, error) {
	delete(def.Properties, "millrace.rules")
	return c.Catalog.Create(id, def, timeout)
}

// keepsOldRules has a table of 0.3.0 take the events as bytes, since its rules read no schema in a record.
func keepsOldRules(x *configWorld) {
	backend := x.tables.backend()
	backend.Catalog = oldRulesCatalog{&icebergtest.Catalog{Wall: func() time.Time { return time.Unix(1e9, 0) }}}
	x.config.Tables, x.externalCatalog = backend, backend.Catalog
	x.blackout()
	x.must(x.awaitBrokers())
	x.c.Close()
	s := x.newSourceTable(1)
	s.produce(s.event("c", 1, "a"))
	s.awaitOffsets(0)
	s.keyType = "int64"
	s.produce(s.event("u", 1, "b"))
	s.awaitBodies("0", "0")
	s.must(s.rebuildTable(false))
	s.awaitBodies("0", "0")
	s.configureTopic(config.TableEnvelope, "debezium")
	s.awaitTableState(adminapi.TablePaused, "table.envelope=debezium")
	s.must(s.rebuildTable(false))
	s.awaitBodies("1=b")
}

func rebuildsLostTable(x *configWorld) {
	s := x.newSourceTable(1)
	s.produce(s.event("c", 1, "a"))
	s.awaitBodies("1=a")
	name := strings.TrimPrefix(s.awaitRows(1).MetadataLocation, tableURL+"/")
	s.must(s.tables.Delete(name, s.h.Clock.Now().Add(time.Minute)))
	s.blackout()
	s.awaitTableState(adminapi.TablePaused, "missing or corrupt")
	s.must(s.rebuildTable(false))
	s.awaitBodies("1=a")
}

func obeysTableEnvelope(x *configWorld) {
	s := x.newSourceTable(1)
	s.produce(s.event("c", 1, "a"), s.event("d", 1, ""))
	s.awaitOffsets()
	s.set("none")
	s.awaitTableState(adminapi.TablePaused, "table.envelope=auto")
	s.must(s.rebuildTable(false))
	s.awaitOffsets(1)
}

func loseLargeValue(x *configWorld) func() {
	s := x.newSourceTable(1)
	s.produce(s.event("c", 1, unchanged))
	return func() { s.produce(s.event("r", 1, "a")) }
}
