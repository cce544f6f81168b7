package simtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/partition/remote"
	"millrace/sim"
)

// copyCases start copies of a broker's disk, and then return to the original.
var copyCases = map[string]dynamicCase{
	"a table returns":                       {run: tableReturns(false)},
	"a table returns, external catalog":     {run: tableReturns(true)},
	"only the copy has a table":             {run: tableOfTheCopyOnly},
	"a rolling restart delays no expiry":    {nodes: 3, replicas: 3, run: tableExpiresAfterRollingRestart},
	"a running owner keeps its table":       {run: tableStaysWithRunningOwner},
	"a table notices a repeated epoch":      {run: tableNoticesOtherRecords},
	"a bucket keeps older objects":          {tiered: true, run: bucketKeepsOlderObjects},
	"a fresh copy does not take the bucket": {tiered: true, run: bucketRefusesFreshCopy},
}

func runCopyCase(name string) error {
	return copyCases[name].runFor(catalog.ResourceTopic, "t", config.TableEnable)
}

func TestCopies(t *testing.T) {
	for name := range copyCases {
		t.Run(name, func(t *testing.T) {
			if err := runCopyCase(name); err != nil {
				t.Error(err)
			}
		})
	}
}

func (x *configWorld) takeOverTable() error {
	_, err := adminapi.CallTableRebuild.Invoke(x.admin, &adminapi.TableRebuildRequest{Topic: "t", KeepRows: true})
	return err
}

func (x *configWorld) tableObjects(prefix string) []host.Object {
	objects, err := x.tables.List(prefix, "", 0)
	x.must(err)
	return objects
}

func (x *configWorld) wantKept(before, now []host.Object) {
	for _, o := range before {
		x.want(slices.Contains(now, o), "got no %s with %d bytes, want it kept", o.Name, o.Size)
	}
}

// tableReturns lets a copy commit, merge and expire while the original is stopped. The log no longer has the first row.
func tableReturns(external bool) func(*configWorld) {
	return func(x *configWorld) {
		if external {
			x.useExternalCatalog()
		}
		x.enableTable()
		x.awaitRows(1)
		_, err := x.c.DeleteRecords("t", 0, 1)
		x.must(err)
		becomeOriginal, older := x.saveDisk(), x.tableObjects("tables/")
		x.configureTopic("table.snapshot.retention.ms", "0")
		for n := range int64(20) {
			x.produce(x.record("copy", 1))
			x.awaitRows(n + 2)
		}
		x.wantKept(older, x.tableObjects("tables/"))

		becomeCopy := x.saveDisk()
		becomeOriginal()
		x.produce(x.record("real", 1))
		x.awaitTableState(adminapi.TablePaused, "table take-over t")
		x.must(x.takeOverTable())
		x.must(x.takeOverTable())
		x.awaitRows(2)
		if !external {
			x.wantTableKeys("first", "real")
		}

		becomeCopy()
		changes := x.tables.changes
		x.produce(x.record("late", 1))
		x.h.Clock.Sleep(time.Minute)
		x.want(x.tables.changes == changes, "got %d writes by the copy after the takeover, want none", x.tables.changes-changes)
	}
}

func tableExpiresAfterRollingRestart(x *configWorld) {
	x.commitSingly(5)
	for i, n := range x.brokers {
		n.Crash(sim.Kill)
		x.h.Clock.Sleep(5 * time.Second)
		x.boot(i)
		x.h.Clock.Sleep(30 * time.Second)
	}
	x.configureTopic("table.snapshot.retention.ms", "1000")
	x.awaitTable("one snapshot", func(s adminapi.TableStatus) bool { return s.Snapshots == 1 })
}

// tableOfTheCopyOnly returns to an original that has a heartbeat, but has not created the table of t.
func tableOfTheCopyOnly(x *configWorld) {
	x.must(x.c.CreateTopic("other", 1, config.TableEnable, "true"))
	x.await("a heartbeat", func() bool { return len(x.tableObjects("owners/")) > 0 })
	becomeOriginal := x.saveDisk()
	x.enableTable()
	x.awaitRows(1)
	becomeOriginal()
	x.enableTable()
	x.awaitTableState(adminapi.TablePaused, "table take-over t")
	x.must(x.takeOverTable())
	x.awaitRows(1)
}

// tableStaysWithRunningOwner writes the heartbeats of another cluster during a takeover.
func tableStaysWithRunningOwner(x *configWorld) {
	x.enableTable()
	x.awaitRows(1)
	name := x.tableObjects("owners/")[0].Name
	heartbeat := func() []byte {
		text := make([]byte, 64)
		n, err := x.tables.Get(name, 0, text, 0)
		x.must(err)
		return text[:n]
	}
	becomeCopy := x.saveDisk()
	x.h.Clock.Sleep(20 * time.Second)
	earlier := heartbeat()
	x.h.Clock.Sleep(20 * time.Second)
	later := heartbeat()
	becomeCopy()
	x.must(x.tables.Memory.Put(name, earlier, false, 0))
	x.awaitTableState(adminapi.TablePaused, "old copy")
	x.h.Tasks.Go("the other cluster", func() {
		x.h.Clock.Sleep(5 * time.Second)
		_ = x.tables.Memory.Put(name, later, false, 0)
	})
	changes := x.tables.changes
	err := x.takeOverTable()
	x.want(strings.Contains(fmt.Sprint(err), "is running"), "got %v, want a refusal because the other cluster is running", err)
	x.want(x.tables.changes == changes, "got %d writes, want none", x.tables.changes-changes)
}

// tableNoticesOtherRecords writes other records at the table's offsets, in the same leader epoch. Without the heartbeat,
// only the recorded history can show that.
func tableNoticesOtherRecords(x *configWorld) {
	x.useExternalCatalog()
	x.enableTable()
	x.awaitRows(1)
	goBack := x.saveDisk()
	x.produce(x.record("lost", 1))
	x.awaitRows(2)
	goBack()
	x.produce(x.record("other", 1))
	x.must(x.tables.Delete(x.tableObjects("owners/")[0].Name, 0))
	x.awaitTableState(adminapi.TablePaused, "has another record")
}

// bucketKeepsOlderObjects restarts the broker shortly before a deletion is due.
func bucketKeepsOlderObjects(x *configWorld) {
	const grace = 4 * time.Minute
	x.alter(catalog.ResourceBroker, "", config.RemoteGrace, fmt.Sprint(grace.Milliseconds()))
	x.tier("local.retention.bytes", "0")
	x.offload(1)
	prefix := remote.TopicDir(remote.Topics, x.c.Topic("t").ID) + "0/"
	older := x.objects(prefix)
	x.want(len(older) > 0, "got no objects below %s, want an extent", prefix)
	x.must(x.c.DeleteTopic("t"))
	x.await("the deletion is decided", func() bool { return len(x.objects("deletions/")) > 0 })
	x.h.Clock.Sleep(grace - time.Minute)
	x.blackout()
	x.h.Clock.Sleep(grace - 30*time.Second)
	x.wantKept(older, x.objects(prefix))
	x.await("the objects are deleted", func() bool { return len(x.objects(prefix)) == 0 })
}

// bucketRefusesFreshCopy starts a copy that has the last heartbeat, and replays the original's next one an interval later.
func bucketRefusesFreshCopy(x *configWorld) {
	x.config.Properties["remote.log.manager.task.interval.ms"] = "1000"
	x.blackout()
	x.backUp()
	name := x.objects("heartbeats/")[0].Name
	heartbeat := func() string {
		text := make([]byte, 1024)
		n, err := x.bucket.Get(name, 0, text, 0)
		x.must(err)
		return string(text[:n])
	}
	last := heartbeat()
	becomeCopy := x.saveDisk()
	x.await("the original goes on", func() bool { return heartbeat() != last })
	next := heartbeat()
	x.brokers[0].Crash(sim.Power)
	x.must(x.bucket.Put(name, []byte(last), false, 0))
	becomeCopy()
	x.h.Clock.Sleep(5 * time.Second)
	x.want(heartbeat() == last, "got the heartbeat %s from the copy, want none yet", heartbeat())
	x.must(x.bucket.Put(name, []byte(next), false, 0))
	x.h.Clock.Sleep(time.Minute)
	x.want(heartbeat() == next, "got the heartbeat %s, want the original's", heartbeat())
}
