package simtest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/config"
	"millrace/partition/batch"
	"millrace/sim"
)

// holdFirstInOrder is holdFirstRecord for an ordered group with further configs. That record has the key "first".
func (x *configWorld) holdFirstInOrder(configs ...string) *shareMember {
	x.configureGroup(append(configs, config.ShareOrder, "key", "share.record.lock.duration.ms", "60000")...)
	return x.holdFirstInMode(1) // record_limit, whose fetches are neither staggered nor shortened
}

// produceKeys produces one batch with a record for each key.
func (x *configWorld) produceKeys(keys ...string) {
	var records []batch.Record
	for _, key := range keys {
		records = append(records, x.record(key, 1))
	}
	x.produce(records...)
}

func (x *configWorld) produceCompressed(records ...batch.Record) {
	h := plainBatch
	h.Attributes = int16(batch.Zstd)
	_, err := x.tryProduce(0, h, records...)
	x.must(err)
}

func obeysShareOrder(x *configWorld) {
	m := x.holdFirstRecord()
	x.set("key")
	x.produceKeys("first", "other", "other")
	x.must(m.gets(10, time.Second, "2-2:1"))
	x.acknowledge(m, 0, ackAccept)
	x.must(m.gets(10, time.Second, "1-1:1"))
	x.set("none")
	x.must(m.gets(10, time.Second, "3-3:1"))
}

func TestShareOrderSurvivesAFailoverAndAReassignment(t *testing.T) {
	runShareCase(t, dynamicCase{nodes: 3, replicas: 3, run: func(x *configWorld) {
		m := x.holdFirstInOrder()
		crash := func() {
			leader := x.leaderIndex()
			x.brokers[leader].Crash(sim.Power)
			x.h.Clock.Sleep(5 * time.Second)
			x.boot(leader)
		}
		reassign := func() { x.must(x.moveTo(x.leaderIndex(), (x.leaderIndex()+1)%3)) }
		x.configureGroup("millrace.share.backoff.ms", "300000")
		x.acknowledge(m, 0, ackRelease)
		for i, change := range []func(){crash, reassign} {
			x.produceKeys("first", fmt.Sprint("other-", i))
			change()
			x.h.Clock.Sleep(20 * time.Second)
			got := x.acceptFetch(m)
			x.want(got == 1, "after change %d: got %d records, want only that of the other key", i, got)
		}
		x.h.Clock.Sleep(5 * time.Minute)
		x.must(m.gets(10, time.Second, "0-0:2"))
	}})
}

func TestShareOrderWaitsForKeysInAnUnreachableBucket(t *testing.T) {
	runShareCase(t, dynamicCase{tiered: true, run: func(x *configWorld) {
		m := x.holdFirstInOrder()
		x.tier("local.retention.bytes", "0")
		x.offload(1)
		x.configureTopic("local.retention.bytes", "-2")
		back := x.h.Clock.Now().Add(10 * time.Second)
		x.bucket.BeforeGet = func() { x.h.Clock.Sleep(max(back.Sub(x.h.Clock.Now()), 0)) }
		x.produceKeys("k", "local")
		x.must(m.gets(10, 5*time.Second, ""))
		x.wantBlocked("below offset 1")
		x.must(m.gets(10, 15*time.Second, "1-1:1"))
		x.must(m.gets(10, time.Second, "3-3:1"))
		x.wantBlocked("")
	}})
}

func TestShareOrderTreatsAHugeBatchAsABarrier(t *testing.T) {
	runShareCase(t, dynamicCase{run: func(x *configWorld) {
		m := x.holdFirstInOrder()
		x.produceCompressed(x.record("a", 9<<20), x.record("b", 9<<20))
		x.produceKeys("c", "d")
		for offset, want := range []string{"1-1:1", "2-2:1", "3-4:1"} {
			x.must(m.gets(10, time.Second, ""))
			x.wantBlocked(fmt.Sprintf("batch at offset %d ", max(offset, 1)))
			x.acknowledge(m, int64(offset), ackAccept)
			x.must(m.gets(10, time.Second, want))
		}
		x.wantBlocked("")
	}})
}

// TestShareOrderSendsAHotKeyRecordByRecord also checks that waiting costs no delivery: acceptFetch wants first deliveries.
func TestShareOrderSendsAHotKeyRecordByRecord(t *testing.T) {
	runShareCase(t, dynamicCase{run: func(x *configWorld) {
		const records, size = 100, 1000
		m := x.holdFirstInOrder()
		x.produce(slices.Repeat([]batch.Record{x.record("hot", size)}, records)...)
		for range records {
			got := x.acceptFetch(m)
			x.want(got == 1, "got %d records of one key, want 1", got)
		}
		sent := x.metricSum("millrace_topic_fetched_bytes_total")
		x.want(sent > records*size && sent < 1.2*records*size, "%v bytes were sent, want little more than %d", sent, records*size)
	}})
}

func TestShareOrderOfReplayedRecords(t *testing.T) {
	runShareCase(t, dynamicCase{run: func(x *configWorld) {
		m := x.holdFirstInOrder()
		x.produceKeys("first", "first")
		x.acknowledge(m, 0, ackReject)
		x.must(m.gets(10, time.Second, "1-1:1"))
		_, err := adminapi.CallQueueReplay.Invoke(x.admin, &adminapi.QueueReplayRequest{
			Group: []byte("g"), Topic: "t",
			Replay: adminapi.QueueReplay{From: "dlq.t", Letters: []adminapi.QueueLetter{{Offset: 0}}},
		})
		x.must(err)
		x.must(m.gets(10, time.Second, ""))
		w := x.explainQueue(new(int64(0))).Ranges[0].BehindKey
		x.want(w != nil && w.Before == 1 && string(w.Key) == "first", "offset 0 waits for %+v, want offset 1 of its key", w)
		x.acknowledge(m, 1, ackAccept)
		x.must(m.gets(10, time.Second, "0-0:1"))
		x.acknowledge(m, 0, ackAccept)
		x.must(m.gets(10, time.Second, "2-2:1"))
	}})
}

// TestShareOrderPassesRecordsThatWereCompactedWhileTheyWaited wants no offset without a record acquired.
func TestShareOrderPassesRecordsThatWereCompactedWhileTheyWaited(t *testing.T) {
	runShareCase(t, dynamicCase{run: func(x *configWorld) {
		m := x.holdFirstInOrder()
		x.produceKeys(append(slices.Repeat([]string{"first"}, 20), "other")...)
		x.must(m.gets(10, time.Second, "21-21:1"))
		x.configureTopic("cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0", "segment.ms", "1000")
		x.h.Clock.Sleep(2 * time.Second)
		x.produceKeys("other")
		x.await("the backlog is compacted", func() bool { return !x.holds(0, 19) })
		x.acknowledge(m, 0, ackAccept)
		x.must(m.gets(10, time.Second, "20-20:1"))
	}})
}
