package simtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition/batch"
	"millrace/sim"
)

var tableLifecycleCases = map[string]dynamicCase{
	"retention waits":                {nodes: 3, replicas: 3, run: tableHoldsRetention},
	"tiered retention waits":         {tiered: true, run: tableHoldsTieredRetention},
	"a low disk ends the hold":       {run: tableYieldsToLowDisk},
	"tombstones wait":                {nodes: 3, replicas: 3, run: tableHoldsTombstones},
	"compaction waits":               {nodes: 3, replicas: 3, run: tableHoldsCompaction},
	"compaction waits for upserts":   {run: upsertsHoldCompaction},
	"compaction exceeds the hold":    {run: compactionExceedsHold},
	"compaction without a hold":      {run: compactionIgnoresZeroHold},
	"compaction on a low disk":       {run: compactionYieldsToLowDisk},
	"superseded records need rows":   {run: verifyMissesSupersededRows},
	"the purge waits":                {run: tableDelaysPurge},
	"gaps are accepted":              {run: tableGapsNeedAcceptance},
	"a stopped table has a gap":      {run: stoppedTableHasGap},
	"rows without a timestamp stay":  {run: tableKeepsUndatedRows},
	"rows expire":                    {run: obeysTableRowRetention},
	"partitioning by columns":        {run: obeysTablePartitionColumns},
	"not with upserts":               {run: tableLifecycleRefusesUpserts},
	"drop":                           {run: tableIsDropped},
	"drop keeping the files":         {run: tableIsDroppedWithoutFiles},
	"names that differ only in case": {run: tableRefusesSameName},
	"rollback of a rebuild":          {run: tablePausesBeforeRebuild},
	"rollback of a raw rebuild":      {run: tableWithoutColumnsUndoesRebuild},
	"disabled past a tombstone":      {run: disabledUpsertsPause},
	"rollback past a tombstone":      {run: rolledBackUpsertsPause},
	"stalled before a tombstone":     {run: stalledUpsertsContinue},
}

func runTableLifecycle(name string) error {
	return tableLifecycleCases[name].runFor(catalog.ResourceTopic, "t", config.TableEnable)
}

func TestTableLifecycle(t *testing.T) {
	for name := range tableLifecycleCases {
		t.Run(name, func(t *testing.T) {
			if err := runTableLifecycle(name); err != nil {
				t.Error(err)
			}
		})
	}
}

// stallTable gives t a table with its first record, which takes no more until the bucket is up again.
func (x *configWorld) stallTable(configs ...string) {
	x.enableTable(configs...)
	x.awaitRows(1)
	x.h.Clock.Sleep(time.Second)
	x.tables.down = true
}

func (x *configWorld) acceptGaps() int64 {
	r, err := adminapi.CallTableAcceptGaps.Invoke(x.admin, &adminapi.TableRequest{Topic: "t"})
	x.must(err)
	return r.Offsets
}

func (x *configWorld) dropTable(keepFiles bool) error {
	_, err := adminapi.CallTableDrop.Invoke(x.admin, &adminapi.TableDropRequest{Topic: "t", KeepFiles: keepFiles})
	return err
}

func (x *configWorld) metadata() *catalog.Image {
	return x.started[0].Gateway().Metadata().(*catalog.Image)
}

func (x *configWorld) deletedTopics() int { return x.metadata().Deleted.Len() }

// tableHoldsRetention holds the second partition, whose offset in the table differs from that of the first.
func tableHoldsRetention(x *configWorld) {
	x.stallTable()
	held := x.produceTo(1, x.record("held", 1))
	x.configureTopic("retention.ms", "1000")
	x.await("the record that the table has is deleted", func() bool { return !x.holds(0, 0) })
	x.blackout()
	x.h.Clock.Sleep(time.Minute)
	x.want(x.holds(1, held), "got a deletion of a record that the table lacks, want none")
	x.tables.down = false
	x.awaitRows(2)
	x.await("the held record is deleted", func() bool { return !x.holds(1, held) })
	x.wantTableKeys("first", "held")
}

func tableHoldsTieredRetention(x *configWorld) {
	x.stallTable()
	x.tier("local.retention.bytes", "0")
	offset := x.offload(1)
	x.configureTopic("retention.ms", "1000")
	x.h.Clock.Sleep(time.Minute)
	x.want(x.fetches(offset), "got a deletion of a tiered record that the table lacks, want none")
	x.tables.down = false
	s := x.awaitTable("no lag", func(s adminapi.TableStatus) bool { return s.State == adminapi.TableActive && s.Lag == 0 })
	x.want(len(s.Gaps) == 0, "got the gaps %v, want none", s.Gaps)
	x.await("the tiered record is deleted", func() bool { return !x.fetches(offset) })
}

func obeysTableHold(x *configWorld) {
	x.stallTable("segment.ms", "1000")
	x.h.Clock.Sleep(2 * time.Second)
	older := x.produce(x.record("older", 1000))
	x.h.Clock.Sleep(2 * time.Second)
	newer := x.produce(x.record("newer", 1000))
	x.configureTopic("retention.ms", "1000")
	x.h.Clock.Sleep(time.Minute)
	x.want(x.holds(0, older), "got a deletion within the default limit, want none")
	x.set("1500")
	x.await("the older segment is deleted", func() bool { return !x.holds(0, older) })
	x.want(x.holds(0, newer), "got a deletion of the segment that fits the limit, want none")
	x.awaitTable("a warning", func(s adminapi.TableStatus) bool { return len(s.Warnings) == 1 })
}

func tableYieldsToLowDisk(x *configWorld) {
	const high = 64 << 20
	x.config.ReserveHigh, x.config.ReserveLow = high, high/2
	x.blackout()
	x.stallTable("retention.ms", "1000")
	held := x.produce(x.record("held", 1))
	x.h.Clock.Sleep(time.Minute)
	x.want(x.holds(0, held), "got a deletion on an empty disk, want none")
	x.brokers[0].SetCapacity(x.brokers[0].Used() + high*3/2)
	x.h.Clock.Sleep(3 * time.Second)
	x.want(!x.holds(0, held), "got a record beyond its retention on a low disk, want it deleted")
	x.produce(x.record("accepted", 1))
}

// tableHoldsTombstones exceeds the hold, beyond which only tombstones wait.
func tableHoldsTombstones(x *configWorld) {
	x.stallTable("table.retention.hold.bytes", "1")
	x.configureTopic("cleanup.policy", "compact", "segment.ms", "1000", "min.cleanable.dirty.ratio", "0", "delete.retention.ms", "1000")
	tombstone := x.produce(x.record("first", -1))
	x.roll(0)
	x.await("the log is compacted", func() bool { return !x.holds(0, 0) })
	x.h.Clock.Sleep(2 * time.Minute)
	x.want(x.holds(0, tombstone), "got a removal of a tombstone that the table lacks, want none")
	x.tables.down = false
	x.awaitRows(3)
	x.await("the tombstone is removed", func() bool { return !x.holds(0, tombstone) })
}

func tableDelaysPurge(x *configWorld) {
	x.stallTable("table.commit.interval.ms", "3600000")
	x.produce(x.record("last", 1))
	x.must(x.c.DeleteTopic("t"))
	x.blackout()
	x.awaitTableState(adminapi.TableStopped, "the bucket is down")
	err := x.dropTable(false)
	x.want(err != nil && strings.Contains(err.Error(), "last records"), "drop: got %v, want a refusal", err)
	x.must(x.createTopic("t", 1))
	x.produce(x.record("of the new topic", 1))
	x.tables.down = false
	took := x.took(func() { x.await("the topic is purged", func() bool { return x.deletedTopics() == 0 }) })
	x.want(took < 10*time.Second, "got the purge %v after the bucket's return, want it within 10 s", took)
	x.wantTableKeys("first", "last")
	warnings := x.awaitTableState(adminapi.TableStopped, "").Warnings
	x.want(len(warnings) == 0, "got the warnings %q for a complete table, want none", warnings)
	x.await("the documents of the purged topic are deleted", func() bool { return len(x.tableHolds()) == 0 })
}

func (x *configWorld) tableHolds() (keys []string) {
	for key := range x.metadata().Documents.All {
		if strings.HasPrefix(string(key), catalog.TableOffsets) || strings.HasPrefix(string(key), catalog.TableFinished) {
			keys = append(keys, string(key))
		}
	}
	return keys
}

func obeysTableDeletionWait(x *configWorld) {
	x.set("60000")
	x.stallTable()
	x.produce(x.record("lost", 1))
	x.must(x.c.DeleteTopic("t"))
	took := x.took(func() { x.await("the topic is purged", func() bool { return x.deletedTopics() == 0 }) })
	x.want(took > 55*time.Second && took < 65*time.Second, "got the purge after %v, want a minute", took)
	x.tables.down = false
	x.blackout()
	warnings := x.awaitTableState(adminapi.TableStopped, "deleted").Warnings
	const gap = "may lack partition 0 from offset 1"
	x.want(len(warnings) == 1 && strings.Contains(warnings[0], gap), "got the warnings %q, want %q", warnings, gap)
}

func tableGapsNeedAcceptance(x *configWorld) {
	lose := func(rows int64) {
		x.tables.down = true
		_, err := x.c.DeleteRecords("t", 0, x.produce(x.record("lost", 1))+1)
		x.must(err)
		x.produce(x.record("kept", 1))
		x.tables.down = false
		s := x.awaitRows(rows)
		x.want(s.UnacceptedOffsets == 1, "got %d unaccepted offsets, want 1", s.UnacceptedOffsets)
	}
	x.stallTable()
	for rows := int64(2); rows <= 3; rows++ {
		lose(rows)
		first, again := x.acceptGaps(), x.acceptGaps()
		x.want(first == 1 && again == 0, "got %d and then %d accepted offsets, want 1 and 0", first, again)
	}
	x.must(x.rebuildTable(false))
	s := x.awaitRows(1)
	x.want(s.UnacceptedOffsets == 4 && s.Rebuilt && len(s.Tags) == 1, "after a rebuild: got %+v, want 4 unaccepted offsets and a tag", s)
}

func stoppedTableHasGap(x *configWorld) {
	x.enableTable()
	x.awaitRows(1)
	x.set("false")
	x.h.Clock.Sleep(time.Minute)
	lost := x.produce(x.record("lost", 1))
	x.produce(x.record("pending", 1), x.record("pending", 1))
	_, err := x.c.DeleteRecords("t", 0, lost+1)
	x.must(err)
	got := x.verifyPage().TableComparison
	x.want(got.UnacceptedOffsets == 1 && got.Pending == 2, "got %+v, want 1 unaccepted and 2 pending offsets", got)
}

func tableKeepsUndatedRows(x *configWorld) {
	x.produce(batch.Record{Key: []byte("undated"), Timestamp: -1})
	x.enableTable()
	x.awaitRows(2)
	x.configureTopic("table.retention.ms", "1000")
	x.awaitTable("a warning", func(s adminapi.TableStatus) bool { return strings.Contains(fmt.Sprint(s), "have no timestamp") })
	x.h.Clock.Sleep(time.Minute)
	x.wantTableKeys("undated")
}

func tableIsDropped(x *configWorld) {
	x.alter(catalog.ResourceBroker, "", config.RemoteGrace, "60000")
	x.enableTable()
	old := x.awaitRows(1)
	x.wantCode("drop while enabled", x.dropTable(false), wire.ErrInvalidRequest)
	foreign := strings.TrimPrefix(old.Location, tableURL+"/") + "/data/notes.txt"
	x.must(x.tables.Put(foreign, []byte("of a user"), false, 0))
	x.set("false")
	x.must(x.dropTable(false))
	x.wantCode("drop again", x.dropTable(false), wire.ErrUnknownTopicOrPartition)
	before := len(x.tableObjects("tables/"))
	x.brokers[0].Crash(sim.Power)
	x.boot(0)
	x.h.Clock.Sleep(30 * time.Second)
	x.want(len(x.tableObjects("tables/")) == before, "got deletions within the grace period after a start, want none")
	x.await("only the user's file is left", func() bool {
		left := slices.Concat(x.tableObjects("tables/"), x.tableObjects("topics/"))
		return len(left) == 1 && left[0].Name == foreign
	})
	x.set("true")
	x.want(x.awaitRows(1).UUID != old.UUID, "got the dropped table again, want a new one")
	x.await("the decision is carried out", func() bool { return !x.metadata().HasDocument("tables/dropped/" + old.UUID) })
	x.wantTableKeys("first")
}

func tableIsDroppedWithoutFiles(x *configWorld) {
	x.enableTable()
	x.awaitRows(1)
	x.set("false")
	before := x.tableObjects("tables/")
	x.must(x.dropTable(true))
	x.h.Clock.Sleep(10 * time.Minute)
	x.wantKept(before, x.tableObjects("tables/"))
	_, err := adminapi.CallTableLoad.Invoke(x.admin, &adminapi.TableRequest{Topic: "t"})
	x.wantCode("load", err, wire.ErrUnknownTopicOrPartition)
}

func tableRefusesSameName(x *configWorld) {
	x.must(x.c.CreateTopic("T", 1, config.TableEnable, "true"))
	x.h.Clock.Sleep(30 * time.Second)
	x.enableTable()
	s := x.awaitTableState(adminapi.TablePaused, "the table T exists")
	x.want(len(s.Warnings) == 1, "got the warnings %q, want one about the name", s.Warnings)
	x.alter(catalog.ResourceTopic, "T", config.TableEnable, "false")
	_, err := adminapi.CallTableDrop.Invoke(x.admin, &adminapi.TableDropRequest{Topic: "T"})
	x.must(err)
	x.awaitRows(1)
}

func obeysTableRowRetention(x *configWorld) {
	const day = 86_400_000
	noon := x.h.Clock.Wall().UnixMilli()/day*day - day/2
	at := func(key string, timestamp int64) batch.Record {
		return batch.Record{Key: []byte(key), Timestamp: timestamp}
	}
	x.produce(at("old", noon-day), at("beside a young one", noon-day/4), at("young", noon+day/4))
	x.enableTable()
	x.awaitRows(4)
	x.configureTopic("table.retention.ms", fmt.Sprint(x.h.Clock.Wall().UnixMilli()-noon), "table.snapshot.retention.ms", "0")
	x.awaitRows(3)
	x.wantTableKeys("first", "beside a young one", "young")
	x.await("the file is deleted", func() bool { return strings.Count(fmt.Sprint(x.tableObjects("tables/")), ".parquet") == 2 })
	x.configureTopic("table.retention.ms", "1000")
	x.awaitRows(0)
	x.configureTopic("table.retention.ms", "-1")
	x.must(x.rebuildTable(false))
	x.awaitRows(4)
}

func obeysTablePartitionColumns(x *configWorld) {
	for _, invalid := range []string{"a:bucket", "a:bucket:0", "a,a:day", "kafka_timestamp:month", "a.b", "a,,b", "a,b,c,d,e"} {
		x.wantCode(invalid, x.tryAlter(catalog.ResourceTopic, "t", config.TablePartitionColumns, invalid), wire.ErrInvalidConfig)
	}
	x.enableTable(config.TablePartitionColumns, "kafka_partition, kafka_key:bucket:2, absent, kafka_value")
	s := x.awaitRows(1)
	want := []string{"day(kafka_timestamp)", "identity(kafka_partition)", "bucket[2](kafka_key)"}
	x.want(slices.Equal(s.PartitionedBy, want) && len(s.Warnings) == 2, "got %q with the warnings %q, want %q and two", s.PartitionedBy, s.Warnings, want)
	keys := []string{"first"}
	for i := range int32(40) {
		keys = append(keys, fmt.Sprint(i%5))
		x.produceTo(i%2, x.record(fmt.Sprint(i%5), 1))
		s = x.awaitRows(int64(len(keys)))
	}
	x.want(s.Files < 40, "got %d files, want some merged", s.Files)
	x.wantTableKeys(keys...)
}

func tableLifecycleRefusesUpserts(x *configWorld) {
	x.configureTopic(config.TableMode, "upsert")
	for _, name := range []string{"table.retention.ms", config.TablePartitionColumns} {
		x.wantCode(name, x.tryAlter(catalog.ResourceTopic, "t", name, "1"), wire.ErrInvalidConfig)
	}
}
