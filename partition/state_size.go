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

// StateSize is the approximate size of the lists in a log's checkpoint, in bytes.
type StateSize struct {
	Producers, Segments, Aborted, Extents int64
	// Checksums are those of the pieces of sparse segments.
	Checksums int64
}

// StateSize returns the current size, in amortized constant time. Only the owner may call it.
func (l *Log) StateSize() StateSize {
	return StateSize{
		Producers: l.producers.size(),
		Segments:  SegmentStateBytes * int64(len(l.rolled)+1),
		Aborted:   AbortedStateBytes * int64(l.rolledAborted+len(l.aborted)+len(l.foreign)),
		Extents:   ExtentStateBytes * int64(len(l.remote.All())),
		Checksums: int64(l.rolledChecksums),
	}
}

// measuredPages caches the size of a list of pages, which its first element and its length identify.
type measuredPages struct {
	first        *producerPage
	pages, bytes int
}

// size estimates the encoded size of the table without packing it.
func (p *Producers) size() int64 {
	switch m := &p.measured; {
	case len(p.pages) == 0:
		*m = measuredPages{}
	case m.first != &p.pages[0] || m.pages != len(p.pages):
		*m = measuredPages{&p.pages[0], len(p.pages), ProducersImage{pages: p.pages}.Size()}
	}
	return int64(p.measured.bytes + ProducerStateBytes*p.inactive)
}

// IdleSince reports whether a producer without an open transaction has a last entry time <= cutoff.
func (m ProducersImage) IdleSince(cutoff int64) bool {
	return slices.ContainsFunc(m.pages, func(g producerPage) bool {
		return g.oldest <= cutoff && g.oldest != math.MaxInt64
	})
}
