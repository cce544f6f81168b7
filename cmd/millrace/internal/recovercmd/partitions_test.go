package recovercmd

import (
	"reflect"
	"testing"

	"millrace/internal/api/adminapi"
)

func TestPartitionsThatTurnOutLostJoinTheReport(t *testing.T) {
	known := adminapi.StrandedShard{Partitions: []string{"known-0"}, Best: -1}
	report := &adminapi.RecoveryResult{Shards: []adminapi.StrandedShard{known}}
	for range 2 {
		addLost(report, &adminapi.RecoveryResult{Shards: []adminapi.StrandedShard{
			{Partitions: []string{"resuming-0"}, Best: 1},
			{Partitions: []string{"waiting-0"}, Best: -1, WaitsFor: []int32{2}},
			{Partitions: []string{"known-0", "lost-0"}, Best: -1, Missing: []int32{3}},
		}})
	}
	want := []adminapi.StrandedShard{known, {Partitions: []string{"lost-0"}, Best: -1, Missing: []int32{3}}}
	if !reflect.DeepEqual(report.Shards, want) {
		t.Errorf("got %+v, want %+v", report.Shards, want)
	}
}
