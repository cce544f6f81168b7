package shard

import (
	"errors"

	"millrace/partition"
	"millrace/partition/batch"
)

// An outline is at most 1/maxOutlineDivisor of its batches, because it stays in the window with the entry's data.
const maxOutlineDivisor = 16

// outline returns the partition.Outline that lets replicas stage the batches of an import step. It returns nil for
// a small step, and for one that does more than extend the active segment.
func (a *admitter) outline(x *Import, log *partition.Log) []byte {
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

// outlined reports whether rec is an import step with an outline.
func (rec *record) outlined() bool {
	return rec.kind == kindImport && len(rec.command) > 0 && rec.command[0]&importOutlined != 0
}

// stageRecord stages the batch of a record, or all batches of an import step, and returns the segment position of the first.
func stageRecord(log *partition.Log, rec *record, batches []byte) (position int64, ok bool) {
	if rec.kind == kindBatch {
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
