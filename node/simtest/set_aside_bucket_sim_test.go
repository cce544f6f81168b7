package simtest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/partition/remote"
	"millrace/sim"
)

// createTieredOnLastBrokers creates t on brokers 4, 5 and 3.
func (x *configWorld) createTieredOnLastBrokers() {
	create := wire.NewCreateTopicsRequest()
	create.Topics = []wire.CreateTopicsRequestCreatableTopic{{Name: "t", NumPartitions: -1, ReplicationFactor: -1,
		Assignments: []wire.CreateTopicsRequestCreatableReplicaAssignment{{BrokerIds: []int32{4, 5, 3}}}}}
	x.must(x.ask(x.listens[0], create).(*wire.CreateTopicsResponse).Topics[0].ErrorCode.Err())
	x.tier("local.retention.bytes", "0")
}

// electStaleReplica stops brokers 4 and 5, starts broker 3, and makes it the leader of t.
func (x *configWorld) electStaleReplica() {
	x.brokers[3].Crash(sim.Power)
	x.brokers[4].Crash(sim.Power)
	x.boot(2)
	x.h.Clock.Sleep(30 * time.Second)
	elect := wire.NewElectLeadersRequest()
	elect.ElectionType = 1
	elect.TopicPartitions = []wire.ElectLeadersRequestTopicPartitions{{Topic: "t", Partitions: []int32{0}}}
	x.ask(x.listens[0], elect)
}

// loseUploadedRecord elects broker 3 for a tiered partition whose offset 1 only brokers 4 and 5 know, which stay down.
func (x *configWorld) loseUploadedRecord() {
	x.createTieredOnLastBrokers()
	x.offload(1)
	x.h.Clock.Sleep(5 * time.Second)
	x.brokers[2].Crash(sim.Power)
	x.offload(1)
	x.h.Clock.Sleep(5 * time.Second)
	x.electStaleReplica()
	x.want(x.produce(x.record("newer", 1)) == 1, "got no loss, want offset 1 to be written again")
	x.h.Clock.Sleep(time.Minute) // until broker 3 has removed its former replica, which pins the whole partition
}

// orphans lists the orphans, and deletes them if they have a fingerprint.
func (x *configWorld) orphans(fingerprint string) (found *adminapi.RemoteOrphans) {
	x.h.Clock.Sleep(time.Second)
	q := &adminapi.RemoteOrphansRequest{Token: fmt.Sprint(x.h.Clock.Now()), Delete: fingerprint}
	x.await("the orphans are listed", func() bool {
		r, err := adminapi.CallRemoteOrphans.Invoke(x.adminOf(0), q)
		x.must(err)
		found = r.Orphans
		return !r.Running
	})
	return found
}

// readAndDiscardCopy reads offset 1 from the bucket, through the only copy of a broker.
func (x *configWorld) readAndDiscardCopy(broker adminapi.Transport) {
	list, err := adminapi.CallCopyList.Invoke(broker, &struct{}{})
	x.must(err)
	x.want(len(list.Copies) == 1 && list.Copies[0].RemoteBytes > 0, "got %+v, want one tiered copy", list)
	q := &adminapi.CopyRequest{ID: list.Copies[0].ID}
	parts, err := adminapi.CallCopyParts.Invoke(broker, q)
	x.must(err)
	page, err := adminapi.CallCopyRead.Invoke(broker,
		&adminapi.CopyReadRequest{ID: q.ID, Part: len(parts.Parts) - 1, From: 1})
	x.must(err)
	x.want(len(page.Batches) == 1 && page.End == 2 && page.Problem == "", "got %+v, want the batch at offset 1", page)
	_, err = adminapi.CallCopyDiscard.Invoke(broker, q)
	x.must(err)
}

// runCopyObjects checks that an object outlasts its copies. With early, an operator deletes it while they are unknown.
func runCopyObjects(early bool) error {
	properties := map[string]string{
		config.RemoteURL: "s3://simulated", config.RemoteGrace: "0", "remote.log.manager.task.interval.ms": "500",
	}
	return runConfigWorld(5, properties, func(x *configWorld) {
		x.must(x.awaitBrokers())
		x.loseUploadedRecord()
		found := x.orphans("")
		listed := found.Buckets[0]
		x.want(len(listed.Objects) > 0 && slices.Equal(listed.AwaitedBrokers, []int32{4, 5}),
			"got %+v, want orphans that wait for brokers 4 and 5", listed)
		if early {
			x.orphans(found.Fingerprint)
		}
		x.h.Clock.Sleep(time.Minute)
		x.boot(3)
		x.boot(4)
		for i := 3; i <= 4; i++ {
			x.h.Clock.Sleep(time.Minute)
			now := x.orphans("").Buckets[0]
			x.want(len(now.Objects) == 0, "got the orphans %+v, want none while a copy exists", now)
			x.readAndDiscardCopy(x.adminOf(i))
		}
		if !early {
			x.orphans(x.orphans("").Fingerprint)
		}
		isLost := func(o host.Object) bool { return o.Name == listed.Objects[0].Name }
		x.await("the object is deleted", func() bool { return !slices.ContainsFunc(x.objects(remote.Topics), isLost) })
	})
}

func TestCopiesKeepTheirObjects(t *testing.T) {
	for _, early := range []bool{false, true} {
		if err := runCopyObjects(early); err != nil {
			t.Errorf("deleted early %v: %v", early, err)
		}
	}
}
