//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsOfAdmissionAreFound(t *testing.T) {
	mutanttest.Search(t, "overload-drops-unanswered", 4, clientsGiveUp)
	mutanttest.Search(t, "overload-serves-closed-client", 4, clientsGiveUp)
}
