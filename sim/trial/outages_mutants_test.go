//go:build mutants

package trial

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
	"millrace/sim/internal/checks"
)

// TestMutantsOfOutagesAreFound requires the invariant that each bug violates to detect it.
func TestMutantsOfOutagesAreFound(t *testing.T) {
	for _, m := range []struct {
		name  string
		check *checks.Check
	}{
		{"one-of-two-rescued", checks.P1},
		{"move-awaits-replaced-disk", checks.P2},
		{"one-of-two-rescued", checks.P3},
		{"stale-replica-takes-over", checks.P4},
		{"batch-in-flight-on-one-copy", checks.P4},
		{"takeover-without-grant", checks.P5},
		{"takeover-at-once", checks.P5},
	} {
		mutanttest.Search(t, m.name, 100, func(seed uint64) error {
			if r := runAlone(procedureOutages, seed, Options{}); r.Check == m.check {
				return r.Err
			}
			return nil
		})
	}
}

func TestMutantsOfMaintenanceAreFound(t *testing.T) {
	mutanttest.Search(t, "unregistered-broker-leads", 20, func(seed uint64) error {
		if r := runAlone(procedureMaintain, seed, Options{}); r.Check == checks.P10 {
			return r.Err
		}
		return nil
	})
}

func TestMutantsOfErasureAreFound(t *testing.T) {
	for _, name := range []string{"wal-never-erased", "expired-entries-retained", "recycled-segment-never-truncated"} {
		mutanttest.Search(t, name, 40, func(seed uint64) error {
			if r := runAlone(procedureErasure, seed, Options{}); r.Check == checks.R4 {
				return r.Err
			}
			return nil
		})
	}
}

// TestMutantsOfBadDisksAreFound uses whole default seeds, of those that draw the procedure.
func TestMutantsOfBadDisksAreFound(t *testing.T) {
	for _, m := range []struct {
		name  string
		check *checks.Check
	}{
		{"slow-peer-counts-as-present", checks.P7},
		{"takeover-after-dropped-tail", checks.P8},
		{"marked-vote-counts", checks.P4},
		{"shared-hole-blocks-shard", checks.P9},
	} {
		mutanttest.Search(t, m.name, 200, func(seed uint64) error {
			if Draw(seed).procedure(procedureBadDisks) == nil {
				return nil
			}
			if r := Run(seed, Options{}); r.Check == m.check {
				return r.Err
			}
			return nil
		})
	}
}

// TestMutantsOfReleasesAreFound uses the default seeds whose first topic has two replicas. Their disks are inspected,
// so no second failure is needed to notice that a replica without some records has become eligible.
func TestMutantsOfReleasesAreFound(t *testing.T) {
	mutanttest.Search(t, "grant-released-early", 400, func(seed uint64) error {
		if Draw(seed).Topics[0].Replicas != 2 {
			return nil
		}
		if r := Run(seed, Options{}); r.Check == checks.D2 {
			return r.Err
		}
		return nil
	})
}
