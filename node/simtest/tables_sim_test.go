package simtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/iceberg/icebergtest"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	_ "millrace/node/tablefeature"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
)

func TestTables(t *testing.T) {
	for name, c := range map[string]dynamicCase{
		"read committed from tiered storage": {tiered: true, run: tableReadsCommitted},
		"scattered timestamps":               {run: tableSortsDays},
		"gap":                                {run: tableAnnouncesGap},
		"recreated topic":                    {run: tableOutlivesTopic},
		"copied cluster":                     {run: tableRefusesCopy(false)},
		"copied cluster, external catalog":   {run: tableRefusesCopy(true)},
		"fresh copy beside the original":     {run: tableRefusesFreshCopy},
		"take-over":                          {run: tableKeepsRowsInTakeOver},
		"record beyond the memory limit":     {run: tableRefusesHugeRecord},
		"truncated log":                      {run: tablePausesAfterTruncation},
		"drill":                              {run: tablePausesInDrill},
		"storage that is not shared":         {nodes: 3, run: tableNeedsSharedStorage},
		"many tables and a failover":         {nodes: 3, replicas: 3, run: tablesSurviveFailover},
		"authorization":                      {run: tableNeedsRead},
	} {
		t.Run(name, func(t *testing.T) {
			if err := c.runFor(catalog.ResourceTopic, "t", config.TableEnable); err != nil {
				t.Error(err)
			}
		})
	}
}

func (x *configWorld) rebuildTable(takeOver bool) error {
	_, err := adminapi.CallTableRebuild.Invoke(x.admin, &adminapi.TableRebuildRequest{Topic: "t", TakeOver: takeOver})
	return err
}

func (x *configWorld) useExternalCatalog() {
	backend := x.tables.backend()
	backend.Catalog = &icebergtest.Catalog{Wall: func() time.Time { return time.Unix(1e9, 0) }}
	x.config.Tables = backend
	x.blackout()
}

// saveDisk returns a function that takes the only broker back to its present data directory.
func (x *configWorld) saveDisk() (restore func()) {
	n := x.brokers[0]
	n.Crash(sim.Power)
	saved := n.CopyDisk()
	x.boot(0)
	return func() {
		n.Crash(sim.Power)
		n.RestoreDisk(saved)
		x.boot(0)
	}
}

func tableReadsCommitted(x *configWorld) {
	p := client.NewTransactor(x.c, client.TransactorOptions{ID: "x", Library: client.LibrdkafkaTransacts, Timeout: 10 * time.Minute,
		Patience: 10 * time.Second, Producer: client.ProducerOptions{InFlight: 1, Delivery: time.Minute, Done: func(*client.Batch) {}}})
	x.must(p.Init())
	send := func(key string) {
		p.Begin()
		x.must(p.Send(&client.Batch{Topic: "t", Records: []client.Record{{Key: []byte(key), Timestamp: x.h.Clock.Wall().UnixMilli()}}}))
		x.must(p.Flush())
	}
	send("aborted")
	x.must(p.End(false))
	x.tier("local.retention.bytes", "0")
	x.offload(1)
	send("open")
	x.enableTable()
	s := x.awaitRows(2)
	x.want(s.Partitions[0].OpenTransaction, "got %+v, want an open transaction", s.Partitions[0])
	x.must(p.End(true))
	x.awaitRows(3)
	x.wantTableKeys("first", "k", "open")
}

func tableSortsDays(x *configWorld) {
	const days = 40
	keys, records := []string{"first"}, []batch.Record{}
	for i := range int64(5 * days) {
		keys = append(keys, fmt.Sprint(i))
		records = append(records, batch.Record{Key: fmt.Append(nil, i), Timestamp: i % days * 86_400_000})
	}
	x.produce(records...)
	x.enableTable()
	s := x.awaitRows(int64(len(keys)))
	x.want(s.Files == days+1 && s.Snapshots == 1, "got %d files in %d snapshots, want %d in one", s.Files, s.Snapshots, days+1)
	x.wantTableKeys(keys...)
}

func tableAnnouncesGap(x *configWorld) {
	x.enableTable("retention.ms", "60000", "table.retention.hold.bytes", "0")
	x.awaitRows(1)
	x.tables.down = true
	x.produce(x.record("lost", 1))
	s := x.awaitTableState(adminapi.TableRetrying, "the bucket is down")
	x.want(s.Lag == 1 && len(s.Warnings) == 0, "got %+v, want a lag of 1 and no warning yet", s)
	x.await("the gap is announced", func() bool {
		return x.brokers[0].Said("retention or compaction may remove records before they reach their table") == 1
	})
	x.awaitTable("a warning", func(s adminapi.TableStatus) bool { return len(s.Warnings) == 1 && s.Partitions[0].AtRisk })
	x.want(x.holds(0, 1), "got the warning after the deletion, want it before")
	x.await("the record is deleted", func() bool { return !x.holds(0, 1) })
	x.produce(x.record("kept", 1))
	x.tables.down = false
	s = x.awaitRows(2)
	x.want(slices.Equal(s.Gaps, []adminapi.TableGap{{First: 1, End: 2}}), "got the gaps %v, want offset 1", s.Gaps)
	x.wantTableKeys("first", "kept")
}

func tableOutlivesTopic(x *configWorld) {
	x.enableTable()
	x.awaitRows(1)
	x.must(x.c.DeleteTopic("t"))
	x.awaitTableState(adminapi.TableStopped, "deleted")
	x.wantTableKeys("first")
	x.must(x.createTopic("t", 1))
	x.produce(x.record("a", 1), x.record("b", 1))
	x.enableTable()
	x.awaitTableState(adminapi.TablePaused, "millrace table rebuild t")
	x.wantTableKeys("first")
	x.must(x.rebuildTable(false))
	x.awaitRows(2)
	x.wantTableKeys("a", "b")
}

func tableRefusesCopy(external bool) func(*configWorld) {
	return func(x *configWorld) {
		if external {
			x.useExternalCatalog()
		}
		x.enableTable()
		original := x.awaitRows(1)
		becomeCopy := x.saveDisk()
		x.awaitRows(1)
		becomeOriginal := x.saveDisk()
		becomeCopy()
		changes := x.tables.changes
		x.produce(x.record("copy", 1))
		x.awaitTableState(adminapi.TablePaused, "old copy")
		err := x.rebuildTable(false)
		x.want(err != nil && strings.Contains(err.Error(), "--take-over"), "rebuild: got %v, want a refusal that names --take-over", err)
		x.h.Clock.Sleep(time.Minute)
		x.want(x.tables.changes == changes, "got %d writes by the copy, want none", x.tables.changes-changes)

		x.must(x.rebuildTable(true))
		same := x.awaitRows(2).UUID == original.UUID
		x.want(same == external, "the copy writes the original's table: got %t, want %t", same, external)
		becomeOriginal()
		if external {
			x.awaitTableState(adminapi.TablePaused, "belongs to")
		} else {
			x.awaitRows(1)
			x.wantTableKeys("first")
			location, err := icebergtest.Reader{Bucket: &x.tables, URL: tableURL}.Get(tableURL + "/topics/t/" + original.UUID)
			x.want(string(location) == original.Location+"\n", "the bucket's index: got %q (%v), want %q", location, err, original.Location)
		}
	}
}

func tableKeepsRowsInTakeOver(x *configWorld) {
	x.alter(catalog.ResourceBroker, "", config.RemoteGrace, "0")
	x.enableTable()
	x.awaitRows(1)
	_, err := x.c.DeleteRecords("t", 0, 1)
	x.must(err)
	goBack := x.saveDisk()
	x.awaitRows(1)
	goBack()
	x.awaitTableState(adminapi.TablePaused, "table take-over t")
	x.must(x.takeOverTable())
	x.configureTopic("table.snapshot.retention.ms", "0")
	x.produce(x.record("second", 1))
	x.awaitRows(2)
	x.awaitTable("one snapshot and no warning", func(s adminapi.TableStatus) bool { return s.Snapshots == 1 && len(s.Warnings) == 0 })
	x.wantTableKeys("first", "second")

	goBack = x.saveDisk()
	x.produce(x.record("other", 1))
	x.awaitTable("the other's row, and no earlier snapshot", func(s adminapi.TableStatus) bool { return s.Rows == 3 && s.Snapshots == 1 })
	goBack()
	x.awaitTableState(adminapi.TablePaused, "old copy")
	err = x.takeOverTable()
	x.want(err != nil && strings.Contains(err.Error(), "--take-over"), "after the other's deletions: got %v, want a refusal", err)
}

func tableRefusesHugeRecord(x *configWorld) {
	h := plainBatch
	h.Attributes = int16(batch.Gzip)
	_, err := x.tryProduce(0, h, x.record("huge", 3<<20))
	x.must(err)
	x.config.Memory = 64 << 20
	x.blackout()
	x.produceTo(1, x.record("other", 1))
	x.enableTable()
	x.awaitTableState(adminapi.TableRetrying, "the record at offset 1")
	x.wantTableKeys("first", "other")
	x.config.Memory = 256 << 20
	x.blackout()
	x.awaitRows(3)
}

// tableRefusesFreshCopy starts a copy that has the last heartbeat, and replays the original's next one after ten seconds.
func tableRefusesFreshCopy(x *configWorld) {
	x.set("true")
	x.awaitRows(1)
	owners, err := x.tables.List("owners/", "", 0)
	x.must(err)
	heartbeat := func() []byte {
		text, err := icebergtest.Reader{Bucket: &x.tables, URL: tableURL}.Get(tableURL + "/" + owners[0].Name)
		x.must(err)
		return text
	}
	becomeCopy, last := x.saveDisk(), heartbeat()
	x.awaitRows(1)
	next, changes := heartbeat(), x.tables.changes
	becomeCopy()
	x.must(x.tables.Memory.Put(owners[0].Name, last, false, 0))
	x.h.Clock.Sleep(10 * time.Second)
	x.must(x.tables.Memory.Put(owners[0].Name, next, false, 0))
	x.awaitTableState(adminapi.TablePaused, "old copy")
	x.want(x.tables.changes == changes, "got %d writes by the copy, want none", x.tables.changes-changes)
}

// tablePausesAfterTruncation takes the log back behind the table. Without the heartbeat, only the log can show that.
func tablePausesAfterTruncation(x *configWorld) {
	x.useExternalCatalog()
	x.enableTable()
	x.awaitRows(1)
	truncate := x.saveDisk()
	x.produce(x.record("lost", 1))
	x.awaitRows(2)
	truncate()
	owners, err := x.tables.List("owners/", "", 0)
	x.must(err)
	x.must(x.tables.Delete(owners[0].Name, 0))
	x.awaitTableState(adminapi.TablePaused, "truncated")

	x.produce(x.record("a", 1), x.record("b", 1), x.record("c", 1))
	_, err = x.c.DeleteRecords("t", 0, 3)
	x.must(err)
	x.blackout()
	x.awaitTableState(adminapi.TablePaused, "truncated")
	x.must(x.rebuildTable(false))
	x.awaitRows(1)
}

func tablePausesInDrill(x *configWorld) {
	x.config.Properties[config.RemoteReadOnly] = "true"
	x.blackout()
	x.enableTable()
	x.awaitTableState(adminapi.TablePaused, config.RemoteReadOnly)
	err := x.rebuildTable(true)
	x.h.Clock.Sleep(time.Minute)
	x.want(err != nil && x.tables.changes == 0, "got %d writes and %v for a rebuild, want none and a refusal", x.tables.changes, err)
}

func tableNeedsSharedStorage(x *configWorld) {
	x.produceTo(1, x.record("second", 1))
	for i, n := range x.brokers {
		n.Crash(sim.Kill)
		x.config.Tables = new(tableBucket).backend()
		x.boot(i)
	}
	x.enableTable()
	x.awaitTableState(adminapi.TableRetrying, "shared storage")
	x.config.Tables = nil
	x.blackout()
	x.awaitTableState(adminapi.TablePaused, config.TableURL)
}

// tablesSurviveFailover has more tables than a broker has rounds, slots or bulk calls.
func tablesSurviveFailover(x *configWorld) {
	const tables, partitions = 20, 3
	for i := range tables {
		x.must(x.c.CreateTopic(fmt.Sprint("t", i), partitions, config.TableEnable, "true", "table.commit.interval.ms", "5000"))
	}
	p := client.NewTransactor(x.c, client.TransactorOptions{ID: "x", Library: client.LibrdkafkaTransacts, Timeout: time.Minute,
		Patience: time.Minute, Producer: client.ProducerOptions{InFlight: 1, Delivery: time.Minute, Done: func(*client.Batch) {}}})
	x.must(p.Init())
	for turn, n := range x.brokers {
		p.Begin()
		for i := range int32(tables * partitions) {
			records := []client.Record{{Timestamp: x.h.Clock.Wall().UnixMilli()}}
			x.must(p.Send(&client.Batch{Topic: fmt.Sprint("t", i/partitions), Partition: i % partitions, Records: records}))
		}
		x.must(p.Flush())
		x.must(p.End(true))
		n.Crash(sim.Kill)
		x.h.Clock.Sleep(5 * time.Second)
		x.boot(turn)
		x.await("all tables have the records", func() bool {
			r, err := adminapi.CallTableStatus.Invoke(x.admin, &adminapi.TableRequest{})
			return err == nil && len(r.Tables) == tables && !slices.ContainsFunc(r.Tables, func(s adminapi.TableStatus) bool {
				return s.State != adminapi.TableActive || s.Rows != int64(turn+1)*partitions
			})
		})
	}
}

func tableNeedsRead(x *configWorld) {
	x.config.Properties["authorizer.class.name"], x.config.Properties["allow.everyone.if.no.acl.found"] = config.StandardAuthorizer, "true"
	x.blackout()
	grant := func(topic string, to access.Operation) {
		const literal, allow = 3, 3
		q := wire.NewCreateAclsRequest()
		q.Creations = []wire.CreateAclsRequestAclCreation{{ResourceType: int8(access.Topic), ResourceName: topic, ResourcePatternType: literal,
			Principal: "User:*", Host: "*", Operation: int8(to), PermissionType: allow}}
		x.must(x.ask(x.c.Any(), q).(*wire.CreateAclsResponse).Results[0].ErrorCode.Err())
	}
	const denied = wire.ErrTopicAuthorizationFailed
	x.enableTable()
	x.awaitRows(1)
	grant("t", access.AlterConfigs)
	_, err := adminapi.CallTableLoad.Invoke(x.admin, &adminapi.TableRequest{Topic: "t"})
	x.wantCode("load", err, denied)
	_, err = adminapi.CallTableStatus.Invoke(x.admin, &adminapi.TableRequest{Topic: "t"})
	x.wantCode("status", err, denied)
	x.wantCode("rebuild", x.rebuildTable(false), denied)
	names, err := adminapi.CallTableNames.Invoke(x.admin, &struct{}{})
	x.want(err == nil && len(names.Tables) == 0, "got the names %v (%v), want none", names, err)
	all, err := adminapi.CallTableStatus.Invoke(x.admin, &adminapi.TableRequest{})
	x.want(err == nil && len(all.Tables) == 0, "got %+v (%v), want no tables", all, err)
	x.set("false")
	x.wantCode("enable", x.tryAlter(catalog.ResourceTopic, "t", config.TableEnable, "true"), denied)
	grant("u", access.Create)
	x.wantCode("create", x.c.CreateTopic("u", 1, config.TableEnable, "true"), denied)
	grant("t", access.Read)
	x.set("true")
	x.wantTableKeys("first")
}
