package partition

import (
	"fmt"
	"slices"

	"millrace/internal/base/level"
	"millrace/internal/base/sections"
	"millrace/partition/remote"
)

const (
	// checkpointVersionChained is the format version of a chain's head, since feature level 11.
	checkpointVersionChained = 4
	// sectionChain tags the part of a head that describes its chain.
	sectionChain = 29
	// maxPartFactor is the size limit of a part, as a multiple of that of a whole checkpoint. The WAL relocates a
	// record in one write, so a large one would delay appends.
	maxPartFactor = 32
)

// CheckpointChain encodes the successive checkpoints of one partition in space that is proportional to their changes.
//
// The lists of a large checkpoint are stored as a sequence of edits of empty lists. Numbered parts hold the older
// edits, and never change. The head holds the newest ones and all other fields, and is replaced by each checkpoint.
// The zero value is a chain without stored parts. It is for one task at a time.
type CheckpointChain struct {
	// previous is the result of all edits.
	previous CheckpointImage
	parts    int
	// pending are the edits in the head.
	pending []byte
	// stored is the size of all edits, and live about the size that they would have after a rewrite.
	stored, live int64
}

// ChainUpdate is what a checkpoint changes in the stored chain. It must be stored atomically.
type ChainUpdate struct {
	Head []byte
	// Parts replace the parts from number First on. A nil element deletes one.
	First int
	Parts [][]byte
}

// Parts returns the number of stored parts.
func (h *CheckpointChain) Parts() int { return h.parts }

// Next encodes a checkpoint. The caller must store all updates in order. A checkpoint of up to about wholeBytes
// has no parts, and its head is that of Encode.
func (h *CheckpointChain) Next(next CheckpointImage, at level.Level, wholeBytes int) ChainUpdate {
	storedParts := h.parts
	if next.fits(wholeBytes) {
		*h = CheckpointChain{}
		c := next.whole()
		return ChainUpdate{Head: c.Encode(nil, at), Parts: make([][]byte, storedParts)}
	}
	h.edit(&next)
	if h.stored > h.live+h.live/2 {
		// The rewrite is at most twice as large as the obsolete edits, so its cost is proportional to the changes too.
		*h = CheckpointChain{}
		h.edit(&next)
	}
	u := ChainUpdate{First: h.parts}
	if len(h.pending) > wholeBytes/2 {
		u.Parts = slices.Collect(slices.Chunk(h.pending, maxPartFactor*wholeBytes))
		h.parts += len(u.Parts)
		h.pending = nil
	}
	u.Parts = append(u.Parts, make([][]byte, max(storedParts-h.parts, 0))...)
	u.Head = h.encodeHead(at)
	return u
}

// fits estimates whether the lists that a chain stores as edits, and the producers, take at most limit bytes.
func (m *CheckpointImage) fits(limit int) bool {
	const epochBytes = 6
	c := &m.rest
	size := SegmentStateBytes*(len(m.rolled)+1) + ExtentStateBytes*len(c.Remote.All()) +
		AbortedStateBytes*(len(c.Aborted)+len(c.Foreign)) + epochBytes*len(c.Epochs) +
		len(c.Segments[0].pieces) + m.producers.Size()
	for i := 0; i < len(m.rolled) && size <= limit; i++ {
		size += len(m.rolled[i].pieces)
	}
	return size <= limit
}

// edit appends the difference between the previous checkpoint and next to the pending edits.
func (h *CheckpointChain) edit(next *CheckpointImage) {
	w := editWriter{b: h.pending}
	from, to := &h.previous.rest, &next.rest
	epochList.diff(&w, from.Epochs, to.Epochs)
	kept := segmentList.diffPart(&w, h.previous.rolled, next.rolled, 0)
	segmentList.diffPart(&w, from.Segments, to.Segments, kept)
	w.b = append(w.b, editEnd)
	abortedList.diff(&w, from.Aborted, to.Aborted)
	abortedList.diff(&w, from.Foreign, to.Foreign)
	extentList.diff(&w, from.Remote.All(), to.Remote.All())
	diffExpired(&w, h.previous.producers.expired, next.producers.expired)
	diffProducers(&w, h.previous.producers, next.producers)
	h.stored += int64(len(w.b) - len(h.pending))
	h.live += int64(w.growth)
	h.pending = w.b
	h.previous = *next
}

func (h *CheckpointChain) encodeHead(at level.Level) []byte {
	rest := h.previous.rest
	frozen := int64(0)
	if rest.Remote != nil && rest.Remote.Frozen {
		frozen = 1
	}
	rest.Epochs, rest.Segments, rest.Aborted, rest.Foreign, rest.Remote = nil, nil, nil, nil, nil
	return sections.AppendSized(rest.ID.append([]byte{checkpointVersionChained}), func(b []byte) []byte {
		return sections.Append(rest.appendFields(b, at), sectionChain, func(b []byte) []byte {
			b = appendSigned(b, int64(h.parts), h.stored, h.live, h.previous.producers.lastExpiry, frozen)
			return append(b, h.pending...)
		})
	})
}

// DecodeChain reads a checkpoint from its head and its parts. part returns nil for a missing one. The chain can be
// continued after a call of Resume.
func DecodeChain(head []byte, part func(number int) []byte) (Checkpoint, *CheckpointChain, error) {
	h := &CheckpointChain{}
	f := fieldsOf(head)
	if f.Byte() != checkpointVersionChained {
		c, err := DecodeCheckpoint(head)
		return c, h, err
	}
	c := Checkpoint{ID: f.id()}
	var frozen bool
	var producers ProducersImage
	f.sections(f.Sized(), func(tag uint64, g *fields) bool {
		if tag != sectionChain {
			return c.section(tag, g)
		}
		h.parts, h.stored, h.live = int(g.Int32()), g.Signed(), g.Signed()
		producers.lastExpiry = g.Signed()
		frozen = g.Signed() == 1
		h.pending = slices.Clone(g.Bytes(len(g.Left)))
		return true
	})
	if !f.Whole() || h.parts < 0 {
		return Checkpoint{}, nil, f.failure("partition checkpoint")
	}
	edits, err := h.join(part)
	if err != nil {
		return Checkpoint{}, nil, err
	}
	if err := c.applyEdits(edits, producers.lastExpiry, frozen); err != nil {
		return Checkpoint{}, nil, err
	}
	h.previous = ImageOf(c, producers)
	return c, h, nil
}

// Resume connects a decoded chain to the log that was just opened from its checkpoint, so that the two share the
// memory of their producers.
func (h *CheckpointChain) Resume(l *Log) {
	if h.stored > 0 {
		h.previous.producers = l.producers.Image()
	}
}

// join returns the edits of all parts and of the head.
func (h *CheckpointChain) join(part func(number int) []byte) ([]byte, error) {
	var all [][]byte
	for n := range h.parts {
		b := part(n)
		if b == nil {
			return nil, fmt.Errorf("decode partition checkpoint: part %d of %d is missing: %w", n, h.parts, ErrCorrupt)
		}
		all = append(all, b)
	}
	edits := slices.Concat(append(all, h.pending)...)
	if int64(len(edits)) != h.stored {
		return nil, fmt.Errorf("decode partition checkpoint: its edits have %d bytes instead of %d: %w",
			len(edits), h.stored, ErrCorrupt)
	}
	return edits, nil
}

// applyEdits fills in the lists and the producers of a checkpoint.
func (c *Checkpoint) applyEdits(edits []byte, lastExpiry int64, frozen bool) error {
	var extents []remote.Extent
	producers := producerEdits{edits: edits}
	f := fieldsOf(edits)
	for len(f.Left) > 0 && !f.Bad {
		c.Epochs = epochList.apply(&f, c.Epochs)
		c.Segments = segmentList.apply(&f, c.Segments)
		c.Aborted = abortedList.apply(&f, c.Aborted)
		c.Foreign = abortedList.apply(&f, c.Foreign)
		extents = extentList.apply(&f, extents)
		producers.read(&f)
	}
	if f.Bad || !c.valid() {
		return f.failure("partition checkpoint")
	}
	c.Remote = remote.NewList(extents, frozen)
	head := ProducersImage{lastExpiry: lastExpiry, expired: producers.expired}.appendHead(nil)
	c.Producers = producers.appendTable(head)
	return nil
}
