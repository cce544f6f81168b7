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

func TestMutantsOfChosenTimes(t *testing.T) {
	for _, name := range []string{
		"queue-timer-ends-with-leader", "queue-timer-starts-again", "queue-delay-ignored",
		"queue-chosen-renewal-ignored",
	} {
		mutanttest.Search(t, name, 1, func(uint64) error { return checkChosenTimes(t) })
	}
}
