package catalog

import (
	"reflect"
	"testing"

	"millrace/internal/base/level"
)

// TestResultsTravel sends the result of a command with its topic to another node, at every level.
func TestResultsTravel(t *testing.T) {
	for at := level.One; at <= level.Newest; at++ {
		r := Result{Message: "m", Index: 7, Topic: &Topic{ID: ID{1}, Name: "t", Partitions: []*Partition{{Shard: 3, Replicas: []int32{1, 2}}}}}
		if at >= level.Four {
			r.Topic.Partitions[0].Base, r.Topic.Grows = 5, true
		}
		if at >= level.Five {
			r.Topic.Partitions[0].Wants = 3
		}
		r.Topic.Assigned = at >= level.Six
		b := EncodeResult(r, at)
		got, err := DecodeResult(b)
		if err != nil || !reflect.DeepEqual(got.Topic, r.Topic) || got.Index != r.Index {
			t.Errorf("level %d: %+v is read as %+v: %v", at, r, got, err)
		}
		if want := min(byte(at), 6); b[0] != []byte{0, 0, 0, 0, 1, 2, 3}[want] {
			t.Errorf("level %d: version %d", at, b[0])
		}
	}
}
