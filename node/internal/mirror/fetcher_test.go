package mirror

import "testing"

func TestFetchPosition(t *testing.T) {
	for name, c := range map[string]struct {
		cursor
		want int32
	}{
		"at the end of the log":       {cursor{end: 5, position: 5, lastEpoch: 3}, 3},
		"after deleted offsets":       {cursor{end: 5, position: 9, lastEpoch: 3}, -1},
		"after a converted message":   {cursor{end: 5, position: 5, noEpochs: true}, -1},
		"after a batch of a new kind": {cursor{end: 5, position: 5, lastEpoch: 3, noEpochs: true}, 3},
	} {
		if got := c.fetchPosition(); got.LastEpoch != c.want || got.Offset != c.position {
			t.Errorf("%s: got %+v, want offset %d and last epoch %d", name, got, c.position, c.want)
		}
	}
}
