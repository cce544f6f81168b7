//go:build mutants

package trial

import (
	"errors"
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsOfTransactionsAreFound checks that the transaction workload detects planted bugs in transactions.
func TestMutantsOfTransactionsAreFound(t *testing.T) {
	for _, name := range []string{"group-transaction-counts-early", "txn-end-answered-early", "txn-timeout-not-fenced",
		"stable-is-end"} {
		mutanttest.Search(t, name, 200, func(seed uint64) error {
			if r := Run(seed, Options{Plan: Generate(seed, 1, Transactions)}); !errors.Is(r.Err, ErrEmpty) {
				return r.Err
			}
			return nil
		})
	}
}
