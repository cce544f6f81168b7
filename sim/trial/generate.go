package trial

import (
	"cmp"
	"fmt"
	"slices"

	"millrace/sim"
	"millrace/sim/internal/checks"
)

// Draw generates the plan of a seed.
func Draw(seed uint64) *Plan { return DrawNodes(seed, 0) }

// DrawNodes generates the plan of a seed for the given number of brokers. If nodes is 0, the seed chooses it.
func DrawNodes(seed uint64, nodes int) *Plan { return Generate(seed, nodes) }

// Generate is like DrawNodes, but the plan has the required features, which must pass CheckFeatures.
func Generate(seed uint64, nodes int, required ...string) *Plan {
	if err := CheckFeatures(nodes, required...); err != nil {
		panic(err)
	}
	if nodes == 0 {
		nodes = drawClusterSize(seed, required)
	}
	chosen := chooseFeatures(seed, nodes, required)
	p := planWith(seed, nodes, chosen...)
	kept := func(f feature) bool { return slices.Contains(chosen, f.name) }
	p.avoids(checks.AvoidExcludedPair, !all(drawFeatures(seed, nodes), kept))
	return p
}

// CheckFeatures returns the reason why no plan for that many brokers has all the features, or nil. 0 is any number.
func CheckFeatures(nodes int, required ...string) error {
	for _, name := range required {
		i := slices.IndexFunc(features, func(f feature) bool { return f.name == name })
		if i < 0 {
			return fmt.Errorf("there is no feature %q", name)
		}
		if features[i].cluster && nodes == 1 {
			return fmt.Errorf("a run with %s needs at least 3 brokers", name)
		}
		if name == MajorityLoss && nodes > founders(nodes) {
			return fmt.Errorf("a run with %s needs 3 or 5 brokers: its check assumes that all are voters", name)
		}
		for _, other := range required {
			if reason := whyExcluded(name, other); reason != "" {
				return fmt.Errorf("%s cannot be combined with %s: %s", name, other, reason)
			}
		}
	}
	return nil
}

// whyExcluded returns the reason why two features cannot meet, or "" if they can.
func whyExcluded(a, b string) string {
	for _, x := range exclusions {
		if (x.feature == a && slices.Contains(x.others, b)) || (x.feature == b && slices.Contains(x.others, a)) {
			return x.reason
		}
	}
	return ""
}

// drawClusterSize gives 30% of the seeds one broker, half of them three, and a fifth four to seven. In those, a fault
// can hit a broker that has no replica of a partition. Features that need a cluster get a larger one in half.
func drawClusterSize(seed uint64, required []string) int {
	d := sim.NewDraws(seed, "plan/nodes")
	larger := sim.Pick(sim.NewDraws(seed, "plan/larger"), 4, 4, 4, 5, 5, 5, 6, 7)
	if CheckFeatures(larger, required...) != nil {
		larger = 5
	}
	if CheckFeatures(1, required...) != nil {
		return sim.Pick(d, 3, larger)
	}
	switch percent := d.Below(100); {
	case percent < 30:
		return 1
	case percent < 80:
		return 3
	}
	return larger
}

// drawFeatures returns the features that a seed draws, including those that exclude each other.
func drawFeatures(seed uint64, nodes int) (drawn []feature) {
	for _, f := range features {
		if (nodes > 1 || !f.cluster) && sim.NewDraws(seed, "plan/has/"+f.name).Chance(f.chance) {
			drawn = append(drawn, f)
		}
	}
	return drawn
}

// chooseFeatures returns the required features and those that the seed draws. Of two that exclude each other it keeps
// the required one, or else the rarer one.
func chooseFeatures(seed uint64, nodes int, required []string) []string {
	drawn := drawFeatures(seed, nodes)
	slices.SortStableFunc(drawn, func(a, b feature) int { return cmp.Compare(a.chance, b.chance) })
	chosen := slices.Clone(required)
	for _, f := range drawn {
		if all(chosen, func(name string) bool { return name != f.name && whyExcluded(name, f.name) == "" }) {
			chosen = append(chosen, f.name)
		}
	}
	return chosen
}

// planWith generates a plan with the basic load and crashes, and only the named features.
func planWith(seed uint64, nodes int, names ...string) *Plan {
	p := drawBasicPlan(seed, nodes)
	for _, f := range features {
		if f.in == nil || slices.Contains(names, f.name) {
			f.add(sim.NewDraws(seed, "plan/"+f.name), p)
		}
	}
	return p
}

// features returns the features that the plan has.
func (p *Plan) features() []feature {
	return slices.DeleteFunc(slices.Clone(features), func(f feature) bool { return f.in == nil || !f.in(p) })
}

// Has reports whether the plan has the named feature.
func (p *Plan) Has(name string) bool {
	return slices.ContainsFunc(p.features(), func(f feature) bool { return f.name == name })
}

func withActor(kind string) func(*Plan) bool {
	return func(p *Plan) bool { return p.hasActor(kind) }
}

func withFault(match func(FaultPlan) bool) func(*Plan) bool {
	return func(p *Plan) bool { return slices.ContainsFunc(p.Faults, match) }
}

func withFaultKind(kinds ...string) func(*Plan) bool {
	return withFault(func(f FaultPlan) bool { return slices.Contains(kinds, f.Kind) })
}
