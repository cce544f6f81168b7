package verdict

import "slices"

const (
	// FaultsVariable makes millracetest.Chaos replay the faults that it lists, separated by commas.
	FaultsVariable = "MILLRACE_CHAOS_FAULTS"
	// FailuresFile is the result file in which a guest of `millrace sim test` leaves each Failure, as a line of JSON.
	FailuresFile = "chaos.jsonl"
)

// Failure is what minimizing needs of a report.
type Failure struct {
	// Test is the name of the Go test, if any.
	Test string
	// Checks are those that failed, in the order of the findings.
	Checks             []Check
	Injected, Suspects []string
}

// FailureOf condenses a report. It has no Checks if nothing failed.
func FailureOf(report *Report) Failure {
	failure := Failure{Suspects: report.Suspects}
	for _, f := range report.Findings {
		if f.Fails {
			failure.Checks = append(failure.Checks, f.Check)
		}
	}
	for _, f := range report.Faults {
		if !f.Missed && !slices.Contains(failure.Injected, f.Name) {
			failure.Injected = append(failure.Injected, f.Name)
		}
	}
	return failure
}

// Minimize attempts fewer and fewer of the injected faults. It returns the last that made the first check fail again,
// or nil if no smaller selection did.
func (f Failure) Minimize(attempt func(faults []string) (Failure, error)) ([]string, error) {
	return bisect(f.Injected, f.Suspects, func(faults []string) (bool, error) {
		again, err := attempt(faults)
		return slices.Contains(again.Checks, f.Checks[0]), err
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
