package admin

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOfflineAddedReplicaIsNotOnTarget(t *testing.T) {
	move := PlannedReassignment{Topic: "orders", From: []int32{1, 2, 3}, Replicas: []int32{1, 2, 4}}
	for offline, want := range map[int32]int{2: 0, 4: 1} {
		partitions := []kmsg.MetadataResponseTopicPartition{{Replicas: move.Replicas, OfflineReplicas: []int32{offline}}}
		topics := []kmsg.MetadataResponseTopic{{Topic: &move.Topic, Partitions: partitions}}
		if got := notOnTarget(topics, []PlannedReassignment{move}); len(got) != want {
			t.Errorf("broker %d offline: got %v, want %d partitions", offline, got, want)
		}
	}
}
