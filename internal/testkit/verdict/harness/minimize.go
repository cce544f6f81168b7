package harness

import (
	"context"
	"strings"

	"millrace/internal/testkit/verdict"
)

// Minimize is verdict.Failure.Minimize with each attempt in this process.
func Minimize(ctx context.Context, o Options, failed *verdict.Report) ([]string, error) {
	return verdict.FailureOf(failed).Minimize(func(faults []string) (verdict.Failure, error) {
		o.Faults = faults
		o.Say(0, "trying "+strings.Join(faults, ", "))
		report, err := Run(ctx, o)
		if err != nil {
			return verdict.Failure{}, err
		}
		return verdict.FailureOf(report), nil
	})
}
