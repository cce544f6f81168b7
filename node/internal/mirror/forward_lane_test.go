package mirror

import (
	"testing"

	"millrace/node/host"
)

func TestARejectedSequenceIsRetriedWhileTheSourceMayBeTruncated(t *testing.T) {
	const first, second = 10, 20 // the times of two rejections
	for _, c := range []struct {
		name             string
		follows, repeats bool
		confirmed        host.Instant
		want             [2]bool
	}{
		{name: "a gap", confirmed: first + 1},
		{name: "the next batch", follows: true, confirmed: first + 1, want: [2]bool{true, true}},
		{name: "a lost original", follows: true, repeats: true, confirmed: first - 1, want: [2]bool{true, true}},
		{name: "an old duplicate", follows: true, repeats: true, confirmed: first + 1, want: [2]bool{true, false}},
	} {
		var b forwardedBatch
		var got [2]bool
		got[0] = b.noteRejection(first, c.follows, c.repeats)
		b.confirmed = c.confirmed
		got[1] = b.noteRejection(second, c.follows, c.repeats)
		if got != c.want {
			t.Errorf("%s: got the retries %v, want %v", c.name, got, c.want)
		}
	}
}
