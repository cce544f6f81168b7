package batch

import (
	"fmt"
	"testing"
)

func TestIndexFindsEachRecordOfACompactedBatch(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	records := make([]Record, 200)
	for i := range records {
		records[i].Value = fmt.Append(nil, "the value of offset ", 50+i)
	}
	coders := NewCoders()
	read := func(b []byte, err error) *Records {
		t.Helper()
		must(err)
		r, err := Read(b, coders, 0)
		must(err)
		return r
	}
	all := read(Encode(nil, Header{BaseOffset: 50, Attributes: int16(Zstd)}, records, nil))
	index, err := read(all.Select(250, nil, func(offset, _ int64) bool { return offset%2 == 1 })).Index()
	must(err)
	read(Encode(nil, Header{Attributes: int16(Zstd)}, make([]Record, 300), nil)) // it reuses the coders' memory
	for offset := int64(51); offset < 250; offset += 2 {
		near, passed := index.Near(offset), 0
		var r Record
		for near.Next(&r) && r.Offset < offset {
			passed++
		}
		if want := fmt.Sprint("the value of offset ", offset); string(r.Value) != want || passed >= indexInterval {
			t.Fatalf("got %q after %d records, want %q after fewer than %d", r.Value, passed, want, indexInterval)
		}
		for near.Next(&r) {
		}
		must(near.Err())
	}
}
