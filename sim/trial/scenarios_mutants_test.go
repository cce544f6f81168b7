//go:build mutants

package trial

import (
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
