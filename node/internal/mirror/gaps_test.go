package mirror

import "testing"

func TestGapGuard(t *testing.T) {
	behind := gapStep{from: 10, to: 20, sourceEnd: 30, asked: 7}
	last := gapStep{from: 10, to: 30, sourceEnd: 30, asked: 7}
	for name, c := range map[string]struct {
		before     gapGuard
		step       gapStep
		suspicious bool
		admitted   bool
		after      gapGuard
	}{
		"no gap":                     {gapGuard{}, behind, false, true, gapGuard{}},
		"catching up ends the risk":  {gapGuard{}, last, false, true, gapGuard{current: 7}},
		"an old gap":                 {gapGuard{}, behind, true, false, gapGuard{repeat: true}},
		"an old gap after no record": {gapGuard{}, gapStep{from: 10, to: 20, sourceEnd: 30, emptyLog: true, asked: 7}, true, true, gapGuard{current: 7}},
		"a comparison admits a step": {gapGuard{compared: true, comparedTo: 30}, behind, true, true, gapGuard{comparedTo: 30}},
		"a gap in compared offsets":  {gapGuard{comparedTo: 30}, behind, true, true, gapGuard{comparedTo: 30, repeat: true}},
		"the end of those offsets":   {gapGuard{comparedTo: 30, repeat: true}, last, false, false, gapGuard{comparedTo: 30, repeat: true}},
		"an empty response":          {gapGuard{compared: true}, gapStep{from: 10, to: 10, sourceEnd: 30}, true, true, gapGuard{compared: true}},
	} {
		g := c.before
		if got := g.admits(c.step, func() bool { return c.suspicious }); got != c.admitted || g != c.after {
			t.Errorf("%s: got %t and %+v, want %t and %+v", name, got, g, c.admitted, c.after)
		}
	}
}

func TestMarkerEnds(t *testing.T) {
	const openAt = 10
	for _, c := range []struct {
		commit  bool
		first   int64
		deleted bool
		want    bool
	}{
		{true, openAt, true, true},
		{true, 15, false, false},
		{false, 15, false, true},
		{false, 15, true, false},
	} {
		if got := markerEnds(c.commit, c.first, openAt, c.deleted); got != c.want {
			t.Errorf("%+v: got %t, want %t", c, got, c.want)
		}
	}
}
