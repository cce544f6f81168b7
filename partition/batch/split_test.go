package batch

import (
	"fmt"
	"slices"
	"testing"
)

func TestPartsOfACompactedBatch(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	value := func(offset int64) string { return fmt.Sprint("the value of offset ", offset) }
	records := make([]Record, 200)
	for i := range records {
		records[i].Value = []byte(value(int64(100 + i)))
	}
	coders := NewCoders()
	read := func(b []byte, err error) *Records {
		t.Helper()
		must(err)
		r, err := Read(b, coders, 0)
		must(err)
		return r
	}
	for _, limit := range []struct{ bytes, records int }{{1 << 20, 2}, {40, 100}} {
		all := read(Encode(nil, Header{BaseOffset: 100, Attributes: int16(Zstd)}, records, nil))
		even := read(all.Select(300, nil, func(offset, _ int64) bool { return offset%2 == 0 }))
		parts, err := even.Split(limit.bytes, int32(limit.records))
		must(err)
		read(Encode(nil, Header{Attributes: int16(Zstd)}, make([]Record, 300), nil)) // it reuses the coders' memory
		if len(parts) != 50 || parts[0].End != 104 || parts[49].End != 300 {
			t.Fatalf("%+v: got %d parts, the first up to offset %d; want 50 of two records", limit, len(parts), parts[0].End)
		}
		var got []int64
		some := ReadParts(even.Header(), []*Part{parts[1], parts[49]})
		for r := new(Record); some.Next(r) && string(r.Value) == value(r.Offset); {
			got = append(got, r.Offset)
		}
		if want := []int64{104, 106, 296, 298}; !slices.Equal(got, want) || some.Err() != nil {
			t.Errorf("%+v: got the offsets %v and %v, want %v", limit, got, some.Err(), want)
		}
	}
}
