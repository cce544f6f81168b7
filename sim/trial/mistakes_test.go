package trial

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// runMistakes runs the procedure "recovery mistakes" after the smallest load.
func runMistakes(seed uint64, o Options) Result {
	o.Plan = planWith(seed, 1, procedureMistakes)
	o.Plan.Target, o.Plan.Crashes, o.Plan.Actors = 1, nil, o.Plan.Actors[:1]
	r := Run(seed, o)
	if errors.Is(r.Err, ErrEmpty) {
		r.Err = nil
	}
	return r
}

// TestRecoveryMistakes runs the seeds of SIM_RANGE. With SIM_LOG it prints the operator's steps and the brokers' logs.
func TestRecoveryMistakes(t *testing.T) {
	var o Options
	if os.Getenv("SIM_LOG") != "" {
		o.Log = os.Stdout
	}
	first, last := uint64(1), uint64(5)
	if seeds := os.Getenv("SIM_RANGE"); seeds != "" {
		if _, err := fmt.Sscanf(seeds, "%d-%d", &first, &last); err != nil {
			t.Fatalf("got SIM_RANGE=%s, want FIRST-LAST", seeds)
		}
	}
	for seed := first; seed <= last; seed++ {
		if r := runMistakes(seed, o); r.Err != nil {
			failure, _, _ := strings.Cut(r.Err.Error(), "\n")
			t.Errorf("seed %d violates %s: %s", seed, r.Check.ID, failure)
		}
	}
}
