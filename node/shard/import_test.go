package shard

import (
	"errors"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/partition"
	"millrace/partition/queue"
	"millrace/partition/remote"
)

// TestImportStopsAfterFailedAdoption applies a step whose manifest has its log start after its last extent. The rest of
// the step must have no effect.
func TestImportStopsAfterFailedAdoption(t *testing.T) {
	h, s, _ := startAlone(t)
	id := partition.ID{Topic: [16]byte{1}}
	done(t, h, s.Adopt(id, -1))
	m := partition.Manifest{ID: id, LogStart: 20, End: 20, LastStable: 20,
		Remote: remote.NewList([]remote.Extent{{End: 10, Parts: 1, IndexBytes: 1}}, false)}
	m.Queues = m.Queues.With("a", queue.Apply(nil, openQueue("a", 20)))
	step := Import{Manifest: &m, LogStart: 30}
	rec := record{kind: kindImport, partition: id, value: 30, command: step.encode()}

	result, _ := ask(s, func(r *replica) error {
		err := r.applyImport(r.applied+1, &rec, &payloadCursor{}, 0, &Result{})
		if v := r.partitions.byID[id].log.View(); v.LogStart != 0 || v.End != 0 {
			t.Errorf("readers see offsets [%d, %d) after the failed step, want [0, 0)", v.LogStart, v.End)
		}
		if q := r.partitions.queues.of(id).Get("a"); q != nil {
			t.Errorf("got queue %+v after the failed step, want none", q)
		}
		return err
	})
	if err := result.Get(); !errors.Is(err, partition.ErrOffsetOutOfRange) {
		t.Errorf("got error %v, want ErrOffsetOutOfRange", err)
	}
}

// TestInvalidManifestIsRefused checks that a step which no replica could apply is not proposed.
func TestInvalidManifestIsRefused(t *testing.T) { inGroup(t, nil, importInvalidManifests) }

func importInvalidManifests(s *scripted) error {
	id := partition.ID{Topic: [16]byte{1}}
	step := func(m *partition.Manifest) wire.ErrorCode {
		return s.ask(s.leader(), time.Second, func(shard *Shard) *Pending {
			return shard.Import(id, Import{State: partition.ImportState{Number: 1, Active: true}, Manifest: m}, nil)
		})
	}
	manifest := func(start, end int64) *partition.Manifest {
		m := &partition.Manifest{ID: id, LogStart: start, End: end, LastStable: end}
		m.Remote = remote.NewList([]remote.Extent{{End: 10, Parts: 1, IndexBytes: 1}}, false)
		return m
	}
	adopt := func(shard *Shard) *Pending { return shard.Adopt(id, -1) }
	return errors.Join(
		s.want("the new partition", s.ask(s.leader(), time.Second, adopt), wire.ErrNone),
		s.want("the start of the import", step(nil), wire.ErrNone),
		s.want("a log start after the last extent", step(manifest(11, 20)), wire.ErrInvalidRequest),
		s.want("a manifest that does not decode", step(manifest(-1, 10)), wire.ErrInvalidRequest),
		s.want("a valid manifest", step(manifest(10, 10)), wire.ErrNone),
		s.await("agreement", 5*time.Second, s.settled))
}
