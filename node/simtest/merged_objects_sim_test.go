package simtest_test

import (
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/partition/remote"
	"millrace/sim"
)

// extentsBeforeMerge is the length of a remote list above which runMissedMerge has extents merged.
const extentsBeforeMerge = 3

// runMissedMerge merges extents of t while broker 3 is down, and then runs an ending. kept reports whether all objects
// that broker 3 lists still exist.
func runMissedMerge(ending func(x *configWorld, kept func() bool)) error {
	properties := map[string]string{
		config.RemoteURL: "s3://simulated", config.RemoteGrace: "0",
		"remote.log.manager.task.interval.ms": "500", "remote.sweep.interval.ms": "60000",
	}
	return runConfigWorld(5, properties, func(x *configWorld) {
		x.must(x.awaitBrokers())
		x.config.RemoteExtents = extentsBeforeMerge
		x.blackout()
		x.must(x.awaitBrokers())
		x.createTieredOnLastBrokers()
		for range extentsBeforeMerge {
			x.offload(1)
		}
		x.h.Clock.Sleep(5 * time.Second)
		listed := x.objects(remote.Topics)
		x.brokers[2].Crash(sim.Power)
		for range extentsBeforeMerge {
			x.offload(1)
		}
		x.h.Clock.Sleep(3 * time.Minute)
		ending(x, func() bool {
			now := x.objects(remote.Topics)
			return !slices.ContainsFunc(listed, func(o host.Object) bool {
				return !slices.ContainsFunc(now, func(other host.Object) bool { return other.Name == o.Name })
			})
		})
	})
}

func recoverFromStale(x *configWorld, _ func() bool) {
	x.electStaleReplica()
	x.produce(x.record("newer", 1))
	x.h.Clock.Sleep(3 * time.Minute)
	for offset := range int64(extentsBeforeMerge) {
		x.want(x.fetches(offset), "offset %d: got no records, want those that the survivor lists", offset)
	}
}

func catchUpWithMerge(x *configWorld, kept func() bool) {
	freed := x.free(false)
	x.want(freed.Pinned && kept(), "got %+v and kept=%t, want the objects of broker 3 kept", freed, kept())
	x.boot(2)
	x.await("the merged objects are deleted", func() bool { return !kept() })
}

func reassignAfterMerge(x *configWorld, kept func() bool) {
	move := wire.NewAlterPartitionReassignmentsRequest()
	move.Topics = []wire.AlterPartitionReassignmentsRequestReassignableTopic{{Name: "t",
		Partitions: []wire.AlterPartitionReassignmentsRequestReassignablePartition{{Replicas: []int32{4, 5, 1}}}}}
	x.ask(x.listens[0], move)
	x.await("the reassignment ends", func() bool {
		t, _ := node.Newest(x.started[0]).Topic("t")
		return !slices.Contains(t.Partitions[0].Replicas, 3)
	})
	x.h.Clock.Sleep(3 * time.Minute)
	x.want(kept(), "got objects deleted, want those of the old replica kept while its broker is down")
	catchUpWithMerge(x, kept)
}

func expireAfterMerge(x *configWorld, kept func() bool) {
	x.expireAll()
	x.await("the expired objects are deleted while broker 3 is down", func() bool { return !kept() })
}

func TestMergedObjectsWaitForReplicas(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for name, ending := range map[string]func(*configWorld, func() bool){
		"recovery": recoverFromStale, "return": catchUpWithMerge, "expiry": expireAfterMerge,
		"reassignment": reassignAfterMerge,
	} {
		t.Run(name, func(t *testing.T) {
			if err := runMissedMerge(ending); err != nil {
				t.Error(err)
			}
		})
	}
}
