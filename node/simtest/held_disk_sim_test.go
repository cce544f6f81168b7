package simtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/health"
	"millrace/internal/base/level"
	"millrace/internal/testkit/buckettest"
	"millrace/net/wire"
	"millrace/node/config"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
)

const (
	// jobs is the number of records that forgetQueue writes, each of jobBytes.
	jobs, jobBytes = 24, 500 << 10
	heldByG        = "share group g holds back "
)

// forgetQueue gives partition 0 of t a queue with a hold and without workers, and then writes jobs with one key.
func (x *configWorld) forgetQueue(configs ...string) {
	x.config.ReserveHigh, x.config.ReserveLow = 256<<10, 128<<10
	for _, n := range x.brokers { // the first start has left a reserve file, which would take most of the disk
		n.Crash(sim.Kill)
		n.ReplaceDisk()
	}
	x.bucket = buckettest.Memory{}
	for i := range x.brokers {
		x.boot(i)
	}
	x.c.Close()
	x.must(x.awaitBrokers())
	x.must(x.createTopic("t", 2))
	x.subscribeTo("t")
	x.configureGroup(config.ShareRetentionHold, "1000000000")
	x.configureTopic(append(configs, "segment.bytes", "1048576")...)
	for range jobs {
		x.produce(x.record("job", jobBytes))
	}
	x.h.Clock.Sleep(20 * time.Second)
}

// shrinkDisk makes the disk of a broker some percent full.
func (x *configWorld) shrinkDisk(broker int, percent int64) {
	x.brokers[broker].SetCapacity(x.brokers[broker].Used() * 100 / percent)
	x.h.Clock.Sleep(3 * time.Second)
	used := x.brokers[broker].Used()
	x.want(used < 10*jobs*jobBytes, "got %d bytes on the disk, want the jobs to be a substantial part", used)
}

// follower returns a broker that does not lead partition 0 of t.
func (x *configWorld) follower() int {
	x.must(x.c.Refresh("t"))
	return slices.IndexFunc(x.listens, func(addr string) bool { return addr != x.c.Leader("t", 0) })
}

// refusalOf sends a small record to a partition of t. It returns the message of KAFKA_STORAGE_ERROR, or "" if the
// record is accepted.
func (x *configWorld) refusalOf(index int32) (message string) {
	b, err := batch.Encode(nil, plainBatch, []batch.Record{x.record("small", 1)}, nil)
	x.must(err)
	x.must(x.eventually("produce", func() error {
		if err := x.c.Refresh("t"); err != nil {
			return err
		}
		q := wire.NewProduceRequest()
		q.Acks, q.TimeoutMs = -1, 5000
		q.TopicData = []wire.ProduceRequestTopicProduceData{{Name: "t", TopicId: x.c.Topic("t").ID,
			PartitionData: []wire.ProduceRequestPartitionProduceData{{Index: index, Records: b}}}}
		a, err := x.c.Do(x.c.Leader("t", index), q)
		if err != nil {
			return err
		}
		r := a.(*wire.ProduceResponse).Responses[0].PartitionResponses[0]
		if r.ErrorCode == wire.ErrKafkaStorageError {
			message = *r.ErrorMessage
			return nil
		}
		return r.ErrorCode.Err()
	}))
	return message
}

func (x *configWorld) wantText(what, got, want string) {
	x.want(strings.Contains(got, want), "%s: got %q, want %q", what, got, want)
}

func (x *configWorld) wantAccepted(index int32) {
	got := x.refusalOf(index)
	x.want(got == "", "partition %d: got the refusal %q, want the record accepted", index, got)
}

// finishJobs accepts each record of partition 0 of t, of which none may be missing.
func (x *configWorld) finishJobs() {
	m := x.newShareMember("worker")
	x.must(m.heartbeat(0))
	for next, end := int64(0), x.offsetAt(client.Latest); next < end; {
		x.must(m.gets(1, time.Second, fmt.Sprintf("%d-%d:1", next, next)))
		x.acknowledge(m, next, ackAccept)
		next++
	}
}

func forgetQueueOnLowDisk(x *configWorld) func() {
	x.forgetQueue("retention.bytes", "1000000")
	x.shrinkDisk(0, 93)
	return func() { x.must(x.eventually("delete the group", func() error { return x.c.DeleteGroup("g") })) }
}

func TestAForgottenQueueStopsOnlyItsOwnProducers(t *testing.T) {
	for name, c := range map[string]struct {
		level   level.Level
		configs []string
	}{
		"by size":     {level.Newest, []string{"retention.bytes", "1000000"}},
		"by age":      {level.Oldest, []string{"retention.ms", "1000"}},
		"uncompacted": {level.Newest, []string{"cleanup.policy", "compact"}},
	} {
		t.Run(name, func(t *testing.T) {
			runNamespaceCase(t, dynamicCase{nodes: 3, replicas: 3, level: c.level, run: func(x *configWorld) {
				x.forgetQueue(c.configs...)
				x.wantAccepted(0)
				x.shrinkDisk(x.follower(), 93)
				x.wantText("the refusal", x.refusalOf(0), heldByG)
				x.wantAccepted(1)
				for _, k := range []*health.Kind{health.DiskHeld, health.DiskFilling} {
					p := x.awaitProblem(k)
					x.wantText(k.Name, p.Message, heldByG)
					x.wantText(k.Name, p.Action, "millrace group delete")
				}
				x.finishJobs()
				x.await("the writes resume", func() bool { return x.refusalOf(0) == "" })
				x.await("the disk has space", func() bool { return !x.reports(health.DiskFilling) })
			}})
		})
	}
}

func TestALowDiskRefusesNoQueueThatHoldsLittleOfIt(t *testing.T) {
	for name, configs := range map[string][]string{
		"a backlog within retention": nil,
		"one segment beyond it":      {"retention.bytes", fmt.Sprint((jobs - 3) * jobBytes)},
		"within the compaction lag":  {"cleanup.policy", "compact", "min.compaction.lag.ms", "3600000"},
		"only in the bucket": {
			"retention.bytes", "1000000", "local.retention.bytes", "0", "remote.storage.enable", "true",
		},
	} {
		t.Run(name, func(t *testing.T) {
			runNamespaceCase(t, dynamicCase{tiered: true, run: func(x *configWorld) {
				x.forgetQueue(configs...)
				x.must(x.createTopic("other", 1))
				for range jobs {
					x.must(x.produceValue("other", 0, jobBytes))
				}
				x.h.Clock.Sleep(20 * time.Second)
				x.shrinkDisk(0, 93)
				x.awaitProblem(health.DiskFilling)
				x.wantAccepted(0)
				x.want(x.offsetAt(client.Earliest) == 0, "got jobs deleted, want all held")
			}})
		})
	}
}

func TestARefusalOutlastsItsLeaderButNotTheLowBroker(t *testing.T) {
	runNamespaceCase(t, dynamicCase{nodes: 3, replicas: 3, run: func(x *configWorld) {
		x.forgetQueue("retention.bytes", "1000000")
		low := x.follower()
		x.shrinkDisk(low, 93)
		leader := slices.Index(x.listens, x.c.Leader("t", 0))
		x.brokers[leader].Crash(sim.Kill)
		x.h.Clock.Sleep(15 * time.Second)
		x.wantText("the next leader's refusal", x.refusalOf(0), heldByG)
		x.boot(leader)
		x.h.Clock.Sleep(15 * time.Second)
		x.brokers[low].Crash(sim.Kill)
		x.h.Clock.Sleep(40 * time.Second)
		x.wantAccepted(0)
	}})
}

func TestAFullDiskNamesItsHolders(t *testing.T) {
	runNamespaceCase(t, dynamicCase{run: func(x *configWorld) {
		x.forgetQueue("retention.bytes", "1000000")
		x.brokers[0].SetCapacity(x.brokers[0].Used() + 200<<10)
		x.wantText("disk-full", x.awaitProblem(health.DiskFull).Message, heldByG)
		x.h.Clock.Sleep(2 * time.Second)
		x.wantText("the refusal of another partition", x.refusalOf(1), "on the full disk of broker 1, "+heldByG)
		x.brokers[0].SetCapacity(x.brokers[0].Used() + 100<<10)
		x.h.Clock.Sleep(2 * time.Second)
		_, err := x.c.MakeTopic("other", 1, false)
		x.wantText("the refusal of a new topic", fmt.Sprint(err), heldByG)
	}})
}
