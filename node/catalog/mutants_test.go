//go:build mutants

package catalog

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsOfLongNamesAreFound(t *testing.T) {
	mutanttest.Search(t, "record-key-too-long", 1, func(uint64) error { return mutanttest.Failure(checkLongNames) })
}
