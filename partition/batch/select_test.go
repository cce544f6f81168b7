package batch

import (
	"bytes"
	"slices"
	"testing"
)

func TestSelect(t *testing.T) {
	records := make([]Record, 10)
	for i := range records {
		records[i] = Record{Timestamp: int64(1000 - i), Value: bytes.Repeat([]byte{byte(i)}, 600)}
	}
	read := func(b []byte, err error) *Records {
		t.Helper()
		if err != nil || CheckCRC(b) != nil {
			t.Fatalf("got %v and the checksum error %v, want a valid batch", err, CheckCRC(b))
		}
		r, err := Read(b, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	for codec := None; codec <= Zstd; codec++ {
		for _, want := range [][]int64{{53}, {50, 54, 58}} {
			all := read(Encode(nil, Header{BaseOffset: 50, Attributes: int16(codec)}, records, nil))
			some := read(all.Select(59, nil, func(offset, _ int64) bool { return offset == 59 || slices.Contains(want, offset) }))
			var got []int64
			for r := new(Record); some.Next(r); {
				got = append(got, r.Offset)
				if was := records[r.Offset-50]; r.Timestamp != was.Timestamp || !bytes.Equal(r.Value, was.Value) {
					t.Errorf("%v: got %+v, want %+v", codec, r, was)
				}
			}
			if !slices.Equal(got, want) || some.Err() != nil {
				t.Errorf("%v: got the offsets %v and %v, want %v", codec, got, some.Err(), want)
			}
		}
	}
}
