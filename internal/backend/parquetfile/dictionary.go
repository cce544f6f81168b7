package parquetfile

import (
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding"
)

const (
	// The first batch of a file is larger, since it is the sample that decides which columns get a dictionary.
	sampleRows  = 1024
	sampleBytes = 512 << 10
	// minSampleValues are needed for a dictionary page to repay its header.
	minSampleValues = 32
	// The columns of a writer share dictionaryBudget. One whose dictionary exceeds its part continues with plain pages.
	dictionaryBudget   = 2 << 20
	maxDictionaryBytes = 256 << 10
	// dictionaryOverhead estimates the memory of an empty dictionary, and entryOverhead that of an entry in its hash table.
	dictionaryOverhead = 8 << 10
	entryOverhead      = 40
)

// repeats reports whether a column's sample repeats enough values. An index saves more on a string than on a number.
func (c *column) repeats() bool {
	if c.physical == parquet.Boolean || c.physical == parquet.FixedLenByteArray || len(c.values) < minSampleValues {
		return false
	}
	seen, count := make(map[uint64]struct{}, min(len(c.values), sampleRows)), 0
	var early int
	for i := range c.values {
		if v := &c.values[i]; !v.IsNull() && count < sampleRows {
			seen[fingerprint(v)] = struct{}{}
			count++
			if count == min(len(c.values), sampleRows)/2 {
				early = len(seen)
			}
		}
	}
	if count < minSampleValues {
		return false
	}
	if c.physical == parquet.ByteArray {
		return len(seen) <= count*9/10
	}
	// Numbers that keep coming, such as timestamps, repeat only in runs, which compress well without a dictionary.
	return len(seen) <= count/2 && len(seen)-early <= early*2/3
}

// fingerprint is FNV-1a for bytes. It has no seed, so that the same rows give the same file.
func fingerprint(v *parquet.Value) uint64 {
	if v.Kind() != parquet.ByteArray {
		return v.Uint64()
	}
	sum := uint64(14695981039346656037)
	for _, b := range v.ByteArray() {
		sum = (sum ^ uint64(b)) * 1099511628211
	}
	return sum
}

// dictionaryNode is a leaf that hands its column the dictionary which parquet-go creates, and otherwise keeps to itself.
type dictionaryNode struct {
	parquet.Node
	column *column
}

func (n dictionaryNode) Encoding() encoding.Encoding { return &parquet.RLEDictionary }
func (n dictionaryNode) Type() parquet.Type          { return dictionaryType{n.Node.Type(), n.column} }

type dictionaryType struct {
	parquet.Type
	column *column
}

func (t dictionaryType) NewDictionary(index, size int, data encoding.Values) parquet.Dictionary {
	t.column.dictionary = t.Type.NewDictionary(index, size, data)
	return t.column.dictionary
}

// limitDictionary ends a page once the dictionary is full, because parquet-go checks the limit only then.
func (c *column) limitDictionary(out *parquet.ColumnWriter, limit int64) error {
	if c.dictionary == nil || c.dictionaryFull || c.dictionary.Size() <= limit {
		return nil
	}
	c.dictionaryFull = true
	return out.Flush()
}

// dictionaryMemory is what parquet-go's own estimate lacks: a second copy of the values, and the hash table.
func (c *column) dictionaryMemory() int64 {
	if c.dictionary == nil {
		return 0
	}
	return dictionaryOverhead + c.dictionary.Size() + entryOverhead*int64(c.dictionary.Len())
}
