package repair

import (
	"slices"
	"testing"

	"millrace/partition"
)

// TestSourceIsAskedOnceForItsFiles checks that a source's file list is cached. One request for each file would stall
// the repair of many small segments over a slow link.
func TestSourceIsAskedOnceForItsFiles(t *testing.T) {
	var files []partition.SegmentInfo
	for base := int64(0); base < 1000; base += 10 {
		if base != 500 {
			files = append(files, partition.SegmentInfo{Base: base, End: base + 10})
		}
	}
	asked := 0
	l := listing{fetch: func() ([]partition.SegmentInfo, error) {
		asked++
		return slices.Clone(files), nil
	}}
	want := func(offset, end int64, questions int) {
		t.Helper()
		before := asked
		file, fresh, err := l.at(offset)
		if (err != nil) != (end < 0) || (err == nil && file.End != end) || asked != questions || fresh != (asked > before) {
			t.Fatalf("offset %d: got %+v, fresh %v, %v after %d requests; want end %d after %d",
				offset, file, fresh, err, asked, end, questions)
		}
	}
	for offset := int64(3); offset < 500; offset += 10 {
		want(offset, offset+7, 1)
	}
	want(505, -1, 2) // a miss asks again: the source may have repaired its hole
	files[len(files)-1].End = 1020
	want(995, 1020, 3)
	want(0, 10, 3)
	l.invalidate()
	want(0, 10, 4)
}
