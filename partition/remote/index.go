package remote

import (
	"encoding/binary"
	"fmt"
	"sort"

	"millrace/internal/base/sections"
	"millrace/partition/history"
)

// indexWithHistory is the version of an index that ends with a history, since feature level 8.
const indexWithHistory = 1

// Index describes the contents of an extent.
type Index struct {
	Blocks []Block
	// Aborted are all aborted transactions with records in the extent, also those whose markers come after it.
	Aborted []Aborted
	Epochs  []Epoch
	// History is that of the log up to the extent's end. If nothing of it is recorded, it has no spans and ends with
	// the last block.
	History history.History
}

// Block is a run of whole batches: the unit of reading, verifying and caching.
type Block struct {
	// End is the offset after its last batch.
	End          int64
	Part         int
	Position     int64
	Bytes        int
	MaxTimestamp int64
	Sum          uint32
}

// Aborted is an aborted transaction.
type Aborted struct{ ProducerID, First, Marker int64 }

// Epoch is the first offset of a leader epoch within an extent.
type Epoch struct {
	Epoch int32
	Start int64
}

// Find returns the number of the first block that ends after an offset, or the number of blocks.
func (x *Index) Find(offset int64) int {
	return sort.Search(len(x.Blocks), func(i int) bool { return x.Blocks[i].End > offset })
}

func (x *Index) encode() []byte {
	b := binary.AppendUvarint([]byte{0}, uint64(len(x.Blocks)))
	for _, k := range x.Blocks {
		b = appendNumbers(b, k.End, int64(k.Part), k.Position, int64(k.Bytes), k.MaxTimestamp, int64(k.Sum))
	}
	b = binary.AppendUvarint(b, uint64(len(x.Aborted)))
	for _, a := range x.Aborted {
		b = appendNumbers(b, a.ProducerID, a.First, a.Marker)
	}
	b = binary.AppendUvarint(b, uint64(len(x.Epochs)))
	for _, e := range x.Epochs {
		b = appendNumbers(b, int64(e.Epoch), e.Start)
	}
	if x.History.Recorded() {
		b[0] = indexWithHistory
		b = x.History.Encode(b)
	}
	return b
}

func decodeIndex(b []byte) (*Index, error) {
	f, x := sections.Fields{Left: b}, new(Index)
	version := f.Byte()
	if version > indexWithHistory {
		return nil, fmt.Errorf("index version %d is from a newer release", version)
	}
	for range f.Count(6) {
		k := Block{f.Signed(), int(f.Int32()), f.Signed(), int(f.Int32()), f.Signed(), uint32(f.Signed())}
		if k.Bytes <= 0 || k.Bytes > maxRead || k.Position < 0 {
			f.Fail()
		}
		x.Blocks = append(x.Blocks, k)
	}
	for range f.Count(3) {
		x.Aborted = append(x.Aborted, Aborted{f.Signed(), f.Signed(), f.Signed()})
	}
	for range f.Count(2) {
		x.Epochs = append(x.Epochs, Epoch{f.Int32(), f.Signed()})
	}
	if version == indexWithHistory {
		x.History = history.Read(&f)
	} else if n := len(x.Blocks); n > 0 {
		// The zero History would be an ancestor of every other.
		x.History = history.Unrecorded(x.Blocks[n-1].End)
	}
	if !f.Whole() {
		return nil, ErrCorrupt
	}
	return x, nil
}
