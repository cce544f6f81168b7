package simtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition/batch"
	"millrace/sim"
)

// queueMetric returns the sum of a metric millrace_queue_* of the first broker.
func (x *configWorld) queueMetric(name string) float64 { return x.metricSum("millrace_queue_" + name) }

// metricSum returns the sum of a metric of the first broker.
func (x *configWorld) metricSum(name string) (sum float64) {
	var metrics []node.Metric
	x.h.Clock.Sleep(100 * time.Millisecond)
	x.brokers[0].Go("metrics", func() { metrics = x.started[0].Metrics() })
	x.await("the metrics are collected", func() bool { return metrics != nil })
	i := slices.IndexFunc(metrics, func(m node.Metric) bool { return m.Name == name })
	for _, s := range metrics[i].Samples {
		sum += s.Value
	}
	return sum
}

// explainQueue explains the queue of g in partition 0 of t, or one of its offsets.
func (x *configWorld) explainQueue(offset *int64) adminapi.QueueStatus {
	id := adminapi.QueueID{Group: []byte("g"), Topic: "t"}
	explained, err := adminapi.CallQueueExplain.Invoke(x.admin, &adminapi.QueueExplainRequest{QueueID: id, Offset: offset})
	x.must(err)
	return explained.Statuses[0]
}

// wantBlocked checks that explain, the totals behind the cluster's health, and the metric report an obstacle, or none.
func (x *configWorld) wantBlocked(reason string) {
	partitions := x.queueMetric("blocked_partitions")
	totals, err := adminapi.CallQueueTotals.Invoke(x.admin, &struct{}{})
	x.must(err)
	for _, got := range []string{x.explainQueue(nil).Blocked, totals.Totals[0].Blocked} {
		x.want(strings.Contains(got, reason) && (got == "") == (reason == "") && (partitions == 0) == (reason == ""),
			"got the reason %q and %v blocked partitions, want %q", got, partitions, reason)
	}
}

func obeysMaxWaiting(x *configWorld) {
	x.configureTopic("millrace.share.deliver.at", "timestamp")
	m := x.holdFirstRecord()
	x.set("10")
	for i := range int64(20) {
		r := x.record("k", 1)
		r.Timestamp += 600_000 + i
		x.produce(r)
	}
	x.produce(x.record("ready", 1))
	x.must(m.gets(1, time.Second, ""))
	x.wantBlocked(config.ShareMaxWaiting + " is 10")
	x.set("30")
	x.must(m.gets(1, time.Second, "21-21:1"))
	x.wantBlocked("")
}

func obeysRetentionHold(x *configWorld) {
	x.acknowledge(x.holdFirstRecord(), 0, ackAccept)
	x.produce(x.record("job", 1))
	x.configureTopic("segment.ms", "1000", "retention.ms", "20000")
	x.h.Clock.Sleep(17 * time.Second)
	age, used := x.queueMetric("oldest_unfinished_seconds"), x.queueMetric("retention_used_ratio")
	x.want(age >= 17 && age < 20 && used > 0.8 && used < 1, "got the age %v and the ratio %v, want 17 s of 20", age, used)
	x.set("5000")
	x.h.Clock.Sleep(20 * time.Second)
	x.want(!x.holds(0, 0) && x.holds(0, 1), "the log starts at %d, want 1", x.offsetAt(-2))
	x.want(x.queueMetric("retention_used_ratio") < 0.1, "a held record counts as close to its removal")
	x.produce(x.record("large", 6000))
	x.await("the partition outgrows the hold", func() bool { return !x.holds(0, 1) })
	removed := x.queueMetric("removed_records_total")
	x.want(removed == 1 && x.holds(0, 2), "got %v removed records, want 1, and the last one kept", removed)
}

func runShareCase(t *testing.T, c dynamicCase) {
	t.Helper()
	if err := c.runFor(catalog.ResourceGroup, "g", ""); err != nil {
		t.Fatal(err)
	}
}

func TestShareGroupPassesAnUnreachableBucket(t *testing.T) {
	runShareCase(t, dynamicCase{tiered: true, run: func(x *configWorld) {
		m := x.holdFirstRecord()
		x.acknowledge(m, 0, ackRelease)
		x.tier("local.retention.bytes", "0")
		x.offload(1)
		x.configureTopic("local.retention.bytes", "-2")
		back := x.h.Clock.Now().Add(10 * time.Second)
		x.bucket.BeforeGet = func() { x.h.Clock.Sleep(max(back.Sub(x.h.Clock.Now()), 0)) }
		x.produce(x.record("local", 1))
		x.must(m.gets(10, 2*time.Second, "2-2:1"))
		x.wantBlocked("object store")
		x.must(m.gets(1, 15*time.Second, "0-0:2"))
		x.wantBlocked("")
	}})
}

func TestShareGroupPassesUnreadableObjects(t *testing.T) {
	runShareCase(t, dynamicCase{tiered: true, run: func(x *configWorld) {
		m := x.holdFirstRecord()
		x.acknowledge(m, 0, ackAccept)
		x.tier("local.retention.bytes", "0")
		for range 3 {
			x.offload(1)
		}
		objects := x.objects("topics/")
		x.offload(1)
		invert := func() {
			for _, o := range objects {
				data := make([]byte, o.Size)
				_, err := x.bucket.Get(o.Name, 0, data, 0)
				x.must(err)
				for i := range data {
					data[i] ^= 0xff
				}
				x.must(x.bucket.Put(o.Name, data, false, 0))
			}
		}
		invert()
		x.must(m.gets(10, 2*time.Second, "4-4:1"))
		x.acknowledge(m, 4, ackAccept)
		for range 4 {
			x.wantBlocked("from offset 1 ")
			x.must(m.gets(10, 10*time.Second, ""))
		}
		invert()
		got := 0
		for range 6 {
			got += x.acceptFetch(m)
			if got == 3 {
				break
			}
		}
		x.want(got == 3, "got %d records after the repair, want 3", got)
		x.wantBlocked("")
	}})
}

// scatter produces batches in which every second record is for three minutes later, and has m accept the others. It
// returns how many of them m got.
func (x *configWorld) scatter(m *shareMember, batches int) (accepted int) {
	x.configureTopic("millrace.share.deliver.at", "timestamp")
	for range batches {
		records := slices.Repeat([]batch.Record{x.record("k", 1)}, 2000)
		for i := 0; i < len(records); i += 2 {
			records[i].Timestamp += 180_000
		}
		x.produce(records...)
		accepted += x.acceptFetch(m)
	}
	return accepted
}

// acceptFetch accepts the records of one fetch, and returns their number.
func (x *configWorld) acceptFetch(m *shareMember) (n int) {
	got, err := m.fetch(2000, 5*time.Second)
	x.must(err)
	var batches []wire.ShareAcknowledgeRequestAcknowledgementBatch
	for span := range strings.FieldsSeq(got) {
		b := wire.ShareAcknowledgeRequestAcknowledgementBatch{AcknowledgeTypes: []int8{ackAccept}}
		_, err := fmt.Sscanf(span, "%d-%d:1", &b.FirstOffset, &b.LastOffset)
		x.must(err)
		batches = append(batches, b)
		n += int(b.LastOffset-b.FirstOffset) + 1
	}
	if n > 0 {
		x.must(m.acknowledgeBatches(x.c.Leader("t", 0), batches, wire.ErrNone))
	}
	return n
}

func TestShareBacklogSurvivesAFailoverAReassignmentAndARestart(t *testing.T) {
	runShareCase(t, dynamicCase{nodes: 3, replicas: 3, run: func(x *configWorld) {
		m := x.holdFirstRecord()
		x.acknowledge(m, 0, ackAccept)
		got := x.scatter(m, 7)
		x.want(got == 7000, "got %d ready records, want 7000", got)
		crash := func() {
			leader := x.leaderIndex()
			x.brokers[leader].Crash(sim.Power)
			x.h.Clock.Sleep(5 * time.Second)
			x.boot(leader)
		}
		reassign := func() { x.must(x.moveTo(x.leaderIndex(), (x.leaderIndex()+1)%3)) }
		for i, change := range []func(){crash, reassign, crash} {
			change()
			x.h.Clock.Sleep(30 * time.Second)
			got = x.scatter(m, 1)
			x.want(got == 1000, "after change %d: got %d ready records, want 1000", i, got)
		}
		x.h.Clock.Sleep(3 * time.Minute)
		got = 0
		for range 6 {
			got += x.acceptFetch(m)
		}
		x.want(got == 10_000, "got %d delayed records, want 10000", got)
	}})
}

// TestShareLettersOfLettersEnd copies each letter back to t, as a second group with t as its dead letter topic would.
func TestShareLettersOfLettersEnd(t *testing.T) {
	runShareCase(t, dynamicCase{run: func(x *configWorld) {
		x.createDeadLetterTopic("dlq.t")
		x.configureTopic("errors.deadletterqueue.group.enable", "true")
		x.configureGroup("errors.deadletterqueue.topic.name", "dlq.t", "errors.deadletterqueue.copy.record.enable", "true")
		m := x.holdFirstRecord()
		for offset := range int64(9) {
			x.acknowledge(m, offset, ackReject)
			x.h.Clock.Sleep(time.Second)
			letters := x.recordsOf("dlq.t", time.Second)
			r := x.record("k", 1)
			r.Headers = letters[len(letters)-1].Headers
			x.want(len(letters) == min(int(offset)+1, 8) && len(r.Headers) <= 15,
				"after %d rejections: got %d letters, the last with %d headers; want at most 8 and 15", offset+1, len(letters), len(r.Headers))
			x.must(m.gets(1, time.Second, fmt.Sprintf("%d-%[1]d:1", x.produce(r))))
		}
		x.want(x.queueMetric("lag_records") == 1, "the record without a letter is not finished")
	}})
}
