package hosted

import (
	"errors"
	"testing"

	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/queue"
	"millrace/partition/remote"
)

// TestImportStopsAfterFailedAdoption applies a step whose manifest has its log start after its last extent. The rest of
// the step must have no effect.
func TestImportStopsAfterFailedAdoption(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		m := partition.Manifest{
			ID: first, LogStart: 20, End: 20, LastStable: 20,
			Remote: remote.NewList([]remote.Extent{{End: 10, Parts: 1, IndexBytes: 1}}, false),
		}
		m.Queues = m.Queues.With("a", queue.Apply(nil, openQueue("a", 20)))
		step := Import{Manifest: &m, LogStart: 30}
		rec := entry.Record{Kind: entry.KindImport, Partition: first, Value: 30, Body: step.encode()}
		err := r.partitions.applyImport(r.state.Applied+1, &rec, &payloadCursor{}, 0, &Result{})
		if !errors.Is(err, partition.ErrOffsetOutOfRange) {
			t.Errorf("got error %v, want ErrOffsetOutOfRange", err)
		}
		if v := r.view(); v.LogStart != 0 || v.End != 0 {
			t.Errorf("readers see offsets [%d, %d) after the failed step, want [0, 0)", v.LogStart, v.End)
		}
		if q := r.partitions.queues.of(first).Get("a"); q != nil {
			t.Errorf("got queue %+v after the failed step, want none", q)
		}
	})
}
