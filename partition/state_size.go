package partition

import (
	"math"
	"slices"
)

// The usual encoded size of one item of a log's state.
const (
	ProducerStateBytes = 32
	SegmentStateBytes  = 50
	AbortedStateBytes  = 12
	ExtentStateBytes   = 45
)

// fullProducerBytes is the usual size of a producer with five batches.
const fullProducerBytes = 96

// StateSize is the approximate size of the lists in a log's checkpoint, in bytes.
type StateSize struct {
	Producers, Segments, Aborted, Extents int64
	// FullProducers is the size of the producers once each has five batches. Producers is at most that.
	FullProducers int64
	// Expired is the size of the expired producers' sequences.
	Expired int64
	// Checksums are those of the pieces of sparse segments.
	Checksums int64
}

// StateSize returns the current size, in constant time. Only the owner may call it.
func (l *Log) StateSize() StateSize {
	table := l.producers
	full := fullProducerBytes * int64(table.Len())
	return StateSize{
		// The pages lack the newest producers until the table is packed.
		Producers:     min(int64(table.pageBytes+ProducerStateBytes*table.inactive), full),
		FullProducers: full,
		Expired:       ExpiredProducerBytes * int64(len(table.expired)),
		Segments:      SegmentStateBytes * int64(len(l.rolled)+1),
		Aborted:       AbortedStateBytes * int64(l.rolledAborted+len(l.aborted)+len(l.foreign)),
		Extents:       ExtentStateBytes * int64(len(l.remote.All())),
		Checksums:     int64(l.rolledChecksums),
	}
}

// IdleSince reports whether a producer without an open transaction has a last entry time <= cutoff.
func (m ProducersImage) IdleSince(cutoff int64) bool {
	return slices.ContainsFunc(m.pages, func(g producerPage) bool {
		return g.oldest <= cutoff && g.oldest != math.MaxInt64
	})
}
