//go:build mutants

package iosched

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "io-window-never-shrinks", 1, followCapacity(false))
	mutanttest.Search(t, "io-quota-ignored", 1, followCapacity(true))
	mutanttest.Search(t, "io-class-starves", 1, passHungOperation)
}
