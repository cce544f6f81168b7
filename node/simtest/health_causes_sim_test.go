package simtest_test

import (
	"fmt"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/partition"
	"millrace/sim"
)

// killBrokers takes indexes.
func killBrokers(victims ...int) func(*configWorld) func() {
	return func(x *configWorld) func() {
		for _, i := range victims {
			x.brokers[i].Crash(sim.Kill)
		}
		return func() {
			for _, i := range victims {
				x.boot(i)
			}
		}
	}
}

func fallBelowMinISR(x *configWorld) func() {
	x.configureTopic("min.insync.replicas", "3")
	return killBrokers(2)(x)
}

// stopSlowly delays all disks, since the problem lasts only until the controller has recorded that the broker is fenced.
func stopSlowly(x *configWorld) func() {
	i, stopped := x.bystander(), false
	n := x.brokers[i]
	x.delayDisks(time.Second)
	n.Go("stop", func() { stopped = x.started[i].Stop() == nil })
	return func() {
		x.delayDisks(0)
		x.await("the broker has stopped", func() bool { return stopped })
		n.Crash(sim.Kill)
		x.boot(i)
	}
}

func (x *configWorld) delayDisks(d time.Duration) {
	for _, n := range x.brokers {
		n.DelayDisk(d)
	}
}

// delayMetadata is explained at TestStaleBrokerWithdraws.
func delayMetadata(x *configWorld) func() {
	x.config.Properties["millrace.wal.writes.in.flight"] = "1"
	x.blackout()
	x.awaitHealthy()
	x.makeMetadataStale()
	return func() { x.delayDisks(0) }
}

// bystander returns the index of a broker other than the first that leads neither the controller quorum nor partition 0 of t.
func (x *configWorld) bystander() int {
	r, err := health.Decode([]byte(x.healthAt(0)))
	x.must(err)
	for i := 1; i < len(x.brokers); i++ {
		if i != x.leaderIndex() && int32(i+1) != r.Controller {
			return i
		}
	}
	x.want(false, "got the controller %d and the leader %d, want another broker besides the first", r.Controller, x.leaderIndex()+1)
	return 0
}

func loseAcknowledgedWrites(x *configWorld) func() {
	i := x.bystander()
	n := x.brokers[i]
	earlier := n.CopyDisk()
	x.produce(x.record("lost here", 1))
	x.h.Clock.Sleep(100 * time.Millisecond)
	n.Crash(sim.Power)
	n.RestoreDisk(earlier)
	x.boot(i)
	return func() {
		n.Crash(sim.Kill)
		x.await("the broker is fenced", func() bool { return x.refuses(i) })
		q := &wire.UnregisterBrokerRequest{BrokerId: int32(i + 1), MillraceGone: int8(adminapi.GoneForReplace)}
		x.must(x.eventually("replace the broker", func() error { return x.ask(x.listens[0], q).(*wire.UnregisterBrokerResponse).ErrorCode.Err() }))
		n.ReplaceDisk()
		x.boot(i)
	}
}

// pauseBroker returns before the other brokers have noticed. The action is to wait.
func pauseBroker(x *configWorld) func() {
	x.brokers[x.bystander()].Pause(5 * time.Second)
	return func() {}
}

func cutLink(x *configWorld) func() {
	a, b := x.brokers[1], x.brokers[2]
	x.world.Cut(a, b)
	x.world.Cut(b, a)
	return func() {
		x.world.Heal(a, b)
		x.world.Heal(b, a)
	}
}

func hangDisk(x *configWorld) func() {
	x.brokers[2].HangDisk(wholeDisk)
	return func() { x.brokers[2].HangDisk(0) }
}

func slowDownDisk(x *configWorld) func() {
	x.brokers[2].DelayDisk(200 * time.Millisecond)
	x.await("the disk is slow", func() bool {
		x.produce(x.record("k", 1))
		return node.Disk(x.started[2]).Slow
	})
	return func() { x.brokers[2].DelayDisk(0) }
}

// fillVolume starts the only broker afresh with a small reserve, writes to t, and shrinks the volume until a percentage of it is used.
func (x *configWorld) fillVolume(layout sim.WALLayout, percent int64) {
	n := x.brokers[0]
	n.Crash(sim.Kill)
	n.ReplaceDisk()
	n.SetWALLayout(layout)
	x.config.ReserveHigh, x.config.ReserveLow = 128<<10, 64<<10
	x.boot(0)
	x.must(x.createTopic("t", 1))
	for i := range 8 {
		x.produce(x.record(fmt.Sprint(i), 500<<10))
	}
	x.h.Clock.Sleep(10 * time.Second)
	n.SetCapacity(n.Used() * 100 / percent)
}

func fillDataVolume(percent int64) func(*configWorld) func() {
	return func(x *configWorld) func() {
		x.fillVolume(sim.WALLayout{OwnVolume: true}, percent)
		return func() { x.must(x.c.DeleteTopic("t")) }
	}
}

func fillWALVolume(percent int64) func(*configWorld) func() {
	return func(x *configWorld) func() {
		x.fillVolume(sim.WALLayout{OwnVolume: true, Faulty: true}, percent)
		return func() { x.brokers[0].SetCapacity(4 * x.brokers[0].Used()) }
	}
}

func fillWALVolumeAndBeRefused(x *configWorld) func() {
	enlarge := fillWALVolume(100)(x)
	x.awaitProblem(health.WALFull)
	x.want(!x.reports(health.DiskFull), "got %s, want no advice to delete records", x.healthAt(0))
	q := wire.NewCreateTopicsRequest()
	q.TimeoutMs, q.Topics = 5000, []wire.CreateTopicsRequestCreatableTopic{{Name: "refused", NumPartitions: 1, ReplicationFactor: 1}}
	got := x.ask(x.listens[0], q).(*wire.CreateTopicsResponse).Topics[0]
	x.want(got.ErrorMessage != nil, "creating a topic: got %v, want a refusal with a message", got.ErrorCode)
	x.want(strings.Contains(*got.ErrorMessage, "WAL volume") && !strings.Contains(*got.ErrorMessage, "delete"),
		"creating a topic: got %q, want the WAL volume, and no advice to delete", *got.ErrorMessage)
	return enlarge
}

// useInodes creates a wide topic, and limits the inodes so that its files need a percentage of them.
func useInodes(percent int64) func(*configWorld) func() {
	return func(x *configWorld) func() {
		const partitions = 40
		x.must(x.createTopic("wide", partitions))
		x.h.Clock.Sleep(2 * time.Second)
		n := x.brokers[0]
		n.SetInodes((n.UsedInodes() + partitions*partition.FilesPerSegment) * 100 / percent)
		return func() { x.must(x.c.DeleteTopic("wide")) }
	}
}

func starveCompaction(x *configWorld) func() {
	x.fillVolume(sim.WALLayout{OwnVolume: true}, 80)
	x.configureTopic("segment.ms", "1000", "min.cleanable.dirty.ratio", "0")
	x.supersede(0, 1)
	x.produce(x.record("0", 1))
	x.roll(0)
	x.configureTopic("cleanup.policy", "compact")
	return func() { x.brokers[0].SetCapacity(4 * x.brokers[0].Used()) }
}

func hangRoute(x *configWorld) func() {
	x.route("bucket")
	x.wantDownloadedShare(2)
	x.bucket.BeforeGet = func() { x.h.Clock.Sleep(time.Minute) }
	x.produceFor(10 * time.Second) // three objects and a probe time out
	x.want(strings.Contains(x.healthAt(0), `"healthy":true`), "got %s, want a cluster that may be restarted", x.healthAt(0))
	return func() { x.bucket.BeforeGet = nil }
}

func refuseDeletions(x *configWorld) func() {
	x.tier("local.retention.bytes", "0")
	x.offload(1)
	x.bucket.DeleteError = host.ErrBucketRefused
	x.must(x.c.DeleteTopic("t"))
	x.alter(catalog.ResourceBroker, "", "remote.delete.grace.ms", "0")
	return func() { x.bucket.DeleteError = nil }
}

func interruptRestore(x *configWorld) func() {
	x.backUp()
	restore := func(token string) (running bool) {
		r, err := adminapi.CallBackupRestore.Invoke(x.admin, &adminapi.RestoreRequest{Token: token, Topic: "t", As: "restored"})
		x.must(err)
		return r.Running
	}
	x.bucket.BeforeGet = func() { x.h.Clock.Sleep(5 * time.Second) }
	x.await("the restore has created its topic", func() bool { return restore("first") && x.reports(health.RestoreUnfinished) })
	x.blackout()
	x.bucket.BeforeGet = nil
	x.h.Clock.Sleep(time.Minute)
	return func() { x.await("the restore ends", func() bool { return !restore("second") }) }
}

func failTableBucket(x *configWorld) func() {
	x.stallTable()
	x.produce(x.record("k", 1))
	return func() { x.tables.down = false }
}

func approachTableRetention(x *configWorld) func() {
	x.stallTable("retention.ms", "120000", "table.retention.hold.bytes", "0")
	x.produce(x.record("k", 1))
	return func() {
		x.configureTopic("retention.ms", "86400000")
		x.await("the warning ends", func() bool { return !x.reports(health.TableNearRetention) })
		x.want(x.holds(0, 1), "the record that the table lacks is deleted, want it kept")
	}
}

func omitDeadLetterTopic(x *configWorld) func() {
	x.configureGroup("errors.deadletterqueue.topic.name", "dlq.t")
	x.acknowledge(x.holdFirstRecord(), 0, ackReject)
	return func() { x.createDeadLetterTopic("dlq.t") }
}

func exceedWaitingLimit(x *configWorld) func() {
	x.configureTopic("millrace.share.deliver.at", "timestamp")
	m := x.holdFirstRecord()
	x.configureGroup(config.ShareMaxWaiting, "10")
	for i := range int64(20) {
		r := x.record("k", 1)
		r.Timestamp += 600_000 + i
		x.produce(r)
	}
	x.produce(x.record("ready", 1))
	x.must(m.gets(1, time.Second, ""))
	return func() {
		x.configureGroup(config.ShareMaxWaiting, "30")
		x.must(m.gets(1, time.Second, "21-21:1"))
	}
}

// exceedKeyLimit has a stuck key hold up another. The action is to find that key, and to let its records finish.
func exceedKeyLimit(x *configWorld) func() {
	m := x.holdFirstInOrder(config.ShareMaxWaiting, "10")
	for range 12 {
		x.produceKeys("first")
	}
	x.produceKeys("other")
	x.must(m.gets(10, time.Second, ""))
	return func() {
		cause := x.awaitProblem(health.QueueKeyLimit).Cause
		x.want(strings.HasPrefix(cause, "t-0: no records from offset 11 on"), "got the cause %q, want the partition and offset 11", cause)
		x.want(!x.reports(health.QueueBlocked), "got %s, want the limit reported once", x.healthAt(0))
		keys := x.explainQueue(nil).Order.Keys
		x.want(len(keys) == 1 && string(keys[0].Key) == "first", "got the keys %+v, want the stuck one", keys)
		x.acknowledge(m, keys[0].First, ackAccept)
		got := 0
		for range 13 {
			got += x.acceptFetch(m)
		}
		x.want(got == 13, "got %d records after the stuck one, want 13", got)
	}
}

// outlastLocks has a job of 20 s under locks of 15 s. One expiry is no reason for a warning.
func outlastLocks(x *configWorld) func() {
	const job = 20 * time.Second
	x.configureGroup("share.record.lock.duration.ms", "15000")
	m := x.holdFirstRecord()
	x.h.Clock.Sleep(job)
	x.want(!x.reports(health.QueueLocksExpiring), "got %s after one expiry, want no warning", x.healthAt(0))
	x.must(m.gets(1, time.Second, "0-0:2"))
	x.h.Clock.Sleep(job)
	return func() {
		x.configureGroup("share.record.lock.duration.ms", "30000")
		x.must(m.gets(1, time.Second, "0-0:3"))
		x.h.Clock.Sleep(job)
		x.acknowledge(m, 0, ackAccept)
		x.h.Clock.Sleep(2 * time.Minute)
	}
}

func rejectWithoutLetter(x *configWorld) func() {
	x.acknowledge(x.holdFirstRecord(), 0, ackReject)
	return func() {
		x.createDeadLetterTopic("dlq.t")
		x.configureGroup("errors.deadletterqueue.topic.name", "dlq.t")
	}
}

// leaveRecordUnfinished returns once the group g has finished offset 0 of t, and has yet to fetch offset 1.
func (x *configWorld) leaveRecordUnfinished() {
	x.acknowledge(x.holdFirstRecord(), 0, ackAccept)
	x.produce(x.record("job", 1))
	x.configureTopic("segment.ms", "1000", "retention.ms", "30000")
}

func (x *configWorld) holdRetention() {
	x.configureGroup("millrace.share.retention.hold.bytes", "1000000")
}

func approachQueueRetention(x *configWorld) func() {
	x.leaveRecordUnfinished()
	return func() {
		x.holdRetention()
		x.h.Clock.Sleep(time.Minute)
		x.want(x.holds(0, 1), "the unfinished record is deleted, want it kept")
	}
}

func removeUnfinishedRecords(x *configWorld) func() {
	x.leaveRecordUnfinished()
	return func() {
		x.holdRetention()
		x.produce(x.record("kept", 1))
		x.h.Clock.Sleep(time.Hour)
	}
}
