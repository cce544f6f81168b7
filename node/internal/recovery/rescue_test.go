package recovery

import (
	"slices"
	"testing"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
)

// TestNewPartitionKeepsItsReplicationFactor loses one of the two brokers of a partition before it is created.
func TestNewPartitionKeepsItsReplicationFactor(t *testing.T) {
	for _, c := range []struct {
		racks []string
		want  []int32
	}{
		{[]string{"", "", ""}, []int32{1, 3}},
		{[]string{"a", "b", "a", "b"}, []int32{1, 4}},
		{[]string{"a", "b"}, []int32{1}},
	} {
		image := catalog.Empty()
		apply := func(command catalog.Command) {
			next, result := catalog.Apply(image, image.Index+1, command)
			if result.Error != wire.ErrNone {
				t.Fatalf("%T: got %v %s, want success", command, result.Error, result.Message)
			}
			image = next
		}
		apply(catalog.Format{ClusterID: "c", Level: level.Newest})
		for i, rack := range c.racks {
			apply(catalog.RegisterBroker{Node: int32(i + 1), Directory: catalog.ID{byte(i + 1)}, Rack: rack, Lanes: 1})
		}
		id := catalog.PartitionID{Topic: catalog.ID{9}}
		apply(catalog.CreateTopic{ID: id.Topic, Name: "t", Partitions: 1, Replication: 2})
		apply(catalog.MovePartitions{Moves: []catalog.Reassignment{{ID: id, Replicas: []int32{1, 2}}}})
		_, p, _ := image.Partition(id)
		apply(catalog.FenceShard{Shard: p.Shard})
		image.Brokers = image.Brokers.Set(ordered.Int(2), &catalog.Broker{Node: 2, Fenced: true})

		listed, _ := image.Shard(p.Shard)
		got := EvacuationMoves(image, listed, func(*catalog.Topic) bool { return false }, 10)
		if len(got) != 1 || !slices.Equal(got[0].Replicas, c.want) {
			t.Errorf("racks %q: got the moves %v, want one to %v", c.racks, got, c.want)
		}
	}
}
