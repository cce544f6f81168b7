package testcluster

import (
	"testing"
	"testing/synctest"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"millrace/node"
	"millrace/node/shard"
)

// ticksToCampaign returns the election timeout that a Raft follower really uses.
func ticksToCampaign(t *testing.T, setter shard.ElectionTimeoutSetter) (ticks int) {
	const electionTicks = 1000
	storage := raft.NewMemoryStorage()
	must(t, storage.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
		Index: new(uint64(1)), ConfState: &raftpb.ConfState{Voters: []uint64{1, 2, 3}},
	}}))
	follower, err := raft.NewRawNode(&raft.Config{ID: 1, ElectionTick: electionTicks, HeartbeatTick: 1, Storage: storage, MaxInflightMsgs: 1})
	must(t, err)
	for ; follower.BasicStatus().RaftState == raft.StateFollower && ticks < 2*electionTicks; ticks++ {
		setter.SetElectionTimeout(follower, 1, electionTicks)
		follower.Tick()
	}
	if ticks < electionTicks || ticks >= 2*electionTicks {
		t.Errorf("got a timeout of %d ticks, want one in [%d, %d)", ticks, electionTicks, 2*electionTicks)
	}
	return ticks
}

// This fails if an upgrade of Raft renames the field that electionTimeoutOf finds.
func TestSeedDeterminesElectionTimeout(t *testing.T) {
	ticks := func(broker int32) int { return ticksToCampaign(t, newSeededRandom(1, broker, 1)) }
	if first, again, other := ticks(1), ticks(1), ticks(2); first != again || first == other {
		t.Errorf("got %d and %d ticks for one broker and %d for another, want only the first two equal", first, again, other)
	}
}

func TestSeedDeterminesIDs(t *testing.T) {
	topicID := func(seed uint64) (id [16]byte) {
		synctest.Test(t, func(t *testing.T) {
			c := start(t, Options{Nodes: 3, InMemory: true, VirtualTime: true, Seed: seed})
			topic, _ := node.Newest(c.Broker(1).Node()).Topic("t")
			id = topic.ID
		})
		return id
	}
	if first, again, other := topicID(1), topicID(1), topicID(2); first != again || first == other {
		t.Errorf("got the topic ids %x and %x for one seed and %x for another, want only the first two equal", first, again, other)
	}
}
