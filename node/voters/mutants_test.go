//go:build mutants

package voters

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestVoterMutants(t *testing.T) {
	mutanttest.Search(t, "voters-crowd-one-rack", 1, func(uint64) error { return mutanttest.Failure(checkVoterSpread) })
}
