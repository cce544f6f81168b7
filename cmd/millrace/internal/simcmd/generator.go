package simcmd

import (
	"fmt"
	"strings"

	"millrace/sim/trial"
)

// generator says which plans are drawn from seeds.
type generator struct {
	nodes        int
	beyond       bool
	transactions bool
	moves        bool
}

// generate makes the plan of a seed.
func (w generator) generate(seed uint64) *trial.Plan {
	if w.moves && w.nodes == 0 {
		w.nodes = trial.ClusterOf(seed)
	}
	draw := trial.DrawNodes
	switch {
	case w.beyond:
		draw = trial.DrawBeyond
	case w.transactions:
		draw = trial.DrawTransactions
	}
	p := draw(seed, w.nodes)
	if w.moves {
		p.Move()
		p.Build()
	}
	return p
}

// flags are those of the command that draws the same.
func (w generator) flags() []string {
	var flags []string
	if w.nodes != 0 {
		flags = append(flags, "--nodes", fmt.Sprint(w.nodes))
	}
	if w.beyond {
		flags = append(flags, "--beyond")
	}
	if w.transactions {
		flags = append(flags, "--transactions")
	}
	if w.moves {
		flags = append(flags, "--moves")
	}
	return flags
}

// suffix are the flags as they are typed behind others.
func (w generator) suffix() string {
	if flags := w.flags(); flags != nil {
		return " " + strings.Join(flags, " ")
	}
	return ""
}
