package catalog

import (
	"testing"

	"millrace/internal/base/level"
	"millrace/net/wire"
)

func TestStaleSpreadHasNoEffect(t *testing.T) { checkStaleSpread(t) }

func checkStaleSpread(t testing.TB) {
	image := Empty()
	do := func(c Command) {
		var result Result
		if image, result = Apply(image, image.Index+1, c); result.Error != wire.ErrNone {
			t.Fatalf("%T: got %v, want success", c, result.Error)
		}
	}
	id := PartitionID{Topic: ID{7}}
	ignored := func(when string) {
		before := image
		do(SpreadPartitions{Partitions: []LaneMove{{id, 1}}})
		was, _ := before.Shard(1)
		is, _ := image.Shard(1)
		if image.Moves != before.Moves || is.Partitions != was.Partitions {
			t.Fatalf("%s: the command changed the reassignments or the shard, want no effect", when)
		}
	}
	do(Format{ClusterID: "c", Level: level.Seven})
	do(RegisterBroker{Node: 1, Directory: ID{1}, Lanes: 1})
	do(CreateTopic{ID: id.Topic, Name: "t", Partitions: 2, Replication: 1})
	do(BearPartitions{Births: []Birth{{Shard: 1, Partitions: []PartitionID{id}}}})
	ignored("with one lane")
	do(RegisterBroker{Node: 1, Directory: ID{1}, Lanes: 4})
	do(RegisterBroker{Node: 2, Directory: ID{2}, Lanes: 4})
	do(MovePartitions{Token: ID{1}, Moves: []Reassignment{{id, []int32{2}}}})
	move := Numbered{id, image.Index}
	ignored("during a reassignment")
	do(DecideMoves{Decisions: []Decision{{Numbered: move}}})
	do(FinishMoves{Done: []Numbered{move}})
	ignored("after a reassignment")
	do(DeleteTopic{ID: id.Topic, Name: "t"})
	ignored("after the deletion")
}
