package simcmd

import (
	"fmt"
	"strings"

	"millrace/internal/base/human"
	"millrace/sim/story"
)

// printFailure prints the report of a failed seed. A failure outside the run, such as the exit of a worker, has no
// report, and its message is printed instead.
func (s *simulation) printFailure(seed uint64, message string, r *story.Report) {
	if r == nil {
		r = &story.Report{Message: message}
	}
	s.Note("seed %d FAILED\n%s\nREPRODUCE\n  %s", seed, r.Screen(), s.command(seed))
}

// command returns the command line that repeats the run of a seed.
func (f *simFlags) command(seed uint64) string {
	words := []string{"millrace sim --seed", fmt.Sprint(seed)}
	if f.stored != nil {
		words = append(words, planFlag(f.plan))
	} else {
		words = append(words, f.flags()...)
	}
	if f.mutant != "" {
		words = append(words, "--mutant", f.mutant)
	}
	if f.twice {
		words = append(words, "--twice")
	}
	return strings.Join(words, " ")
}

// planFlag returns --plan with a file name that is quoted for a shell. A flag's value may begin with a hyphen.
func planFlag(file string) string {
	return "--plan " + strings.TrimPrefix(human.ShellArgument(file, "FILE"), "-- ")
}
