//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsOfSuspensionAreFound(t *testing.T) {
	mutanttest.Search(t, "disk-ages-during-suspension", 20, suspension{nodes: 3, monotonicJumps: true}.run)
}
