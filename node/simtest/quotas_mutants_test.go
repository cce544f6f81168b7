//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestQuotaMutantsAreFound plants the bugs of quotas.
func TestQuotaMutantsAreFound(t *testing.T) {
	for _, name := range []string{"quota-per-connection", "throttled-fetch-is-charged"} {
		mutanttest.Search(t, name, 12, runQuotas)
	}
}
