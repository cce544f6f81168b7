package partition

import (
	"encoding/binary"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"millrace/internal/base/level"
)

// drawSegment generates a valid SegmentInfo with the given base offset.
func drawSegment(t *rapid.T, base, generations int64) SegmentInfo {
	s := emptySegment(base)
	s.Generation = rapid.Int64Range(0, generations-1).Draw(t, "generation")
	if rapid.Bool().Draw(t, "empty") {
		return s
	}
	s.End = base + rapid.Int64Range(1, 1000).Draw(t, "offsets")
	s.Sparse, s.Transactional = rapid.Bool().Draw(t, "sparse"), rapid.Bool().Draw(t, "transactional")
	if !s.Sparse || rapid.Bool().Draw(t, "not vacant") {
		s.Bytes = rapid.Int64Range(1, maxSegmentBytes).Draw(t, "bytes")
	}
	if s.Sparse {
		s.Sum = rapid.Uint32().Draw(t, "sum")
	}
	s.Entries = rapid.Int64Range(0, 1<<20).Draw(t, "entries")
	s.Indexed = rapid.Int64Range(0, s.Bytes).Draw(t, "indexed")
	for _, at := range []*int64{&s.MaxTimestamp, &s.FirstTimestamp, &s.FirstWall, &s.LastWall} {
		*at = rapid.Int64Min(-1).Draw(t, "time")
	}
	s.Horizon = rapid.Int64Min(0).Draw(t, "horizon")
	return s
}

// drawCheckpoint generates a valid checkpoint.
func drawCheckpoint(t *rapid.T) Checkpoint {
	c := Checkpoint{ID: ID{Index: rapid.Int32Min(0).Draw(t, "partition")},
		Generations: rapid.Int64Range(1, 9).Draw(t, "generations")}
	copy(c.ID.Topic[:], rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "topic"))
	at := int64(0)
	for range rapid.IntRange(1, 5).Draw(t, "segments") {
		at += rapid.SampledFrom([]int64{0, 0, 7, 1 << 40}).Draw(t, "hole")
		s := drawSegment(t, at, c.Generations)
		c.Segments, at = append(c.Segments, s), s.End
	}
	c.End = at
	c.LogStart = rapid.Int64Range(0, c.End).Draw(t, "log start")
	c.LastStable = rapid.Int64Range(c.LogStart, c.End).Draw(t, "last stable")
	c.Held = heldBy(c.Segments)
	for range rapid.IntRange(0, 3).Draw(t, "damaged") {
		c.Damaged = append(c.Damaged, drawSegment(t, rapid.Int64Range(0, 1<<40).Draw(t, "damaged base"), c.Generations))
	}
	for range rapid.IntRange(0, 3).Draw(t, "epochs") {
		c.Epochs = append(c.Epochs, EpochStart{rapid.Int32Min(0).Draw(t, "epoch"),
			rapid.Int64Range(0, c.End).Draw(t, "epoch start")})
	}
	offsets := rapid.SliceOfN(rapid.Int64Range(0, c.End), 0, 3).Draw(t, "marks")
	slices.Sort(offsets)
	for i, o := range offsets {
		c.Marks = append(c.Marks, CleanMark{o, int64(i)})
	}
	c.Producers = rapid.SliceOfN(rapid.Byte(), 1, 40).Draw(t, "producers")
	for marker := int64(0); c.End > 1 && rapid.Bool().Draw(t, "aborted") && marker < c.End-1; {
		marker = rapid.Int64Range(marker+1, c.End-1).Draw(t, "marker")
		c.Aborted = append(c.Aborted, AbortedTransaction{ProducerID: rapid.Int64Min(0).Draw(t, "producer"), Marker: marker,
			First: rapid.Int64Range(0, marker-1).Draw(t, "first"), stable: rapid.Int64Range(0, marker+1).Draw(t, "stable")})
	}
	return c
}

// encodeAs is an independent encoder for the checkpoint format versions 0 to 2.
func encodeAs(c *Checkpoint, version byte) []byte {
	signed := func(b []byte, all ...int64) []byte {
		for _, v := range all {
			b = binary.AppendVarint(b, v)
		}
		return b
	}
	count := func(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }
	segments := func(b []byte, list []SegmentInfo) []byte {
		b = count(b, len(list))
		for _, s := range list {
			b = signed(b, s.Base, s.End-s.Base, s.Bytes, s.Entries, s.MaxTimestamp, s.FirstTimestamp, s.FirstWall,
				s.LastWall, s.Indexed)
			if version > 0 {
				b = signed(b, s.Generation)
			}
			if version > 1 {
				b = signed(b, s.flags(), int64(s.Sum), s.Horizon)
			}
		}
		return b
	}
	b := append([]byte{version}, c.ID.Topic[:]...)
	b = signed(b, int64(c.ID.Index), c.LogStart, c.End, c.LastStable)
	b = count(b, len(c.Held))
	for _, r := range c.Held {
		b = signed(b, r.Start, r.End)
	}
	b = count(b, len(c.Epochs))
	for _, e := range c.Epochs {
		b = signed(b, int64(e.Epoch), e.Start)
	}
	b = segments(b, c.Segments)
	if version > 0 {
		b = signed(segments(b, c.Damaged), c.Generations)
	}
	if version > 1 {
		b = count(b, len(c.Marks))
		for _, m := range c.Marks {
			b = signed(b, m.Offset, m.Horizon)
		}
	}
	return append(count(b, len(c.Producers)), c.Producers...)
}

// A valid checkpoint round-trips. Truncated input and trailing bytes are rejected. Input with a flipped bit is rejected
// or decodes to a valid checkpoint.
func TestCheckpointModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCheckpoint(t)
		b := c.Encode(nil, level.Newest)
		if got, err := DecodeCheckpoint(b); err != nil || !reflect.DeepEqual(got, c) {
			t.Fatalf("decoded %+v, %v, want %+v", got, err, c)
		}
		if _, err := DecodeCheckpoint(b[:rapid.IntRange(0, len(b)-1).Draw(t, "cut")]); err == nil {
			t.Fatal("decoded a truncated checkpoint, want an error")
		}
		if _, err := DecodeCheckpoint(append(slices.Clone(b), 0)); err == nil {
			t.Fatal("decoded a checkpoint with a trailing byte, want an error")
		}
		bit := rapid.IntRange(0, 8*len(b)-1).Draw(t, "bit")
		b[bit/8] ^= 1 << (bit % 8)
		if got, err := DecodeCheckpoint(b); err == nil && !got.valid() {
			t.Fatalf("decoded the invalid checkpoint %+v, want an error", got)
		}
	})
}

// TestManifestModel: a manifest is read back as it was written, also in the format of level 1.
func TestManifestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCheckpoint(t)
		m := Manifest{ID: c.ID, LogStart: c.LogStart, End: c.End, LastStable: c.LastStable, Producers: c.Producers}
		if rapid.Bool().Draw(t, "epochs") {
			m.Epochs = []EpochStart{{Epoch: 3, Start: 0}, {Epoch: 7, Start: c.End}}
		}
		b := m.Encode(nil)
		if rapid.Bool().Draw(t, "level 1") {
			b = appendSigned(m.ID.append([]byte{manifestVersionLevelOne}), m.LogStart, m.End, m.LastStable)
			b = binary.AppendUvarint(appendEpochs(b, m.Epochs), uint64(len(m.Producers)))
			b = append(b, m.Producers...)
		}
		if got, err := DecodeManifest(b); err != nil || !reflect.DeepEqual(got, m) {
			t.Fatalf("decoded %+v, %v, want %+v", got, err, m)
		}
		if _, err := DecodeManifest(b[:rapid.IntRange(0, len(b)-1).Draw(t, "cut")]); err == nil {
			t.Fatal("decoded a truncated manifest, want an error")
		}
	})
}

func TestLevelOneCheckpointModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCheckpoint(t)
		c.Aborted = nil
		if got, err := DecodeCheckpoint(encodeAs(&c, 2)); err != nil || !reflect.DeepEqual(got, c) {
			t.Fatalf("decoded %+v, %v, want %+v", got, err, c)
		}
	})
}

// Format versions 0 and 1 still decode, with defaults for the fields that they lack.
func TestOlderCheckpointModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCheckpoint(t)
		version := rapid.SampledFrom([]byte{0, 1}).Draw(t, "version")
		c.Marks, c.Aborted = nil, nil
		for _, list := range [][]SegmentInfo{c.Segments, c.Damaged} {
			for i := range list {
				s := &list[i]
				if s.vacant() {
					s.Bytes = 1
				}
				s.Sparse, s.Transactional, s.Sum, s.Horizon = false, false, 0, 0
				if version == 0 {
					s.Generation = 0
				}
			}
		}
		c.Held = heldBy(c.Segments)
		if version == 0 {
			c.Damaged, c.Generations = nil, 1
		}
		if got, err := DecodeCheckpoint(encodeAs(&c, version)); err != nil || !reflect.DeepEqual(got, c) {
			t.Fatalf("version %d: decoded %+v, %v, want %+v", version, got, err, c)
		}
	})
}

// An index block round-trips, and is rejected with a wrong block number, a wrong base offset or a flipped bit.
// lastMatching agrees with a linear search.
func TestIndexModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var entries []indexEntry
		var e indexEntry
		for range rapid.IntRange(0, indexPerBlock).Draw(t, "entries") {
			e.rel += rapid.Uint32Range(1, 1000).Draw(t, "offsets")
			e.pos += rapid.Uint32Range(1, 1<<20).Draw(t, "bytes")
			e.maxTimestampBefore = max(e.maxTimestampBefore, rapid.Int64Range(0, 1000).Draw(t, "time"))
			entries = append(entries, e)
		}
		base, n := rapid.Int64Range(0, 1<<40).Draw(t, "base"), rapid.Int64Range(0, 1000).Draw(t, "number")
		b := make([]byte, indexBlock)
		putIndexBlock(b, base, n, entries)
		if got, ok := indexEntries(b, base, n, nil); !ok || !slices.Equal(got, entries) {
			t.Fatalf("decoded %v, %v, want %v", got, ok, entries)
		}
		if _, ok := indexEntries(b, base, n+1, nil); ok {
			t.Fatal("a block with the wrong number was accepted, want it rejected")
		}
		if _, ok := indexEntries(b, base+1, n, nil); ok {
			t.Fatal("a block of another segment was accepted, want it rejected")
		}
		bit := rapid.IntRange(0, 8*indexBlock-1).Draw(t, "bit")
		b[bit/8] ^= 1 << (bit % 8)
		if _, ok := indexEntries(b, base, n, nil); ok {
			t.Fatal("a block with a flipped bit was accepted, want it rejected")
		}
		rel := rapid.Uint32Range(0, e.rel+10).Draw(t, "looked for")
		want, found := indexEntry{maxTimestampBefore: -1}, false
		for _, e := range entries {
			if e.rel <= rel {
				want, found = e, true
			}
		}
		if got, ok := lastMatching(entries, func(e indexEntry) bool { return e.rel <= rel }); got != want || ok != found {
			t.Fatalf("lastMatching = %v, %v, want %v, %v", got, ok, want, found)
		}
	})
}
