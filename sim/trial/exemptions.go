package trial

import (
	"slices"

	"millrace/sim/internal/checks"
)

// ExemptionCount shows how much of a check an exemption takes away. If Applied equals Considered in many runs, the
// check never judges anything.
type ExemptionCount struct {
	Applied int `json:"applied"`
	// Considered is 0 for an exemption that restricts plans.
	Considered int `json:"considered"`
}

// Exemptions returns the names of all exemptions, sorted.
func Exemptions() (names []string) {
	for _, e := range checks.Exemptions() {
		names = append(names, e.Name)
	}
	slices.Sort(names)
	return names
}

// exempt counts one case that e's check is about to judge, and returns applies: whether e forgives that case. Call it
// for the cases that pass, too, so that the counters show the share that is forgiven. It does not affect the trace.
func (t *trial) exempt(e *checks.Exemption, applies bool) bool {
	count := t.exemptions[e.Name]
	count.Considered++
	if applies {
		count.Applied++
	}
	t.exemptions[e.Name] = count
	return applies
}

// avoids returns applies, which reports whether the generator restricts the plan because of e. If so, it records e.
func (p *Plan) avoids(e *checks.Exemption, applies bool) bool {
	if applies && !slices.Contains(p.Avoided, e.Name) {
		p.Avoided = append(p.Avoided, e.Name)
	}
	return applies
}

// exemptionCounts returns the counters with which a run of the plan starts.
func (p *Plan) exemptionCounts() map[string]ExemptionCount {
	counts := make(map[string]ExemptionCount)
	for _, name := range p.Avoided {
		counts[name] = ExemptionCount{Applied: 1}
	}
	return counts
}
