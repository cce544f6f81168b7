package catalog

import (
	"reflect"
	"testing"

	"millrace/internal/base/level"
	"millrace/net/wire"
)

// deletionScript returns a cluster with topic t, and a function that applies a command and then restores the image from a checkpoint.
func deletionScript(t *testing.T) (*script, func(Command, wire.ErrorCode) Result) {
	s := &script{t: t, image: Empty(), captured: Empty(), records: map[string][]byte{}}
	do := func(c Command, want wire.ErrorCode) (result Result) {
		t.Helper()
		if s.image, result = s.apply(c); result.Error != want {
			t.Fatalf("%#v: got %v (%s), want %v", c, result.Error, result.Message, want)
		}
		before := s.image
		s.checkpoint()
		if !reflect.DeepEqual(Records(Empty(), before), Records(Empty(), s.image)) {
			t.Fatalf("after %#v the checkpoint differs from the image", c)
		}
		return result
	}
	do(Format{ClusterID: "c", Level: level.Six}, wire.ErrNone)
	for node := range int32(2) {
		do(RegisterBroker{Node: node + 1, Directory: ID{byte(node + 1)}}, wire.ErrNone)
	}
	do(CreateTopic{ID: ID{1}, Name: "t", Assignments: [][]int32{{1}}}, wire.ErrNone)
	do(BearPartitions{[]Birth{{Shard: 1, Partitions: []PartitionID{{ID{1}, 0}}}}}, wire.ErrNone)
	return s, do
}

func TestDeletedTopicKeepsItsIDButNotItsName(t *testing.T) {
	s, do := deletionScript(t)
	first := Deletion{ID{1}, do(SoftDeleteTopic{DeleteTopic{Name: "t"}, 10, 20}, wire.ErrNone).Index}
	do(CreateTopic{ID: ID{1}, Name: "other", Assignments: [][]int32{{2}}}, wire.ErrInvalidRequest)
	do(DeleteTopic{ID: ID{1}}, wire.ErrUnknownTopicId)
	do(CreateTopic{ID: ID{2}, Name: "t", Assignments: [][]int32{{2}}}, wire.ErrNone)
	do(UndeleteTopic{first, "t"}, wire.ErrTopicAlreadyExists)
	do(UndeleteTopic{first, "u"}, wire.ErrNone)
	do(PurgeTopic{first}, wire.ErrUnknownTopicId)
	if got := s.image.FormerlyNamed("t"); len(got) != 1 || got[0].Name != "u" {
		t.Errorf("got %+v as formerly named t, want topic u", got)
	}
	second := Deletion{ID{1}, do(SoftDeleteTopic{DeleteTopic{ID: ID{1}}, 30, 40}, wire.ErrNone).Index}
	do(PurgeTopic{first}, wire.ErrUnknownTopicId) // a late expiry of the first deletion
	if d, _ := Doubt(s.image).Deleted.Get(ID{1}); d.Until != NoExpiry {
		t.Errorf("after a metadata recovery the topic expires at %d, want never", d.Until)
	}
	do(PurgeTopic{second}, wire.ErrNone)
	if shard, _ := s.image.Shard(1); shard.Partitions != 0 || s.image.former.Len()+s.image.byFormer.Len()+s.image.Deleted.Len() != 0 {
		t.Errorf("after the purge got %d partitions in the shard and %d former names, want none", shard.Partitions, s.image.byFormer.Len())
	}
}

func TestDeletedTopicIsStillPlaced(t *testing.T) {
	s, do := deletionScript(t)
	id := PartitionID{ID{1}, 0}
	do(MovePartitions{Token: ID{1}, Moves: []Reassignment{{id, []int32{2}}}}, wire.ErrNone)
	do(SoftDeleteTopic{Name: "t"}, wire.ErrNone)
	if moves, holds := s.image.Moves.Len(), Holds(s.image, 1); moves != 0 || holds != 1 {
		t.Errorf("after the deletion got %d reassignments and %d partitions on broker 1, want 0 and 1", moves, holds)
	}
	number := do(MovePartitions{Token: ID{2}, Moves: []Reassignment{{id, []int32{2}}}}, wire.ErrNone).Index
	do(DecideMoves{[]Decision{{Numbered: Numbered{id, number}}}}, wire.ErrNone)
	if visible, holds := s.image.Topics.Len(), Holds(s.image, 2); visible != 0 || holds != 1 {
		t.Errorf("after a reassignment got %d visible topics and %d partitions on broker 2, want 0 and 1", visible, holds)
	}
}

func TestProtectedTopicIsNotDeleted(t *testing.T) {
	_, do := deletionScript(t)
	protect := func(value string) {
		do(SetConfigs{Type: ResourceTopic, Name: "t", Changes: []ConfigChange{{Name: ProtectionConfig, Value: value}}}, wire.ErrNone)
	}
	protect("true")
	do(DeleteTopic{Name: "t"}, wire.ErrPolicyViolation)
	do(DeleteTopic{ID: ID{1}}, wire.ErrPolicyViolation)
	do(SoftDeleteTopic{Name: "t"}, wire.ErrPolicyViolation)
	protect("false")
	do(DeleteTopic{Name: "t"}, wire.ErrNone)
}
