package simtest_test

import (
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/partition/batch"
	"millrace/sim/client"
)

// shareHeartbeat is that of a member of the share group g. Epoch 0 joins.
func (x *configWorld) shareHeartbeat(member string, epoch int32) *wire.ShareGroupHeartbeatResponse {
	q := &wire.ShareGroupHeartbeatRequest{GroupId: "g", MemberId: member, MemberEpoch: epoch, SubscribedTopicNames: []string{"t"}}
	return askCoordinator(x, q, func(a *wire.ShareGroupHeartbeatResponse) wire.ErrorCode { return a.ErrorCode })
}

// holdFirstRecord returns a member of g that has acquired the record at offset 0.
func (x *configWorld) holdFirstRecord() *shareMember { return x.holdFirstInMode(0) }

func (x *configWorld) holdFirstInMode(mode int8) *shareMember {
	x.configureGroup("share.auto.offset.reset", "earliest")
	m := x.newShareMember("a")
	m.mode = mode
	x.must(m.heartbeat(0))
	x.must(m.gets(1, time.Second, "0-0:1"))
	return m
}

func (x *configWorld) acknowledge(m *shareMember, offset int64, kind int8) {
	x.must(m.acknowledge(x.c.Leader("t", 0), offset, offset, kind, wire.ErrNone))
}

// redeliversAfter releases the record at offset 0, and checks when its count-th delivery comes.
func (x *configWorld) redeliversAfter(m *shareMember, count int, want time.Duration) {
	x.acknowledge(m, 0, ackRelease)
	released := x.h.Clock.Now()
	x.must(m.gets(1, want+time.Second, fmt.Sprintf("0-0:%d", count)))
	took := x.h.Clock.Now().Sub(released)
	x.want(took > want-100*time.Millisecond, "delivery %d came after %v, want %v", count, took, want)
}

// createDeadLetterTopic creates a topic that accepts dead letters.
func (x *configWorld) createDeadLetterTopic(name string) {
	x.must(x.createTopic(name, 1))
	x.alter(catalog.ResourceTopic, name, "errors.deadletterqueue.group.enable", "true")
}

// recordsOf returns the records of partition 0 of a topic, for which it waits up to a time.
func (x *configWorld) recordsOf(topic string, wait time.Duration) (records []client.Fetched) {
	f := client.NewFetcher(x.c, client.FetchOptions{MaxWait: time.Second, MinBytes: 1, MaxBytes: 1 << 20, PartitionMaxBytes: 1 << 20})
	f.Add(&client.Position{Topic: topic})
	for end := x.h.Clock.Now().Add(wait); len(records) == 0 && x.h.Clock.Now() < end; {
		deliveries, err := f.Poll()
		x.must(err)
		for _, d := range deliveries {
			records = append(records, d.Records...)
		}
	}
	return records
}

// obeysShareAssignmentInterval lets a member leave, since one that joins is assigned partitions at once.
func obeysShareAssignmentInterval(x *configWorld) {
	x.set("15000")
	x.shareHeartbeat("b", 0)
	first := x.shareHeartbeat("a", 0).MemberEpoch
	x.shareHeartbeat("b", -1)
	x.h.Clock.Sleep(10 * time.Second)
	early := x.shareHeartbeat("a", first).MemberEpoch
	x.h.Clock.Sleep(6 * time.Second)
	late := x.shareHeartbeat("a", early).MemberEpoch
	x.want(early == first && late > first, "got epoch %d after 10 s and %d after 16 s, want %d and a higher one", early, late, first)
}

func obeysShareHeartbeatInterval(x *configWorld) {
	epoch := x.shareHeartbeat("a", 0).MemberEpoch
	x.set("7000")
	got := x.shareHeartbeat("a", epoch).HeartbeatIntervalMs
	x.want(got == 7000, "the heartbeat interval is %d, want 7000", got)
}

func obeysShareSessionTimeout(x *configWorld) {
	epoch := x.shareHeartbeat("a", 0).MemberEpoch
	x.set("60000")
	epoch = x.shareHeartbeat("a", epoch).MemberEpoch
	x.h.Clock.Sleep(55 * time.Second)
	x.shareHeartbeat("a", epoch) // the default of 45 s would have removed the member
}

func obeysShareOffsetReset(x *configWorld) {
	x.set("earliest")
	m := x.newShareMember("a")
	x.must(m.heartbeat(0))
	x.must(m.gets(1, time.Second, "0-0:1"))
}

func obeysDeliveryLimit(x *configWorld) {
	m := x.holdFirstRecord()
	x.set("2")
	x.redeliversAfter(m, 2, 0)
	x.acknowledge(m, 0, ackRelease)
	x.must(m.gets(1, 5*time.Second, ""))
}

func obeysShareIsolation(x *configWorld) {
	m := x.holdFirstRecord()
	x.set("read_committed")
	transactor := client.NewTransactor(x.c, client.TransactorOptions{ID: "x", Library: client.LibrdkafkaTransacts, Timeout: time.Minute,
		Patience: 10 * time.Second, Producer: client.ProducerOptions{InFlight: 1, Delivery: time.Minute, Done: func(*client.Batch) {}}})
	x.must(transactor.Init())
	transactor.Begin()
	x.must(transactor.Send(&client.Batch{Topic: "t", Records: []client.Record{{Value: []byte("v"), Timestamp: x.h.Clock.Wall().UnixMilli()}}}))
	x.must(transactor.Flush())
	x.must(m.gets(1, 5*time.Second, ""))
	x.must(transactor.End(true))
	x.must(m.gets(1, 5*time.Second, "1-1:1"))
}

func obeysMaxLocks(x *configWorld) {
	m := x.holdFirstRecord()
	x.set("100")
	for range 4 {
		records := make([]batch.Record, 33)
		for i := range records {
			records[i] = x.record("k", 1)
		}
		x.produce(records...)
	}
	x.must(m.gets(500, time.Second, "1-99:1"))
	x.must(m.gets(500, time.Second, ""))
}

func obeysLockDuration(x *configWorld) {
	m := x.holdFirstRecord()
	x.set("15000")
	x.redeliversAfter(m, 2, 0)
	x.must(m.gets(1, 14*time.Second, ""))
	x.must(m.gets(1, 3*time.Second, "0-0:3"))
}

func obeysRenewEnable(x *configWorld) {
	m := x.holdFirstRecord()
	x.acknowledge(m, 0, ackRenew)
	x.set("false")
	x.must(m.acknowledge(x.c.Leader("t", 0), 0, 0, ackRenew, wire.ErrInvalidRecordState))
}

func obeysBackoff(x *configWorld) {
	m := x.holdFirstRecord()
	x.set("4000")
	x.redeliversAfter(m, 2, 4*time.Second)
	x.redeliversAfter(m, 3, 8*time.Second)
}

func obeysMaxBackoff(x *configWorld) {
	x.configureGroup("millrace.share.backoff.ms", "4000")
	m := x.holdFirstRecord()
	x.set("5000")
	x.redeliversAfter(m, 2, 4*time.Second)
	x.redeliversAfter(m, 3, 5*time.Second)
}

func obeysDeliverAt(x *configWorld) {
	m := x.holdFirstRecord()
	x.set("timestamp")
	r := x.record("k", 1)
	r.Timestamp += 10_000
	x.produce(r)
	x.must(m.gets(1, 9*time.Second, ""))
	x.must(m.gets(1, 3*time.Second, "1-1:1"))
}

func obeysDeadLetterTopic(x *configWorld) {
	x.createDeadLetterTopic("dlq.t")
	m := x.holdFirstRecord()
	x.set("dlq.t")
	x.acknowledge(m, 0, ackReject)
	got := x.recordsOf("dlq.t", time.Minute)
	x.want(len(got) == 1 && len(got[0].Key) == 0, "got the dead letters %v, want one without a key", got)
}

func obeysDeadLetterCopy(x *configWorld) {
	x.createDeadLetterTopic("dlq.t")
	x.configureGroup("errors.deadletterqueue.topic.name", "dlq.t")
	m := x.holdFirstRecord()
	x.set("true")
	x.acknowledge(m, 0, ackReject)
	got := x.recordsOf("dlq.t", time.Minute)
	x.want(len(got) == 1 && string(got[0].Key) == "first", "got the dead letters %v, want one with the key of the record", got)
}

// obeysDeadLetterEnable sets the config on the dead letter topic, and not on t.
func obeysDeadLetterEnable(x *configWorld) {
	x.must(x.createTopic("dlq.t", 1))
	x.configureGroup("errors.deadletterqueue.topic.name", "dlq.t")
	x.acknowledge(x.holdFirstRecord(), 0, ackReject)
	x.want(len(x.recordsOf("dlq.t", 5*time.Second)) == 0, "the topic got a dead letter before the change")
	x.alter(catalog.ResourceTopic, "dlq.t", "errors.deadletterqueue.group.enable", "true")
	x.want(len(x.recordsOf("dlq.t", time.Minute)) == 1, "the topic got no dead letter after the change")
}

// shareWorkload has a record delivered twice and rejected, and another accepted. configure is called before the member joins.
func (x *configWorld) shareWorkload(configure func()) {
	x.must(x.createTopic("t", 1))
	x.createDeadLetterTopic("dlq.t")
	x.configureGroup("errors.deadletterqueue.topic.name", "dlq.t")
	configure()
	x.produce(x.record("first", 1))
	m := x.holdFirstRecord()
	joined := x.shareHeartbeat(m.id, 0)
	x.want(joined.HeartbeatIntervalMs > 0 && joined.Assignment != nil && len(joined.Assignment.TopicPartitions) == 1,
		"the response to a join is %+v, want an interval and a partition", joined)
	x.redeliversAfter(m, 2, 0)
	x.acknowledge(m, 0, ackReject)
	x.produce(x.record("second", 1))
	x.must(m.gets(1, time.Second, "1-1:1"))
	x.must(m.gets(1, 500*time.Millisecond, ""))
	x.acknowledge(m, 1, ackAccept)
	x.want(len(x.recordsOf("dlq.t", 10*time.Second)) == 1, "the rejected record has no dead letter")
	x.shareHeartbeat(m.id, joined.MemberEpoch)
}
