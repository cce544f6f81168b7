//go:build mutants

package store

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsOfBusyBrokersAreFound(t *testing.T) {
	mutanttest.Search(t, "full-wal-starves-leaders", 1, shareFullWALs)
	mutanttest.Search(t, "full-wals-keep-growing", 1, shareFullWALs)
	mutanttest.Search(t, "leadership-returns-early", 2, returnAfterCatchingUp)
	mutanttest.Search(t, "scrub-restarts-from-the-beginning", 1, continueScrub)
}
