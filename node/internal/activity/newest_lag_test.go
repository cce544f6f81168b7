package activity

import (
	"testing"

	"millrace/node/internal/groups"
)

func TestSamplesNeverReturnToAnOlderLag(t *testing.T) {
	before, queried, after := &groups.LagReport{Began: 1}, &groups.LagReport{Began: 2}, &groups.LagReport{Began: 3}
	h := new(history)
	for _, step := range []struct{ offered, want *groups.LagReport }{
		{before, before}, {queried, queried}, {before, queried}, {after, after},
	} {
		h = &history{lag: h.newestLag(step.offered)}
		if h.lag != step.want {
			t.Errorf("offered round %v: got round %v, want %v", step.offered.Began, h.lag.Began, step.want.Began)
		}
	}
}
