//go:build mutants

package store

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestRescueMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "announcement-never-lapses", 3, runStoppedFollower)
	mutanttest.Search(t, "disk-stalled-sends-heartbeats", 3, runStalledFollower)
}
