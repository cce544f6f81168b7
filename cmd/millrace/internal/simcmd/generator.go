package simcmd

import (
	"fmt"
	"strings"

	"millrace/sim/trial"
)

// generator holds the flags that determine which plan a seed generates.
type generator struct {
	nodes        int
	beyond       bool
	transactions bool
	moves        bool
	queues       bool
	tiering      bool
	mirror       bool
}

// generate returns the plan of a seed.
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
	if w.queues {
		p.Queue()
	}
	if w.tiering {
		p.Tier()
	}
	if w.mirror {
		p.AddMirror()
	}
	return p
}

// flags returns the command-line flags that reproduce the generator.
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
	if w.queues {
		flags = append(flags, "--queues")
	}
	if w.tiering {
		flags = append(flags, "--tiering")
	}
	if w.mirror {
		flags = append(flags, "--mirror")
	}
	return flags
}

// suffix returns the flags with a leading space, to append to a command line.
func (w generator) suffix() string {
	if flags := w.flags(); flags != nil {
		return " " + strings.Join(flags, " ")
	}
	return ""
}
