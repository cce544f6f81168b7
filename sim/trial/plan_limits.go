package trial

import (
	"fmt"
	"maps"
	"slices"

	"millrace/internal/base/limits"
	"millrace/node"
	"millrace/sim"
)

// drawLoweredLimits lowers, in half of the plans, the limits that the ordinary workloads can then exceed. Only ballast
// exceeds the others; see oldLimits.
func drawLoweredLimits(d *sim.Draws, p *Plan) {
	if !d.Chance(0.5) {
		return
	}
	p.Limits = map[string]int{
		limits.TailReads.Name:    int(d.Between(1, 3)),
		limits.TailBytes.Name:    int(d.Skewed(256, 8<<10)),
		limits.StateBytes.Name:   int(d.Skewed(64, 4<<10)),
		limits.Leaderships.Name:  int(d.Between(4, 8)),
		limits.HistorySpans.Name: int(d.Between(4, 8)),
	}
	p.Limits[limits.WholeCheckpointBytes.Name] = int(d.Skewed(16, 512))
	p.Limits[limits.VerifiedBytes.Name] = int(d.Skewed(1<<10, 16<<10))
	if d.Chance(0.6) {
		p.Limits[limits.ErasureMillis.Name] = int(d.Skewed(1_000, 20_000))
	}
}

func validateLimits(p *Plan) error {
	known := limits.All()
	for _, name := range slices.Sorted(maps.Keys(p.Limits)) {
		i := slices.IndexFunc(known, func(l limits.Limit) bool { return l.Name == name })
		if i < 0 {
			return fmt.Errorf("there is no limit %q", name)
		}
		if value := p.Limits[name]; value < known[i].Min || value > known[i].Production {
			return fmt.Errorf("the limit %s is %d, want %d to %d", name, value, known[i].Min, known[i].Production)
		}
	}
	return nil
}

func fewerLimits(p *Plan) []*Plan {
	changes := []func(*Plan){func(p *Plan) { p.Limits = nil }}
	for _, name := range slices.Sorted(maps.Keys(p.Limits)) {
		changes = append(changes, func(p *Plan) { delete(p.Limits, name) })
	}
	return variants(p, changes)
}

func describeLimits(p *Plan) (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(p.Limits)) {
		lines = append(lines, fmt.Sprintf("the limit %s is lowered to %d", name, p.Limits[name]))
	}
	return lines
}

// loweredLimits is the workload of Plan.Limits.
type loweredLimits struct{ noHooks }

func newLoweredLimits(t *trial) workload {
	if len(t.plan.Limits) == 0 {
		return nil
	}
	return loweredLimits{}
}

func (loweredLimits) configure(b *broker, _ *node.Config) { b.node.SetLimits(b.trial.plan.Limits) }
