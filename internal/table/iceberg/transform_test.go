package iceberg

import (
	"testing"
)

// The hashes are the examples of the specification's appendix B.
func TestTransforms(t *testing.T) {
	const hash, day, micros = "bucket[2147483647]", 17486, 1510871468_000_000 // 2017-11-16T22:31:08
	for _, c := range []struct {
		transform string
		source    Kind
		in, want  PartitionValue
	}{
		{hash, Int, PartitionValue{Int: 34}, PartitionValue{Int: 2017239379}},
		{hash, String, PartitionValue{Text: "iceberg"}, PartitionValue{Int: 1210000089}},
		{hash, Date, PartitionValue{Int: day}, PartitionValue{Int: -653330422 + 1<<31}},
		{hash, Timestamp, PartitionValue{Int: micros}, PartitionValue{Int: -2047944441 + 1<<31}},
		{hash, Binary, PartitionValue{Text: "\x00\x01\x02\x03"}, PartitionValue{Int: -188683207 + 1<<31}},
		{"truncate[10]", Long, PartitionValue{Int: -1}, PartitionValue{Int: -10}},
		{"truncate[2]", String, PartitionValue{Text: "äöü"}, PartitionValue{Text: "äö"}},
		{Year, Date, PartitionValue{Int: day}, PartitionValue{Int: 47}},
		{Month, Timestamp, PartitionValue{Int: -1}, PartitionValue{Int: -1}},
		{Day, TimestampTZ, PartitionValue{Int: micros}, PartitionValue{Int: day}},
		{Hour, TimestampTZ, PartitionValue{Int: micros}, PartitionValue{Int: day*24 + 22}},
	} {
		transform, ok := NewTransform(c.transform, c.source)
		c.want.Valid = true
		if got := transform.Apply(c.in.Int, []byte(c.in.Text)); !ok || got != c.want {
			t.Errorf("%s of %+v: got %+v (%t), want %+v", c.transform, c.in, got, ok, c.want)
		}
	}
	for _, text := range []string{"bucket", "bucket[0]", "identity[1]", "void", Hour} {
		if _, ok := NewTransform(text, Int); ok {
			t.Errorf("%s of an int: got a transform, want none", text)
		}
	}
}
