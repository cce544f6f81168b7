//go:build unix

package harness

import (
	"context"
	"slices"
	"strings"

	"millrace/internal/testkit/verdict"
)

// Minimize runs the program with fewer and fewer of a failed run's faults. It returns the last that made the same check fail,
// or nil if no smaller selection did.
func Minimize(ctx context.Context, o Options, failed *verdict.Report) ([]string, error) {
	var all []string
	for _, f := range failed.Faults {
		if !f.Missed && !slices.Contains(all, f.Name) {
			all = append(all, f.Name)
		}
	}
	return bisect(all, failed.Suspects, func(faults []string) (bool, error) {
		o.Faults = faults
		o.Say(0, "trying "+strings.Join(faults, ", "))
		report, err := Run(ctx, o)
		return err == nil && slices.ContainsFunc(report.Findings, func(f verdict.Finding) bool {
			return f.Fails && f.Check == failed.Findings[0].Check
		}), err
	})
}

// bisect tries the suspects, and then halves.
func bisect(all, suspects []string, fails func([]string) (bool, error)) (smallest []string, err error) {
	for queue := [][]string{suspects, all[:len(all)/2], all[len(all)/2:]}; len(queue) > 0; {
		faults := queue[0]
		queue = queue[1:]
		if len(faults) == 0 || len(faults) >= len(all) {
			continue
		}
		failed, err := fails(faults)
		if err != nil {
			return nil, err
		}
		if failed {
			smallest, all = faults, faults
			queue = [][]string{all[:len(all)/2], all[len(all)/2:]}
		}
	}
	return smallest, nil
}
