package hosted

import (
	"millrace/node/host"
	"millrace/wal"
)

// TwiceCause is why bytes of batches are written to the WAL as well as to their segment.
type TwiceCause uint8

// The causes of writing bytes twice.
const (
	// TwiceSmallBatch is a batch, or a run of consecutive batches of a partition, that is too short to pay for the sync
	// of its segment.
	TwiceSmallBatch TwiceCause = iota
	// TwicePartialBlock is the part of a staged run that shares a block with other batches.
	TwicePartialBlock
	// TwiceNewSegment is a run whose segment no checkpoint lists yet, or whose partition is stalled.
	TwiceNewSegment
	// TwiceMarker is a run in an entry with a transaction marker.
	TwiceMarker
	// TwiceNoStaging is anything with Options.NoStaging.
	TwiceNoStaging
	twiceCauses
)

// String returns the label of a TwiceCause in metrics.
func (c TwiceCause) String() string {
	return [...]string{"small_batch", "partial_block", "new_segment", "transaction_marker", "wal_only"}[c]
}

// writtenTwice counts the bytes of batches that one WAL append stores although their segments will too, by their cause.
type writtenTwice [twiceCauses]int64

// report adds the entries of a WAL append to the counters. Those of their bytes in the WAL that w has not counted get
// the cause rest.
func (w *writtenTwice) report(counters *[twiceCauses]*host.Counter, entries []wal.Entry, rest TwiceCause) {
	var inline int64
	for i := range entries {
		inline += int64(entries[i].Payload.InlineSize())
	}
	for _, bytes := range w {
		inline -= bytes
	}
	w[rest] += inline
	for cause, bytes := range w {
		if bytes > 0 {
			counters[cause].Add(bytes)
		}
	}
}
