//go:build mutants

package store

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestReplacementMutantsAreFound(t *testing.T) {
	for bug, name := range map[string]string{
		"replacement-ignores-mounts":   "not mounted",
		"replacement-without-majority": "two replicas of three",
		"replacements-overlap":         "two at once",
		"replacement-ignores-holes":    "a replica with holes",
	} {
		mutanttest.Search(t, bug, 10, replacementCases[name].run)
	}
	mutanttest.Search(t, "lost-directory-stays-connected", 3, loseConnectedDirectory)
}
