package simtest_test

import (
	"testing"
	"time"

	"millrace/partition/batch"
)

func TestALockLimitThatStopsDeliveriesIsReported(t *testing.T) {
	const limit = "share.partition.max.record.locks"
	properties := map[string]string{"group.share.max.record.lock.duration.ms": "3600000"}
	err := runConfigWorld(1, properties, func(x *configWorld) {
		x.must(x.createTopic("t", 1))
		x.configureGroup(limit, "100", "share.record.lock.duration.ms", "3600000")
		x.produce(x.record("first", 1))
		m := x.holdFirstRecord()
		records := make([]batch.Record, 99)
		for i := range records {
			records[i] = x.record("k", 1)
		}
		x.produce(records...)
		x.must(m.gets(99, time.Second, "1-99:1"))
		x.h.Clock.Sleep(2 * time.Minute)
		x.wantBlocked("") // no record is waiting

		x.produce(x.record("next", 1))
		x.produce(x.record("last", 1))
		x.h.Clock.Sleep(time.Minute)
		x.wantBlocked(limit + " is 100")

		x.acknowledge(m, 0, ackAccept)
		x.must(m.gets(1, time.Second, "100-100:1"))
		x.h.Clock.Sleep(50 * time.Second)
		x.wantBlocked("") // a busy queue is at its limit too
		x.h.Clock.Sleep(15 * time.Second)
		x.wantBlocked(limit + " is 100")
	})
	if err != nil {
		t.Error(err)
	}
}

func TestALockLimitIsNotReportedForJobsThatAreNotDue(t *testing.T) {
	const limit = "share.partition.max.record.locks"
	properties := map[string]string{"group.share.max.record.lock.duration.ms": "3600000"}
	err := runConfigWorld(1, properties, func(x *configWorld) {
		x.must(x.createTopic("t", 1))
		x.configureTopic("millrace.share.deliver.at", "timestamp")
		x.configureGroup(limit, "100", "share.record.lock.duration.ms", "3600000")
		x.produce(x.record("first", 1))
		m := x.holdFirstRecord()
		for range 99 {
			x.produce(x.record("k", 1))
		}
		x.must(m.gets(99, time.Second, "1-99:1"))
		later := x.record("later", 1)
		later.Timestamp += (8 * time.Minute).Milliseconds()
		x.produce(later)
		x.h.Clock.Sleep(7 * time.Minute)
		x.wantBlocked("")
		x.h.Clock.Sleep(2 * time.Minute) // after ten minutes, the idle connection and its locks would end
		x.wantBlocked(limit + " is 100")
	})
	if err != nil {
		t.Error(err)
	}
}
