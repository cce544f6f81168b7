package simtest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/backend/parquetfile"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/icebergtest"
	"millrace/internal/table/tablebackend"
	"millrace/internal/table/tabledata"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition/batch"
)

func TestUpsertTables(t *testing.T) {
	for name, c := range map[string]dynamicCase{
		"null keys and a restart":          {run: upsertsKeepNullKeys},
		"refusals":                         {run: upsertsRefuse},
		"verify":                           {run: verifyAppliesDeletes},
		"verify in pages":                  {run: verifyJoinsPages},
		"partitions added in another mode": {run: upsertsPauseForPartitions},
		"compaction by default":            {run: upsertsPauseForCompaction},
	} {
		t.Run(name, func(t *testing.T) {
			if err := c.runFor(catalog.ResourceTopic, "t", config.TableMode); err != nil {
				t.Error(err)
			}
		})
	}
}

func (x *configWorld) tombstone(key string) batch.Record {
	r := x.record(key, 0)
	r.Value = nil
	return r
}

// tableMetadata loads t's table from its catalog.
func (x *configWorld) tableMetadata() *iceberg.Metadata {
	if x.externalCatalog != nil {
		table, err := x.externalCatalog.Load(iceberg.Identifier{Namespace: "millrace", Name: "t"}, time.Minute)
		x.must(err)
		return table.Metadata
	}
	loaded, err := adminapi.CallTableLoad.Invoke(x.admin, &adminapi.TableRequest{Topic: "t"})
	x.must(err)
	m, err := iceberg.ParseMetadata(loaded.Metadata)
	x.must(err)
	return m
}

// readTable visits the live rows of t's table. A column that it lacks is null.
func (x *configWorld) readTable(visit func(column func(name string) tabledata.Value)) {
	m := x.tableMetadata()
	reader := icebergtest.Reader{Bucket: &x.tables, URL: tableURL, Files: parquetfile.Files{}}
	x.must(reader.Rows(m, func(row tabledata.Row) {
		visit(func(name string) (v tabledata.Value) {
			if at := tabledata.ColumnIndex(m.CurrentSchema(), name); at >= 0 {
				v = row[at]
			}
			return v
		})
	}))
}

// awaitOffsets waits for t's table in the built-in catalog to have exactly the rows of some offsets.
func (x *configWorld) awaitOffsets(want ...int64) adminapi.TableStatus {
	status := x.awaitRows(int64(len(want)))
	var got []int64
	x.readTable(func(column func(string) tabledata.Value) { got = append(got, column(tabledata.OffsetColumn).Int) })
	slices.Sort(got)
	x.want(slices.Equal(got, want), "got the rows of the offsets %v, want %v", got, want)
	return status
}

func obeysTableMode(x *configWorld) {
	x.enableTable()
	x.produce(x.record("a", 1), x.record("a", 1), x.tombstone("first"))
	x.awaitOffsets(0, 1, 2, 3)
	x.set("upsert")
	x.awaitTableState(adminapi.TablePaused, "written with table.mode=append")
	x.must(x.rebuildTable(false))
	x.awaitOffsets(2)
	x.set("append")
	x.awaitTableState(adminapi.TablePaused, "millrace table rebuild t")
	x.set("upsert")
	x.produce(x.record("a", 1))
	x.awaitOffsets(4)
	x.set("append")
	x.must(x.rebuildTable(false))
	x.awaitOffsets(0, 1, 2, 3, 4)
}

func obeysTableKey(x *configWorld) {
	x.enableTable(config.TableMode, "upsert")
	x.produce(x.record("\x00\x00\x00\x00\x01k", 1), x.record("\x00\x00\x00\x00\x02k", 1))
	x.awaitOffsets(0, 1, 2)
	x.set("payload")
	x.awaitTableState(adminapi.TablePaused, "table.key=auto")
	x.must(x.rebuildTable(false))
	x.awaitOffsets(0, 2)
	x.produce(x.tombstone("\x00\x00\x00\x00\x03k"))
	x.awaitOffsets(0)
}

func upsertsKeepNullKeys(x *configWorld) {
	x.enableTable(config.TableMode, "upsert")
	keyless := x.record("", 1)
	keyless.Key = nil
	x.produce(keyless, x.record("", 1), keyless)
	x.awaitOffsets(0, 1, 2, 3)
	x.blackout()
	keyless.Value = nil
	x.produce(keyless, x.tombstone(""), x.record("first", 1))
	s := x.awaitOffsets(1, 3, 4, 6)
	x.want(s.ErrorRows == 3, "got %d error rows, want the 3 without a key", s.ErrorRows)
}

func upsertsRefuse(x *configWorld) {
	alter := func(name, value string) error { return x.tryAlter(catalog.ResourceTopic, "t", name, value) }
	x.wantCode("payload keys without upserts", alter("table.key", "payload"), wire.ErrInvalidConfig)
	x.wantCode("an envelope without upserts", alter(config.TableEnvelope, "none"), wire.ErrInvalidConfig)
	x.set("upsert")
	x.configureTopic(config.TableEnvelope, "debezium")
	x.wantCode("change events without decoding", alter("table.columns", "raw"), wire.ErrInvalidConfig)
	x.wantCode("partitioning", alter("table.partitioning", "hour"), wire.ErrInvalidConfig)
	x.wantCode("no wait for tombstones", alter("table.retention.hold.bytes", "0"), wire.ErrInvalidConfig)
	x.configureTopic("table.key", "payload")
	x.wantCode("payload keys and compaction", alter("cleanup.policy", "compact"), wire.ErrInvalidConfig)
	grow := &wire.CreatePartitionsRequest{TimeoutMs: 1000, Topics: []wire.CreatePartitionsRequestTopic{{Name: "t", Count: 9}}}
	response, err := x.c.Do(x.c.Any(), grow)
	x.must(err)
	got := response.(*wire.CreatePartitionsResponse).Results[0].ErrorCode
	x.want(got == wire.ErrPolicyViolation, "more partitions: got %v, want %v", got, wire.ErrPolicyViolation)
}

func upsertsPauseForPartitions(x *configWorld) {
	x.enableTable(config.TableMode, "upsert")
	x.awaitRows(1)
	x.set("append")
	_, err := x.c.Do(x.c.Any(), &wire.CreatePartitionsRequest{TimeoutMs: 1000, Topics: []wire.CreatePartitionsRequestTopic{{Name: "t", Count: 9}}})
	x.must(err)
	x.set("upsert")
	x.awaitTableState(adminapi.TablePaused, "partitions have grown")
	x.must(x.rebuildTable(false))
	x.produce(x.record("a", 1))
	x.awaitOffsets(0, 1)
}

func upsertsPauseForCompaction(x *configWorld) {
	x.enableTable(config.TableMode, "upsert", "table.key", "payload")
	x.awaitRows(1)
	x.alter(catalog.ResourceBroker, "", "log.cleanup.policy", "compact")
	x.produce(x.record("a", 1))
	x.awaitTableState(adminapi.TablePaused, "needs cleanup.policy=delete")
	x.configureTopic("cleanup.policy", "delete")
	x.awaitOffsets(0, 1)
}

func (x *configWorld) verifyStep(call adminapi.Call[adminapi.TableVerifyRequest, adminapi.TableVerifyResponse], q adminapi.TableVerifyRequest) (*adminapi.TableVerifyResponse, error) {
	q.Topic, q.Token = "t", fmt.Sprint(x.h.Clock.Now())
	for {
		if r, err := call.Invoke(x.admin, &q); err != nil || !r.Running {
			return r, err
		}
	}
}

// verifyPage verifies partition 0 of t's table, in one page.
func (x *configWorld) verifyPage() *adminapi.TableVerifyResponse {
	plan, err := x.verifyStep(adminapi.CallTableVerifyPlan, adminapi.TableVerifyRequest{})
	x.must(err)
	page, err := x.verifyStep(adminapi.CallTableVerifyPage, adminapi.TableVerifyRequest{Identity: plan.Identity, Ranges: plan.Ranges[:1]})
	x.must(err)
	return page
}

// verifyInPages verifies partition 0 as the command line does, and calls between after the first page.
func (x *configWorld) verifyInPages(between func()) string {
	plan, err := x.verifyStep(adminapi.CallTableVerifyPlan, adminapi.TableVerifyRequest{})
	x.must(err)
	q := adminapi.TableVerifyRequest{Identity: plan.Identity, Ranges: plan.Ranges[:1], ListKeys: plan.ListKeys}
	check, pages := adminapi.TableKeyCheck{Planned: plan.Ranges[0]}, 0
	for ; len(q.Ranges) > 0; pages++ {
		page, err := x.verifyStep(adminapi.CallTableVerifyPage, q)
		x.must(err)
		check.Result.Add(page.TableComparison)
		x.want(len(page.Keys) == 1, "page %d: got %d lists of keys, want 1", pages, len(page.Keys))
		check.Add(page.Keys[0])
		q.Ranges = page.Ranges
		if pages == 0 {
			between()
		}
	}
	x.must(check.Finish(func(r adminapi.TableRange) (*adminapi.TableVerifyResponse, error) {
		q.Ranges = []adminapi.TableRange{r}
		return x.verifyStep(adminapi.CallTableVerifyKeys, q)
	}))
	return fmt.Sprintf("%d pages: %d missing, %d unexpected", pages, check.Result.Missing, check.Result.Unexpected)
}

// verifyJoinsPages has each key's records in the first and the last page.
func verifyJoinsPages(x *configWorld) {
	x.config.Memory = 64 << 20
	x.useExternalCatalog()
	x.enableTable(config.TableMode, "upsert", "table.merge.enable", "false")
	x.produce(x.record("replaced", 1), x.record("deleted", 1))
	x.awaitRows(3)
	for range 3 {
		x.produce(slices.Repeat([]batch.Record{x.record("filler", 1)}, 4000)...)
	}
	x.produce(x.record("replaced", 1), x.tombstone("deleted"), x.record("late", 1))
	x.awaitRows(4)
	wantResult := func(want string, between func()) {
		got := x.verifyInPages(between)
		x.want(got == want, "verify: got %s, want %s", got, want)
	}
	wantResult("2 pages: 0 missing, 0 unexpected", func() {
		x.produce(x.tombstone("late"), x.tombstone("filler"))
		x.awaitRows(2)
	})
	x.keepManifests(isData)
	wantResult("2 pages: 0 missing, 12003 unexpected", func() {})
	x.keepManifests(isNone)
	wantResult("2 pages: 2 missing, 0 unexpected", func() {})
}

func (x *configWorld) compareTable() string {
	page := x.verifyPage()
	return fmt.Sprintf("%d matched, %d missing, %d unexpected", page.Matched, page.Missing, page.Unexpected)
}

// verifyAppliesDeletes has another engine drop the delete files, and then the data files.
func verifyAppliesDeletes(x *configWorld) {
	x.useExternalCatalog()
	x.enableTable(config.TableMode, "upsert")
	x.produce(x.record("a", 1), x.record("b", 1))
	x.awaitRows(3)
	x.produce(x.record("a", 1), x.tombstone("b"))
	x.awaitRows(2)
	wantResult := func(want string) {
		got := x.compareTable()
		x.want(got == want, "verify: got %s, want %s", got, want)
	}
	wantResult("2 matched, 0 missing, 0 unexpected")
	x.keepManifests(isData)
	wantResult("4 matched, 0 missing, 2 unexpected")
	x.keepManifests(isNone)
	wantResult("0 matched, 2 missing, 0 unexpected")
}

func isData(m iceberg.ManifestFile) bool { return m.Content == iceberg.Data }
func isNone(iceberg.ManifestFile) bool   { return false }

// keepManifests has another engine drop the other manifests of t's table in the external catalog.
func (x *configWorld) keepManifests(keep func(iceberg.ManifestFile) bool) {
	user := icebergtest.User{Bucket: &x.tables, URL: tableURL, Table: iceberg.Identifier{Namespace: "millrace", Name: "t"},
		Catalog: x.config.Tables.(*tablebackend.Backend).Catalog.(*icebergtest.Catalog)}
	table, err := user.Catalog.Load(user.Table, 0)
	x.must(err)
	head, _ := table.Metadata.Head()
	manifests, _, err := user.Scan(head)
	x.must(err)
	x.must(user.AddSnapshot("replace", slices.DeleteFunc(manifests, func(m iceberg.ManifestFile) bool { return !keep(m) })))
}
