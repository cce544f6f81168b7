//go:build mutants

package trial

import (
	"strings"
	"testing"

	"millrace/node/host/mutant/mutanttest"
	"millrace/sim"
)

// TestMutantsInLastingFaults plants bugs that heal when the fault ends, so that only a lasting one shows them.
func TestMutantsInLastingFaults(t *testing.T) {
	for name, kind := range map[string]string{
		"broken-link-not-relayed":      lastingLink,
		"deposed-leader-holds-produce": lastingIsolated,
		"election-timeouts-fixed":      lastingDistant,
		"lookup-within-dial-timeout":   lastingSlowNames,

		"disk-read-not-watched":           lastingHungDisk,
		"disk-slow-without-comparison":    lastingSlowDisks,
		"disk-returns-before-catching-up": lastingHungDisk,
		"disk-demoted-is-preferred":       lastingSlowDisk,
		"disk-slow-keeps-leading":         lastingSlowDisk,
		"disk-stalled-accepts-clients":    lastingHungDisk,
	} {
		mutanttest.Search(t, name, 12, func(seed uint64) error {
			plan := withLasting(kind, seed)
			if name == "disk-returns-before-catching-up" {
				plan.Lasting.Hangs = sim.DiskWrites | sim.DiskSyncs // so that the broker's metadata falls behind
			}
			if name == "disk-read-not-watched" {
				// Every seed is needed: in most, the broker's metadata also becomes stale, and it is fenced for that.
				plan.Lasting.Hangs = sim.DiskReads
			}
			err := Run(seed, Options{Plan: plan}).Err
			if err != nil && (strings.HasPrefix(err.Error(), "liveness: ") || strings.HasPrefix(err.Error(), "disk fault: ")) {
				return err
			}
			return nil
		})
	}
}
