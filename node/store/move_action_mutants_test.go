//go:build mutants

package store

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMoverMutants(t *testing.T) {
	mutanttest.Search(t, "move-overwrites-newer-config", 1, changeConfigWhileMoverSettles)
}
