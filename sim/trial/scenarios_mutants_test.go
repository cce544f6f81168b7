//go:build mutants

package trial

import (
	"strings"
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsInScenarios plants bugs that the checks of cluster scenarios must detect.
func TestMutantsInScenarios(t *testing.T) {
	for name, s := range map[string]Spec{
		"learners-added-one-by-one": {Nodes: 12, Scenarios: []string{scenarioDoubling}},
		"fence-at-takeover":         {Nodes: 7, Scenarios: []string{scenarioFailover}},
	} {
		mutanttest.Search(t, name, 30, func(seed uint64) error { return Run(seed, Options{Plan: s.Generate(seed)}).Err })
	}
}

// TestMutantsOfTheBalancer shows that C5's excuse for an empty broker does not cover a balancer that neglects it.
func TestMutantsOfTheBalancer(t *testing.T) {
	s := Spec{Nodes: 6, Scenarios: []string{scenarioDoubling}}
	mutanttest.Search(t, "balance-empty-broker-skipped", 5, func(seed uint64) error {
		err := Run(seed, Options{Plan: s.Generate(seed)}).Err
		if err != nil && !strings.Contains(err.Error(), "has no replica") {
			t.Errorf("seed %d: got %.300v, want only C5's report of an empty broker", seed, err)
		}
		return err
	})
}
