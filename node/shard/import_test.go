package shard

import (
	"errors"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/partition"
	"millrace/partition/remote"
)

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
