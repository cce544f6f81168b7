package store

import (
	"fmt"
	"sort"

	"millrace/partition"
)

// listing is what a source has said of its files. It serves a whole hole: a list for each file would cost the square of their number.
type listing struct {
	ask   func() ([]partition.SegmentInfo, error)
	files []partition.SegmentInfo // by offset
}

// at finds the file with an offset. Fresh says that the source was asked just now; otherwise the file may have changed since.
func (l *listing) at(offset int64) (file *partition.SegmentInfo, fresh bool, err error) {
	if i, ok := l.find(offset); ok && i < len(l.files)-1 { // the last one may have grown
		return &l.files[i], false, nil
	}
	if l.files, err = l.ask(); err != nil {
		return nil, true, err
	}
	i, ok := l.find(offset)
	if !ok {
		return nil, true, fmt.Errorf("the source does not have offset %d", offset)
	}
	return &l.files[i], true, nil
}

func (l *listing) find(offset int64) (int, bool) {
	i := sort.Search(len(l.files), func(i int) bool { return offset < l.files[i].End })
	return i, i < len(l.files) && l.files[i].Base <= offset
}

// forget has the source asked again.
func (l *listing) forget() { l.files = nil }
