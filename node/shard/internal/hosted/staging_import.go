package hosted

import (
	"errors"

	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
)

// A partition.Outline is at most 1/maxOutlineDivisor of its batches, because it stays in memory with the entry's data.
const maxOutlineDivisor = 16

// outline returns the partition.Outline that lets replicas stage the batches of an import step. It returns nil for
// a small step, and for one that does more than extend the active segment.
func (a *Admitter) outline(x *Import, log *partition.Log) []byte {
	extends := !x.roll && x.Manifest == nil && x.LogStart <= log.End()
	if !extends || len(x.Batches) < a.o.LargeBatch {
		return nil
	}
	outline := partition.Outline(x.Batches, log.End())
	if len(outline) > len(x.Batches)/maxOutlineDivisor {
		return nil
	}
	return outline
}

// stageRecord stages the batch of a record, or all batches of an import step, and returns the segment position of the
// first.
func stageRecord(log *partition.Log, rec *entry.Record, batches []byte) (position int64, ok bool) {
	if rec.Kind == entry.KindBatch {
		return log.Stage(batches)
	}
	position = -1
	err := batch.Batches(batches, func(_ *batch.Header, one []byte) error {
		at, ok := log.Stage(one)
		if !ok {
			return errors.New("not staged")
		}
		if position < 0 {
			position = at
		}
		return nil
	})
	return position, err == nil
}
