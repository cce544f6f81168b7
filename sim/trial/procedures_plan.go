package trial

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/sim"
)

// ProcedurePlan adds one procedure to a run.
type ProcedurePlan struct {
	// Kind is a name from procedureKinds. A plan has each at most once.
	Kind string
	// After is the number of acknowledged records at which the procedure begins, and Pause the longest delay before each
	// of its steps. Neither applies after the load.
	After int           `json:",omitempty"`
	Pause time.Duration `json:",omitempty"`
}

// procedureFeatures returns a row of the table of features for each kind of procedure.
func procedureFeatures() (rows []feature) {
	for _, k := range procedureKinds() {
		rows = append(rows, feature{
			name: k.name, chance: cmp.Or(k.chance, 0.15), cluster: k.destructive, add: k.addTo,
			evidence: []string{k.completed()},
			in:       func(p *Plan) bool { return p.procedure(k.name) != nil },
		})
	}
	return rows
}

func (k procedureKind) addTo(d *sim.Draws, p *Plan) {
	x := ProcedurePlan{Kind: k.name}
	if !k.atEnd {
		x.After = int(d.Below(int64(p.Target / 2)))
		x.Pause = time.Duration(d.Skewed(2, 300)) * time.Millisecond
	}
	p.Procedures = append(p.Procedures, x)
	for _, e := range k.avoided {
		p.avoids(e, true)
	}
}

// completed returns the key of Result.Reached that counts completions.
func (k procedureKind) completed() string { return "(procedures) completed: " + k.name }

// procedure returns the plan's procedure of a kind, or nil.
func (p *Plan) procedure(kind string) *ProcedurePlan {
	if i := slices.IndexFunc(p.Procedures, func(x ProcedurePlan) bool { return x.Kind == kind }); i >= 0 {
		return &p.Procedures[i]
	}
	return nil
}

func validateProcedures(p *Plan) error {
	for i, x := range p.Procedures {
		switch {
		case !slices.ContainsFunc(procedureKinds(), func(k procedureKind) bool { return k.name == x.Kind }):
			return fmt.Errorf("there is no procedure %q", x.Kind)
		case p.procedure(x.Kind) != &p.Procedures[i]:
			return fmt.Errorf("the procedure %q is listed twice", x.Kind)
		case x.Kind == procedureQuorum && p.Nodes == 1:
			return fmt.Errorf("the procedure %q needs at least 3 nodes", x.Kind)
		case x.After < 0 || x.Pause < 0:
			return fmt.Errorf("the procedure %q has a negative After or Pause", x.Kind)
		}
	}
	return nil
}

func fewerProcedures(p *Plan) []*Plan {
	return without(p, len(p.Procedures), func(c *Plan, from, to int) {
		c.Procedures = slices.Delete(c.Procedures, from, to)
	})
}

func describeProcedures(p *Plan) (lines []string) {
	for _, k := range procedureKinds() {
		switch x := p.procedure(k.name); {
		case x == nil:
		case k.atEnd:
			lines = append(lines, fmt.Sprintf("the procedure %q runs after the final restart", k.name))
		default:
			lines = append(lines, fmt.Sprintf("the procedure %q begins after %s", k.name, plural(x.After, "record")))
		}
	}
	return lines
}
