//go:build mutants

package txn

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsAreFound plants the bugs of this room one by one; the world must find each.
func TestMutantsAreFound(t *testing.T) {
	for _, name := range []string{"txn-marked-before-prepared", "txn-end-answered-early", "txn-epoch-kept", "txn-late-end-accepted",
		"txn-timeout-not-fenced", "txn-join-answered-early", "txn-prepared-not-resumed", "txn-id-not-rotated", "txn-expires-open",
		"txn-old-connection-heard"} {
		mutanttest.Search(t, name, 20_000, play)
	}
	mutanttest.Search(t, "txn-inherited-epoch-issued", 1000, playReturns)
	mutanttest.Search(t, "txn-timeout-follows-wall-clock", 1, func(uint64) error { return runTimeout(t, year, 0) })
}
