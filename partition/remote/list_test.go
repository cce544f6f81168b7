package remote_test

import (
	"math"
	"slices"
	"testing"

	"millrace/partition/remote"
)

func extent(start, end int64) remote.Extent {
	return remote.Extent{Start: start, Epoch: 3, Nonce: math.MaxUint64, End: end, Parts: 1, Bytes: 100, IndexAt: 100, IndexBytes: 10}
}

func TestListTakesOnlyExtentsThatFit(t *testing.T) {
	list := remote.NewList([]remote.Extent{extent(0, 10), extent(10, 20), extent(20, 30)}, false)
	for _, c := range []struct {
		name string
		add  remote.Extent
		want []int64
	}{
		{"the next one", extent(30, 40), []int64{10, 20, 30, 40}},
		{"one after a gap", extent(31, 40), []int64{10, 20, 30}},
		{"a merged one", extent(10, 30), []int64{10, 30}},
		{"a part of a listed one", extent(10, 15), []int64{10, 20, 30}},
	} {
		var ends []int64
		for _, e := range list.With(c.add, 0).All() {
			ends = append(ends, e.End)
		}
		if !slices.Equal(ends, c.want) {
			t.Errorf("%s: got the ends %v, want %v", c.name, ends, c.want)
		}
	}
}

// A sweep deletes what it can parse, so it must not parse other people's names.
func TestObjectNames(t *testing.T) {
	e, dir := extent(5, 9), remote.Dir(remote.Topics, [16]byte{1}, 2)
	name := e.Object(dir, 4)
	if in, upload, part, ok := remote.ParseObject(name); !ok || in != dir || upload != e.Upload || part != 4 {
		t.Errorf("%s: got %s, %+v, %d, %t, want its own fields", name, in, upload, part, ok)
	}
	for _, other := range []string{name + ".bak", dir + "5-3-ff.4", dir + "notes.txt", ""} {
		if _, _, _, ok := remote.ParseObject(other); ok {
			t.Errorf("%q: got an object of an extent, want none", other)
		}
	}
}

func FuzzDecodeChange(f *testing.F) {
	f.Add((&remote.Change{Kind: remote.Add, Extent: extent(5, 9)}).Encode())
	f.Add((&remote.Change{Kind: remote.Clear, LogStart: 7}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := remote.DecodeChange(b); err == nil {
			if again, err := remote.DecodeChange(c.Encode()); err != nil || again != c {
				t.Fatalf("got %+v, %v, want %+v", again, err, c)
			}
		}
	})
}
