package simtest_test

import (
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/icebergtest"
	"millrace/internal/table/tablebackend"
	"millrace/node/config"
)

// saveHead returns a function with which a user takes t's table in the external catalog back to its present snapshot.
func (x *configWorld) saveHead() (rollBack func()) {
	user := icebergtest.User{
		Table:   iceberg.Identifier{Namespace: "millrace", Name: "t"},
		Catalog: x.config.Tables.(*tablebackend.Backend).Catalog.(*icebergtest.Catalog),
	}
	table, err := user.Catalog.Load(user.Table, 0)
	x.must(err)
	return func() { x.must(user.Update(table.Metadata.SetHead(table.Metadata.CurrentSnapshotID))) }
}

func tablePausesBeforeRebuild(x *configWorld) {
	x.useExternalCatalog()
	x.enableTable(config.TableMode, "upsert")
	s := &sourceTable{x, "int32"}
	x.produce(s.event("c", 1, "a"))
	x.awaitRows(2)
	beforeRebuild := x.saveHead()
	x.produce(s.event("c", 2, "b"))
	x.must(x.rebuildTable(false))
	x.awaitRows(3)
	afterRebuild := x.saveHead()
	x.produce(s.event("c", 3, "c"))
	x.awaitRows(4)

	beforeRebuild()
	x.awaitTableState(adminapi.TablePaused, "a rebuild has dropped")
	afterRebuild()
	x.awaitRows(4)
	beforeRebuild()
	x.awaitTableState(adminapi.TablePaused, "a rebuild has dropped")
	x.must(x.rebuildTable(false))
	x.awaitRows(4)
}

func tableWithoutColumnsUndoesRebuild(x *configWorld) {
	x.useExternalCatalog()
	x.enableTable()
	x.awaitRows(1)
	beforeRebuild := x.saveHead()
	_, err := x.c.DeleteRecords("t", 0, 1)
	x.must(err)
	x.must(x.rebuildTable(false))
	x.awaitRows(0)
	beforeRebuild()
	x.produce(x.record("second", 1))
	x.awaitRows(2)
}

// compactUpserts gives t an upsert table with its first record, and tombstones that expire after a second.
func (x *configWorld) compactUpserts() {
	x.enableTable(config.TableMode, "upsert", "cleanup.policy", "compact", "segment.ms", "1000",
		"min.cleanable.dirty.ratio", "0", "delete.retention.ms", "1000")
	x.awaitRows(1)
}

// expireTombstone deletes a key, adds the key roll, and waits until compaction has removed the tombstone.
func (x *configWorld) expireTombstone(key string) {
	tombstone := x.produce(x.tombstone(key))
	x.roll(0)
	x.await("the tombstone is removed", func() bool { return !x.holds(0, tombstone) })
}

func disabledUpsertsPause(x *configWorld) {
	x.compactUpserts()
	x.configureTopic(config.TableEnable, "false")
	x.produce(x.record("a", 1))
	x.h.Clock.Sleep(10 * time.Second)
	x.enableTable()
	x.awaitRows(2)

	x.configureTopic(config.TableEnable, "false")
	x.expireTombstone("first")
	x.enableTable()
	x.awaitTableState(adminapi.TablePaused, "may keep deleted rows")
	x.blackout()
	x.awaitTableState(adminapi.TablePaused, "may keep deleted rows")
	got := x.acceptGaps()
	x.want(got == 1, "got %d accepted offsets, want that of the tombstone", got)
	x.awaitRows(3)

	x.configureTopic(config.TableEnable, "false")
	x.expireTombstone("a")
	x.enableTable()
	x.awaitTableState(adminapi.TablePaused, "may keep deleted rows")
	x.must(x.rebuildTable(false))
	x.awaitOffsets(5)
}

func rolledBackUpsertsPause(x *configWorld) {
	x.useExternalCatalog()
	x.compactUpserts()
	rollBack := x.saveHead()
	x.expireTombstone("first")
	rollBack()
	x.awaitTableState(adminapi.TablePaused, "may keep deleted rows")
	x.blackout()
	x.awaitTableState(adminapi.TablePaused, "may keep deleted rows")
	x.must(x.rebuildTable(false))
	x.awaitRows(1)
	got, want := x.compareTable(), "1 matched, 0 missing, 0 unexpected"
	x.want(got == want, "verify: got %s, want %s", got, want)
}

// stalledUpsertsContinue has the table fall behind for longer than delete.retention.ms, while a tombstone waits.
func stalledUpsertsContinue(x *configWorld) {
	x.compactUpserts()
	x.stallTable("table.retention.hold.bytes", "1")
	x.produce(x.tombstone("first"))
	x.roll(0)
	x.await("the log is compacted", func() bool { return !x.holds(0, 0) })
	x.blackout()
	x.tables.down = false
	x.awaitOffsets(2)
}
