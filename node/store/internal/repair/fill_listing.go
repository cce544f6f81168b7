package repair

import (
	"fmt"
	"sort"

	"millrace/partition"
)

// listing caches a source's list of segment files during the repair of one hole. Requesting the list for each file
// would take quadratic time.
type listing struct {
	fetch func() ([]partition.SegmentInfo, error)
	files []partition.SegmentInfo // sorted by offset
}

// at returns the file that contains offset. fresh is false if it comes from the cache, and so may have changed at the
// source.
func (l *listing) at(offset int64) (file *partition.SegmentInfo, fresh bool, err error) {
	if i, ok := l.find(offset); ok && i < len(l.files)-1 {
		// The last file may have grown, so it is never taken from the cache.
		return &l.files[i], false, nil
	}
	if l.files, err = l.fetch(); err != nil {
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

// invalidate discards the cached list.
func (l *listing) invalidate() { l.files = nil }
