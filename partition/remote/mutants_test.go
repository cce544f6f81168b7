//go:build mutants

package remote_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "remote-name-reused", 1, func(uint64) error { return simulate(repeatedUpload) })
	mutanttest.Search(t, "remote-unknown-is-done", 1, func(uint64) error { return simulate(throttledUpload) })
	mutanttest.Search(t, "remote-added-unchecked", 1, func(uint64) error { return simulate(corruptPart) })
	mutanttest.Search(t, "remote-indexes-fill-cache", 1, func(uint64) error { return simulate(readManyExtents) })
}
