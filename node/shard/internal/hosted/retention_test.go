package hosted

import (
	"testing"

	"millrace/partition"
	"millrace/partition/partitiontest"
)

// TestRetentionWaitsForSettings checks that retention deletes nothing before the catalog has supplied a partition's
// settings, as after a restart.
func TestRetentionWaitsForSettings(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		enforce := func() int64 {
			r.do(r.produce(partitiontest.Producer{}, "old"))
			found, _ := r.FindExpired(LogRetention)
			r.DeleteExpired(LogRetention, found.Get())
			r.commit()
			return r.view().LogStart
		}
		if start := enforce(); start != 0 {
			t.Errorf("got log start %d before the settings are known, want 0", start)
		}
		r.Configure(first, Settings{Retention: partition.RetentionConfig{RetentionMs: 0, RetentionBytes: -1}})
		if start := enforce(); start == 0 {
			t.Error("got log start 0 after the settings are known, want it advanced")
		}
	})
}
