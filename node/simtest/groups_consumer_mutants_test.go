//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestConsumerMutantsAreFound plants the bugs of consumer groups that their members notice.
func TestConsumerMutantsAreFound(t *testing.T) {
	for _, name := range []string{"group-assigned-before-released", "group-static-member-not-fenced"} {
		mutanttest.Search(t, name, 60, func(seed uint64) error {
			_, err := runConsumerWorld(seed, 1)
			return err
		})
	}
}
