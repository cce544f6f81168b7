//go:build mutants

package store

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsOfInodesAreFound(t *testing.T) {
	mutanttest.Search(t, "inodes-pending-not-counted", 4, overcommitFollower)
	mutanttest.Search(t, "inodes-rolls-unlimited", 4, rollUntilInodesRunOut)
}
