//go:build mutants

package recopy

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "restore-ignores-retention", 1, func(uint64) error { return checkExpiry() })
}
