package verdict

import (
	"slices"
	"testing"
)

func TestMinimizeFindsTheFaultAfterAWrongSuspect(t *testing.T) {
	failed := Failure{Checks: []Check{CheckLoss}, Injected: []string{"a", "b", "c", "d", "e"}, Suspects: []string{"a"}}
	got, err := failed.Minimize(func(faults []string) (Failure, error) {
		if slices.Contains(faults, "d") {
			return Failure{Checks: []Check{CheckStall, CheckLoss}}, nil
		}
		return Failure{Checks: []Check{CheckStall}}, nil // another failure does not count
	})
	if err != nil || !slices.Equal(got, []string{"d"}) {
		t.Errorf("got %v and %v, want d", got, err)
	}
}
