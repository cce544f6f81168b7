package rollout

import (
	"slices"
	"testing"
)

func TestDecide(t *testing.T) {
	seen := func(previous, declared, inForce string) Part {
		return Part{Declared: declared, Previous: previous, InForce: inForce, Seen: true}
	}
	for name, c := range map[string]struct {
		parts []Part
		want  []Verdict
	}{
		"new":                     {[]Part{{Declared: "C", Previous: "A", InForce: "B"}}, []Verdict{Apply}},
		"follows":                 {[]Part{seen("A", "B", "B")}, []Verdict{InForce}},
		"rollback":                {[]Part{seen("B", "A", "B")}, []Verdict{Apply}},
		"stale":                   {[]Part{seen("A", "A", "B")}, []Verdict{Outdated}},
		"late":                    {[]Part{seen("A", "B", "C")}, []Verdict{Outdated}},
		"no record":               {[]Part{seen("", "A", "B")}, []Verdict{Outdated}},
		"nothing recorded at all": {[]Part{seen("", "A", "")}, []Verdict{Outdated}},
		"late in another part":    {[]Part{seen("A", "B", "C"), seen("1", "2", "1")}, []Verdict{Outdated, Outdated}},
		"stale in another part":   {[]Part{seen("A", "A", "C"), seen("2", "1", "2")}, []Verdict{Outdated, Apply}},
	} {
		if got := Decide(c.parts...); !slices.Equal(got, c.want) {
			t.Errorf("%s: got the verdicts %v, want %v", name, got, c.want)
		}
	}
}
