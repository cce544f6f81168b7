package batch

import (
	"slices"
	"sort"
)

// indexInterval is the number of records between two positions of an Index.
const indexInterval = 16

// Index holds the decompressed records of a batch, so that a few of them can be read without the others. It is immutable.
type Index struct {
	header Header
	body   []byte
	// marks has every indexInterval-th record.
	marks []indexMark
}

type indexMark struct {
	offset int64
	at     int
}

// Index copies the records, of which none may have been read yet. It ends the iteration.
func (r *Records) Index() (*Index, error) {
	x := &Index{header: r.header}
	var f raw
	for i := 0; r.left > 0; i++ {
		next := f.parse(r.body, r.at)
		if next == bad {
			return nil, r.invalid()
		}
		if i%indexInterval == 0 {
			x.marks = append(x.marks, indexMark{r.header.BaseOffset + int64(f.offsetDelta), r.at})
		}
		r.at = next
		r.left--
	}
	x.body = slices.Clone(r.body)
	return x, nil
}

// Size is the memory that the index takes, in bytes.
func (x *Index) Size() int { return len(x.body) + 16*cap(x.marks) }

// Near starts an iteration at the record with an offset, or a few records before it.
func (x *Index) Near(offset int64) *Records {
	r := &Records{header: x.header, body: x.body, left: x.header.Count}
	if i := sort.Search(len(x.marks), func(i int) bool { return x.marks[i].offset > offset }) - 1; i > 0 {
		r.at = x.marks[i].at
		r.left -= int32(i * indexInterval)
	}
	return r
}
