package partition

import (
	"errors"
	"fmt"

	"millrace/partition/batch"
)

// Outline returns what a log needs to keep its offsets, epochs, producers and transactions right if the given batches
// are lost: the header of each data batch, and each control batch in full. It returns nil unless the batches are well
// formed and have consecutive offsets from the given one.
func Outline(batches []byte, from int64) (outline []byte) {
	err := batch.Batches(batches, func(h *batch.Header, one []byte) error {
		if h.BaseOffset != from {
			return errors.New("gap in the offsets")
		}
		from = h.LastOffset() + 1
		outline = append(outline, one[:outlineBytes(h)]...)
		return nil
	})
	if err != nil {
		return nil
	}
	return outline
}

func outlineBytes(h *batch.Header) int {
	if h.Control() {
		return h.Size()
	}
	return batch.HeaderSize
}

// SkipOutline leaves holes for imported batches whose bytes were lost locally, given their Outline. Like Import, it
// ignores those that begin below the log end.
func (l *Log) SkipOutline(outline []byte, wall int64) error {
	l.dropEmptyEpoch()
	for len(outline) > 0 {
		h, err := batch.Parse(outline)
		size := outlineBytes(&h)
		switch {
		case err != nil:
		case size > len(outline):
			err = errors.New("truncated control batch")
		case h.BaseOffset < l.end:
		case h.Control():
			err = l.Append(Batch{Bytes: outline[:size], Wall: wall})
		default:
			err = l.Skip(h, wall)
		}
		if err != nil {
			return fmt.Errorf("apply the outline of lost batches to %v: %w", l.id, err)
		}
		outline = outline[size:]
	}
	return nil
}
