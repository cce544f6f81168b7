package batch

import (
	"slices"
	"testing"
)

// Release 0.2.0 left the delete horizon on a batch whose tombstones it had removed. Ending stands in for that here.
func TestFilterRemovesAHorizonWithoutTombstones(t *testing.T) {
	records := []Record{{Timestamp: 500, Key: []byte("a"), Value: []byte("1")}, {Timestamp: 300, Key: []byte("b"), Value: []byte("2")}}
	keep := func(Keyed) bool { return true }
	for _, codec := range []Codec{None, Zstd} {
		coders := NewCoders()
		original, err := Encode(nil, Header{Attributes: int16(codec), ProducerID: NoProducer}, records, coders)
		if err != nil {
			t.Fatal(err)
		}
		stale, result, err := (&Filter{Keep: keep, Horizon: 9000, Ending: true}).Apply(nil, original, coders)
		if err != nil || result.Horizon != 9000 {
			t.Fatalf("%v: got %+v and %v, want the horizon 9000", codec, result, err)
		}
		got, result, err := (&Filter{Keep: keep, Horizon: 20_000}).Apply(nil, stale, coders)
		if err != nil || result.Same || result.Horizon != -1 {
			t.Fatalf("%v: got %+v and %v, want a changed batch without a horizon", codec, result, err)
		}
		if !slices.Equal(got, original) {
			t.Errorf("%v: got the batch %x, want the original %x", codec, got, original)
		}
	}
}
