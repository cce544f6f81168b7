//go:build mutants

package share

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsWithoutASession(t *testing.T) {
	for _, name := range []string{"queue-stale-receipt-succeeds", "queue-unsent-job-counts"} {
		mutanttest.Search(t, name, 1, func(uint64) error { return checkSessionless(t) })
	}
}
