package backup

import (
	"testing"

	"millrace/partition/batch"
	"millrace/partition/remote"
)

func TestSamples(t *testing.T) {
	// of returns a sample of the offsets 1 and 2 of a log with one batch for each letter.
	of := func(values string, leaderEpoch int32) *sample {
		s := &sample{from: 1, to: 3}
		for i := range values {
			h := batch.Header{BaseOffset: int64(i), LeaderEpoch: leaderEpoch}
			one, err := batch.Encode(nil, h, []batch.Record{{Value: []byte{values[i]}}}, nil)
			if err == nil {
				err = s.add(one)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		return s
	}
	for _, c := range []struct {
		name string
		a, b *sample
		want fit
	}{
		{"equal", of("abc", 1), of("abcd", 1), fitContinues},
		{"other records in the same leader epoch", of("abc", 1), of("axc", 1), fitDiffers},
		{"the same records, written again", of("abc", 1), of("abc", 2), fitDiffers},
		{"one lacks a batch", of("abc", 1), of("ab", 1), fitDiffers},
		{"nothing to compare", of("a", 1), of("a", 1), fitUnknown},
	} {
		if got := c.a.compare(c.b); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestSampleBefore(t *testing.T) {
	e, x := &remote.Extent{Start: 5}, new(remote.Index)
	for end := int64(10); end <= 100; end += 10 {
		x.Blocks = append(x.Blocks, remote.Block{End: end})
	}
	for to, want := range map[int64]int64{6: 5, 40: 5, 41: 10, 100: 60} {
		if got := sampleBefore(e, x, to).from; got != want {
			t.Errorf("below %d: got a sample from %d, want from %d", to, got, want)
		}
	}
}
