//go:build mutants

package store

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsOfWALLimitsAreFound(t *testing.T) {
	mutanttest.Search(t, "founder-keeps-one-wal-write", 1, runFoundersWALWrites)
}
