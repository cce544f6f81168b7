package diskspace

import (
	"testing"

	"millrace/node/shard"
)

func TestSpaceMarks(t *testing.T) {
	const gib = 1 << 30
	for _, c := range []struct {
		free, total, high, low int64
		want                   shard.Space
	}{
		{100 * gib, 1000 * gib, 0, 0, shard.Space{Produce: true, Grow: true}},
		{gib - 1, 1000 * gib, 0, 0, shard.Space{Produce: false, Grow: true}},
		{gib/2 - 1, 1000 * gib, 0, 0, shard.Space{Produce: false, Grow: false}},
		{gib / 2, 4 * gib, 0, 0, shard.Space{Produce: true, Grow: true}}, // a small disk has a small reserve
		{50, 100, 60, 40, shard.Space{Produce: false, Grow: true}},
	} {
		if got := decideSpace(c.free, c.total, c.high, c.low); got != c.want {
			t.Errorf("%+v: got %+v, want %+v", c, got, c.want)
		}
	}
}
