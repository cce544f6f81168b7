//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestCounterMutantsAreFound(t *testing.T) {
	for _, c := range []struct{ bug, test string }{
		{"producer-ids-follow-snapshot", "producer IDs"},
		{"txn-inherited-epoch-issued", "transactional epochs"},
		{"lost-leader-epoch-retried", "leader epochs"},
	} {
		mutanttest.Search(t, c.bug, 1, func(uint64) error { return runCounterCase(c.test) })
	}
	mutanttest.Search(t, "lost-leader-epoch-unconfirmed", 1, func(uint64) error { return runConfigWorld(3, nil, newerEpochAtIsolatedReplica) })
}
