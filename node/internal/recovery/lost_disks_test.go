package recovery

import (
	"slices"
	"testing"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
)

// TestLostReplicas checks that the replicas of a lost directory are restored only after its broker has registered a new
// one, within the limit on moves, and only in shards that have a quorum.
func TestLostReplicas(t *testing.T) {
	image := catalog.Empty()
	do := func(c catalog.Command) catalog.Result {
		t.Helper()
		next, result := catalog.Apply(image, image.Index+1, c)
		image = next
		if result.Error != wire.ErrNone {
			t.Fatalf("%T: got %v %s, want success", c, result.Error, result.Message)
		}
		return result
	}
	do(catalog.Format{ClusterID: "c", Level: level.Four})
	for node := int32(1); node <= 3; node++ {
		do(catalog.RegisterBroker{Node: node, Directory: catalog.ID{byte(node)}, Lanes: 2})
	}
	requests, alone := catalog.ID{7}, catalog.ID{8}
	for _, c := range []catalog.CreateTopic{{ID: requests, Name: "orders", Partitions: 6, Replication: 3},
		{ID: alone, Name: "alone", Partitions: 3, Replication: 1}} {
		var born catalog.BearPartitions
		for i, p := range do(c).Topic.Partitions {
			born.Births = append(born.Births, catalog.Birth{
				Shard: p.Shard, Partitions: []catalog.PartitionID{{Topic: c.ID, Index: int32(i)}},
			})
		}
		do(born)
	}
	wants := func(when string, limit, want int) []catalog.Reassignment {
		t.Helper()
		moves := LostReplicas(image, limit)
		if len(moves) != want {
			t.Fatalf("%s: got %d moves with limit %d, want %d", when, len(moves), limit, want)
		}
		return moves
	}
	b, _ := image.Broker(2)
	do(catalog.FenceBroker{Node: 2, Epoch: b.Epoch, Fenced: true})
	wants("it is away", 100, 0)
	do(catalog.LoseDirectory{Node: 2, Directory: b.Directory})
	do(catalog.AdmitBroker{Node: 2, Directory: catalog.ID{99}})
	wants("it is on its way", 100, 0)
	do(catalog.RegisterBroker{Node: 2, Directory: catalog.ID{99}, Lanes: 2})
	wants("it is back", 100, 6)
	some := wants("a few at a time", 4, 4)
	for _, m := range some {
		topic, p, _ := image.Partition(m.ID)
		if topic.ID != requests || !slices.Equal(m.Replicas, p.Replicas) {
			t.Errorf("got a move of %s-%d from %v to %v, want topic orders and unchanged replicas",
				topic.Name, m.ID.Index, p.Replicas, m.Replicas)
		}
	}
	do(catalog.MovePartitions{Token: catalog.ID{1}, Reason: "a test", Moves: some})
	wants("four are under way", 4, 0)
	wants("there is room for more", 100, 2)
}
