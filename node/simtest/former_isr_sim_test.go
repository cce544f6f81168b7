package simtest_test

import (
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/sim"
)

// describedAt returns partition 0 of t as the Metadata of one broker has it.
func (x *configWorld) describedAt(broker int) wire.MetadataResponsePartition {
	q := &wire.MetadataRequest{Topics: []wire.MetadataRequestTopic{{Name: new("t")}}}
	return x.ask(x.listens[broker], q).(*wire.MetadataResponse).Topics[0].Partitions[0]
}

// transferBesideSlowReplica returns the leadership of t to its restarted first replica, while the third one needs some
// time for each write. Until two seconds after the transfer, it calls observe with each broker's Metadata.
func (x *configWorld) transferBesideSlowReplica(
	write time.Duration, observe func(sinceTransfer time.Duration, p wire.MetadataResponsePartition),
) {
	x.c.SetReplicas(3)
	x.must(x.createTopic("t", 1))
	x.produce(x.record("k", 1))
	replicas := x.describedAt(0).ReplicaNodes
	first := int(replicas[0] - 1)
	x.brokers[first].Crash(sim.Kill)
	x.h.Clock.Sleep(2 * time.Second)
	x.boot(first)
	x.h.Clock.Sleep(2 * time.Second)
	before := x.describedAt(first)
	x.want(before.LeaderId != replicas[0] && len(before.IsrNodes) == 3,
		"got %+v, want another leader, all in sync", before)
	slow := slices.IndexFunc(replicas[1:], func(node int32) bool { return node != before.LeaderId })
	x.brokers[replicas[1+slow]-1].DelayDisk(write)

	elect := wire.NewElectLeadersRequest()
	elect.TopicPartitions = []wire.ElectLeadersRequestTopicPartitions{{Topic: "t", Partitions: []int32{0}}}
	x.ask(x.listens[first], elect)
	for began := x.world.Now(); x.world.Now() < began+2*time.Second; x.h.Clock.Sleep(5 * time.Millisecond) {
		for broker := range x.brokers {
			if p := x.describedAt(broker); p.LeaderId == replicas[0] {
				observe(x.world.Now()-began, p)
			}
		}
	}
	x.want(x.describedAt(first).LeaderId == replicas[0], "got %+v, want the first replica to lead", x.describedAt(first))
	x.brokers[replicas[1+slow]-1].DelayDisk(0)
}

var manualLeadership = map[string]string{"auto.leader.rebalance.enable": "false"}

func TestTransferKeepsAHealthyReplicaInTheISR(t *testing.T) {
	err := runConfigWorld(3, manualLeadership, func(x *configWorld) {
		x.transferBesideSlowReplica(30*time.Millisecond, func(since time.Duration, p wire.MetadataResponsePartition) {
			x.want(len(p.IsrNodes) == 3, "%v after the transfer: got the ISR %v, want all replicas", since, p.IsrNodes)
		})
	})
	if err != nil {
		t.Error(err)
	}
}

func TestTransferDropsAStalledReplicaFromTheISR(t *testing.T) {
	err := runConfigWorld(3, manualLeadership, func(x *configWorld) {
		carried := false
		x.transferBesideSlowReplica(5*time.Second, func(since time.Duration, p wire.MetadataResponsePartition) {
			carried = carried || len(p.IsrNodes) == 3
			x.want(since < time.Second || len(p.IsrNodes) == 2,
				"%v after the transfer: got the ISR %v, want two replicas", since, p.IsrNodes)
		})
		x.want(carried, "got only two replicas from the start, want the previous leader's ISR at first")
	})
	if err != nil {
		t.Error(err)
	}
}
