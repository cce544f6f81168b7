package hosted

import (
	"errors"

	"millrace/node/shard/internal/entry"
	"millrace/partition/batch"
	"millrace/wal"
)

// This file handles entries whose staged bytes can no longer be read.

// skippable reports whether a record can be applied without its batches b. An entry's payload is lost as a whole, so it
// may refer to staged bytes only if all its records are skippable. A transaction marker is not: its descriptor does not
// tell that it ends a transaction, or how.
func skippable(rec *entry.Record, b []byte) bool {
	if rec.Kind != entry.KindBatch {
		return rec.Outlined()
	}
	h, err := batch.Parse(b)
	return err == nil && !h.Control()
}

// payloadLost reports whether err means that an entry's staged payload is corrupt or missing in its segment.
func payloadLost(e *wal.Entry, err error) bool {
	return e.At.HasExternalParts() && (errors.Is(err, wal.ErrCorrupt) || errors.Is(err, wal.ErrGone))
}

// skip applies a batch whose staged bytes are lost, by leaving a hole at its offsets. The hole can be repaired from
// another replica.
func (s *Partitions) skip(rec *entry.Record, term uint64, wall int64) error {
	p := s.byID[rec.Partition]
	if p == nil || rec.BaseOffset < p.log.End() {
		return nil
	}
	s.touch(p)
	h := batch.Header{
		BaseOffset: rec.BaseOffset, LastOffsetDelta: rec.Count - 1, Count: rec.Count,
		LeaderEpoch: leaderEpoch(p.Base, term),
		ProducerID:  rec.ProducerID, ProducerEpoch: rec.ProducerEpoch, BaseSequence: rec.BaseSequence,
		MaxTimestamp: rec.MaxTimestamp,
	}
	if rec.Transactional {
		h.Attributes = batch.TransactionalBit
	}
	return p.log.Skip(h, wall)
}
