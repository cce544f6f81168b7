package partition

import (
	"encoding/binary"
	"errors"
	"fmt"

	"millrace/internal/base/level"
	"millrace/internal/base/sections"
)

// Section tags of checkpoints and manifests.
const (
	sectionBounds    = 1
	sectionHeld      = 3
	sectionEpochs    = 5
	sectionSegments  = 7
	sectionDamaged   = 9
	sectionMarks     = 11
	sectionProducers = 13
	sectionAborted   = 15
	sectionQueues    = 17 // manifests only, since feature level 6

	// sectionFile tags the fields of a SegmentInfo, since feature level 2.
	sectionFile = 1
	// sectionPieces tags its pieceList, since feature level 11.
	sectionPieces = 2
)

// Encode appends the checkpoint to b in the format of the given feature level.
func (c *Checkpoint) Encode(b []byte, at level.Level) []byte {
	b = c.ID.append(append(b, checkpointVersion))
	return sections.AppendSized(b, func(b []byte) []byte { return c.appendFields(b, at) })
}

// appendFields appends the tagged sections.
func (c *Checkpoint) appendFields(b []byte, at level.Level) []byte {
	put := func(tag uint64, empty bool, with func([]byte) []byte) {
		if !empty {
			b = sections.Append(b, tag, with)
		}
	}
	put(sectionBounds, false, func(b []byte) []byte {
		return appendSigned(b, c.LogStart, c.End, c.LastStable, c.Generations)
	})
	put(sectionHeld, len(c.Held) == 0, c.appendHeld)
	put(sectionEpochs, len(c.Epochs) == 0, func(b []byte) []byte { return appendEpochs(b, c.Epochs) })
	put(sectionSegments, false, func(b []byte) []byte { return appendSegments(b, c.Segments, at) })
	put(sectionDamaged, len(c.Damaged) == 0, func(b []byte) []byte { return appendSegments(b, c.Damaged, at) })
	put(sectionMarks, len(c.Marks) == 0, c.appendMarks)
	put(sectionProducers, false, func(b []byte) []byte { return append(b, c.Producers...) })
	put(sectionAborted, len(c.Aborted) == 0, func(b []byte) []byte { return appendAborted(b, c.Aborted) })
	return c.appendSections(b)
}

// append encodes the id.
func (id ID) append(b []byte) []byte {
	return binary.AppendVarint(append(b, id.Topic[:]...), int64(id.Index))
}

func (f *fields) id() (id ID) {
	copy(id.Topic[:], f.Bytes(len(id.Topic)))
	id.Index = int32(f.Signed())
	return id
}

func appendSigned(b []byte, values ...int64) []byte {
	for _, v := range values {
		b = binary.AppendVarint(b, v)
	}
	return b
}

func (c *Checkpoint) appendHeld(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(c.Held)))
	for _, r := range c.Held {
		b = appendSigned(b, r.Start, r.End)
	}
	return b
}

func (f *fields) held() (held []OffsetRange) {
	for range f.Count(2) {
		held = append(held, OffsetRange{f.Signed(), f.Signed()})
	}
	return held
}

func appendEpochs(b []byte, epochs []EpochStart) []byte {
	b = binary.AppendUvarint(b, uint64(len(epochs)))
	for _, e := range epochs {
		b = appendSigned(b, int64(e.Epoch), e.Start)
	}
	return b
}

func (f *fields) epochs() (epochs []EpochStart) {
	for range f.Count(2) {
		epochs = append(epochs, EpochStart{int32(f.Signed()), f.Signed()})
	}
	return epochs
}

func (c *Checkpoint) appendMarks(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(c.Marks)))
	for _, m := range c.Marks {
		b = appendSigned(b, m.Offset, m.Horizon)
	}
	return b
}

func (f *fields) marks() (marks []CleanMark) {
	for range f.Count(2) {
		marks = append(marks, CleanMark{f.Signed(), f.Signed()})
	}
	return marks
}

func appendAborted(b []byte, list []AbortedTransaction) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	last := int64(0)
	for _, a := range list {
		b = appendSigned(b, a.ProducerID, a.Marker-last, a.Marker-a.First, a.stable-a.Marker)
		last = a.Marker
	}
	return b
}

// aborted reads what appendAborted wrote.
func (f *fields) aborted() (list []AbortedTransaction) {
	last := int64(0)
	for range f.Count(4) {
		a := AbortedTransaction{ProducerID: f.Signed(), Marker: f.Signed() + last}
		a.First, a.stable = a.Marker-f.Signed(), f.Signed()+a.Marker
		f.Bad = f.Bad || a.Marker < last || a.First < 0 || a.First >= a.Marker || a.stable < 0
		list, last = append(list, a), a.Marker
	}
	return list
}

func appendSegments(b []byte, segments []SegmentInfo, at level.Level) []byte {
	b = binary.AppendUvarint(b, uint64(len(segments)))
	for i := range segments {
		b = sections.AppendSized(b, func(b []byte) []byte {
			b = sections.Append(b, sectionFile, segments[i].append)
			if at < level.Eleven || segments[i].pieces == "" {
				return b
			}
			return sections.Append(b, sectionPieces, func(b []byte) []byte { return append(b, segments[i].pieces...) })
		})
	}
	return b
}

// append encodes a segment.
func (s *SegmentInfo) append(b []byte) []byte {
	return appendSigned(b, s.Base, s.End-s.Base, s.Bytes, s.Entries, s.MaxTimestamp, s.FirstTimestamp, s.FirstWall,
		s.LastWall, s.Indexed, s.Generation, s.flags(), int64(s.Sum), s.Horizon)
}

// segment decodes a SegmentInfo. Version 0 lacks the generation; versions 0 and 1 lack flags, checksum and delete
// horizon.
func (f *fields) segment(version byte) SegmentInfo {
	s := SegmentInfo{Base: f.Signed(), End: f.Signed(), Bytes: f.Signed(), Entries: f.Signed(), MaxTimestamp: f.Signed(),
		FirstTimestamp: f.Signed(), FirstWall: f.Signed(), LastWall: f.Signed(), Indexed: f.Signed()}
	s.End += s.Base
	if version > 0 {
		s.Generation = f.Signed()
	}
	if version > 1 {
		flags, sum := f.Signed(), f.Signed()
		s.Sparse, s.Transactional, s.Sum = flags&flagSparse != 0, flags&flagTransactional != 0, uint32(sum)
		s.Horizon = f.Signed()
		f.Bad = f.Bad || flags&^(flagSparse|flagTransactional) != 0 || sum != int64(s.Sum) || s.Horizon < 0
	}
	return s
}

// segments decodes a list written by appendSegments. version is the checkpoint format version.
func (f *fields) segments(version byte) (segments []SegmentInfo) {
	for range f.Count(9) {
		if version < checkpointVersion {
			segments = append(segments, f.segment(version))
			continue
		}
		var s SegmentInfo
		f.sections(f.Sized(), func(tag uint64, g *fields) bool {
			switch tag {
			case sectionFile:
				s = g.segment(checkpointVersionLevelOne)
			case sectionPieces:
				s.pieces = pieceList(g.Bytes(len(g.Left)))
			default:
				return false
			}
			return true
		})
		segments = append(segments, s)
	}
	return segments
}

// sections calls take for each tagged section in b. take reports whether it knows the tag, and must then consume the
// whole section. Failures are recorded in f.
func (f *fields) sections(b []byte, take func(tag uint64, g *fields) bool) {
	err := sections.Read(b, func(tag uint64, body []byte) bool {
		g := fieldsOf(body)
		known := take(tag, &g)
		f.Bad = f.Bad || (known && (g.Bad || len(g.Left) > 0))
		return known
	})
	if errors.Is(err, sections.ErrUnknown) {
		f.newer = err
	}
	f.Bad = f.Bad || err != nil
}

// failure returns the error for a failed decode: sections.ErrUnknown if a newer release is needed, otherwise
// ErrCorrupt.
func (f *fields) failure(what string) error {
	if f.newer != nil {
		return fmt.Errorf("decode %s: %w", what, f.newer)
	}
	return fmt.Errorf("decode %s: %w", what, ErrCorrupt)
}

// DecodeCheckpoint reads what Encode wrote. A newer format is refused.
func DecodeCheckpoint(b []byte) (Checkpoint, error) {
	f := fieldsOf(b)
	c := Checkpoint{Generations: 1}
	version := f.Byte()
	if version > checkpointVersion || f.Bad {
		return Checkpoint{}, fmt.Errorf("decode partition checkpoint: unknown format version %d", version)
	}
	c.ID = f.id()
	if version == checkpointVersion {
		f.sections(f.Sized(), c.section)
	} else {
		c.decodeOlder(&f, version)
	}
	if f.Bad || len(f.Left) != 0 || !c.valid() {
		return Checkpoint{}, f.failure("partition checkpoint")
	}
	return c, nil
}

func (c *Checkpoint) section(tag uint64, f *fields) bool {
	switch tag {
	case sectionBounds:
		c.LogStart, c.End, c.LastStable, c.Generations = f.Signed(), f.Signed(), f.Signed(), f.Signed()
	case sectionHeld:
		c.Held = f.held()
	case sectionEpochs:
		c.Epochs = f.epochs()
	case sectionSegments:
		c.Segments = f.segments(checkpointVersion)
	case sectionDamaged:
		c.Damaged = f.segments(checkpointVersion)
	case sectionMarks:
		c.Marks = f.marks()
	case sectionProducers:
		c.Producers = f.Bytes(len(f.Left))
	case sectionAborted:
		c.Aborted = f.aborted()
		f.Bad = f.Bad || len(c.Aborted) == 0
	default:
		return c.readSection(tag, f)
	}
	return true
}

func (c *Checkpoint) decodeOlder(f *fields, version byte) {
	c.LogStart, c.End, c.LastStable = f.Signed(), f.Signed(), f.Signed()
	c.Held, c.Epochs, c.Segments = f.held(), f.epochs(), f.segments(version)
	if version > 0 {
		c.Damaged, c.Generations = f.segments(version), f.Signed()
	}
	if version > 1 {
		c.Marks = f.marks()
	}
	c.Producers = f.Sized()
}

// EncodeSegments appends a segment list to b, in the format that brokers exchange.
func EncodeSegments(b []byte, segments []SegmentInfo) []byte {
	return appendSegments(b, segments, level.Ten) // the receiver computes the pieces of its own files
}

// DecodeSegments decodes the output of EncodeSegments.
func DecodeSegments(b []byte) ([]SegmentInfo, error) {
	f := fieldsOf(b)
	segments := f.segments(checkpointVersion)
	for i := range segments {
		f.Bad = f.Bad || !segments[i].valid()
	}
	if f.Bad || len(f.Left) > 0 {
		return nil, f.failure("segment list")
	}
	return segments, nil
}
