package entry

import (
	"encoding/binary"

	"millrace/internal/base/sections"
	"millrace/partition"
)

// ImportStep is the content of an import record: one step of copying a partition from another cluster or a backup.
type ImportStep struct {
	// State is the partition's import state after the step.
	State partition.ImportState
	// Base replaces the partition's epoch base if it is higher.
	Base int32
	// From and To are the log end offsets before and after the step. They are Record.BaseOffset and Record.Value.
	From, To int64
	LogStart int64
	// Roll starts a new segment before the batches. ResetProducers discards the producer state after them.
	Roll, ResetProducers bool
	// Manifest, if not nil, has remote extents and queues for the partition to take over.
	Manifest *partition.Manifest
	// Outline, if not nil, is the partition.Outline of the batches. A step with one has no Manifest.
	Outline []byte
}

// The flags of an import record.
const (
	importActive = 1 << iota
	importMatched
	importRoll
	importResetProducers
	importFenced
	importOutlined
)

// Encode returns the Record.Body of the step.
func (x *ImportStep) Encode() []byte {
	flags := byte(0)
	bits := []bool{x.State.Active, x.State.Matched, x.Roll, x.ResetProducers, x.State.Fenced, x.Outline != nil}
	for i, set := range bits {
		if set {
			flags |= 1 << i
		}
	}
	b := binary.AppendUvarint([]byte{flags}, x.State.Number)
	b = binary.AppendVarint(b, int64(x.Base))
	b = binary.AppendVarint(b, x.LogStart)
	if x.Manifest != nil {
		b = x.Manifest.Encode(b)
	}
	return append(b, x.Outline...)
}

// DecodeImport decodes an import record.
func DecodeImport(rec *Record) (ImportStep, error) {
	f := sections.Fields{Left: rec.Body}
	flags := f.Byte()
	x := ImportStep{State: partition.ImportState{
		Number: f.Unsigned(), Active: flags&importActive != 0, Matched: flags&importMatched != 0,
	},
		Base: f.Int32(), LogStart: f.Signed(), From: rec.BaseOffset, To: rec.Value, Roll: flags&importRoll != 0}
	x.ResetProducers = flags&importResetProducers != 0
	x.State.Fenced = flags&importFenced != 0
	if f.Bad {
		return x, ErrMalformed
	}
	if len(f.Left) == 0 {
		return x, nil
	}
	if rec.Outlined() {
		x.Outline = f.Left
		return x, nil
	}
	m, err := partition.DecodeManifest(f.Left)
	x.Manifest = &m
	return x, err
}

// Outlined reports whether the record is an import step with an ImportStep.Outline.
func (r *Record) Outlined() bool {
	return r.Kind == KindImport && len(r.Body) > 0 && r.Body[0]&importOutlined != 0
}
