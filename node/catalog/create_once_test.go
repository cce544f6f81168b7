package catalog

import (
	"testing"

	"millrace/internal/base/level"
	"millrace/net/wire"
)

// TestCreateTopicOnce passes each command through its encoding, and each image through a checkpoint.
func TestCreateTopicOnce(t *testing.T) {
	create := func(id byte) CreateTopic { return CreateTopic{ID: ID{id}, Name: "t", Partitions: 1, Replication: 1} }
	const firstDeletion = 9
	image := Empty()
	for n, step := range []struct {
		what    string
		command Command
		want    wire.ErrorCode
	}{
		{"format", Format{ClusterID: "c", Level: level.Ten}, wire.ErrNone},
		{"register", RegisterBroker{Node: 1, Directory: ID{1}}, wire.ErrNone},
		{"a creation at level 10", create(1), wire.ErrNone},
		{"a deletion that is not recorded", DeleteTopic{Name: "t"}, wire.ErrNone},
		{"raise", Raise{Level: level.Eleven}, wire.ErrNone},
		{"the first attempt", CreateTopicOnce{create(2), 0}, wire.ErrNone},
		{"its retry", CreateTopicOnce{create(2), 0}, wire.ErrNone},
		{"another request", CreateTopicOnce{create(3), 0}, wire.ErrTopicAlreadyExists},
		{"the first recorded deletion", DeleteTopic{Name: "t"}, wire.ErrNone},
		{"a late retry", CreateTopicOnce{create(2), 0}, Conflict},
		{"a late attempt of the rejected request", CreateTopicOnce{create(3), 0}, Conflict},
		{"a new request", CreateTopicOnce{create(4), firstDeletion}, wire.ErrNone},
		{"a soft deletion", SoftDeleteTopic{Name: "t"}, wire.ErrNone},
		{"a retry after it", CreateTopicOnce{create(4), firstDeletion}, Conflict},
	} {
		command, err := DecodeCommand(Encode(step.command, image.Level()), level.Newest)
		if err != nil {
			t.Fatalf("%s: %v", step.what, err)
		}
		next, got := Apply(image, uint64(n+1), command)
		if got.Error != step.want {
			t.Fatalf("%s: got %v, want %v", step.what, got.Error, step.want)
		}
		if image, err = Restore(Records(Empty(), next), level.Newest); err != nil {
			t.Fatalf("%s: %v", step.what, err)
		}
	}
}
