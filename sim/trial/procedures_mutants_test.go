//go:build mutants

package trial

import (
	"strings"
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsOfProceduresAreFound requires each procedure's own checks to detect its planted bugs.
func TestMutantsOfProceduresAreFound(t *testing.T) {
	for _, m := range []struct {
		name, procedure string
		nodes           int
	}{
		{"coordinator-keeps-size-limit", "config changes", 1},
		{"undeleted-topic-stays-listed", "undelete", 1},
		{"address-of-listed-peer-kept", "address change", 3},
		{"renewed-session-never-ends", "sasl", 1},
		{"revoked-token-stays-valid", "sasl", 1},
		{"validation-by-stale-image", "schema validation", 3},
		{"indirect-references-omitted", "schema validation", 1},
		{"replay-dry-run-writes", "dead-letter replay", 1},
		{"manual-abort-of-one-partition", "transaction abort", 1},
		{"time-lookup-skips-equal", "offset lookups", 1},
		{"telemetry-exports-unsubscribed", "monitoring", 1},
		{"batch-shares-first-result", "topic batches", 3},
		{"usage-forgets-closed-connections", "client usage", 1},
		{"health-ignores-down-broker", procedureHealth, 3},
		{"producer-forgotten-in-transaction", procedureExpiry, 1},
		{"expired-producer-rejected-once", procedureResume, 3},
		{"expired-producers-not-restored", procedureResume, 3},
		{"first-batch-rejection-ends-by-timer", procedureResume, 3},
		{"second-batch-overtakes-first", procedureResume, 3},
		{"overload-later-batch-written", procedureOverload, 1},
	} {
		mutanttest.Search(t, m.name, 60, func(seed uint64) error {
			err := Run(seed, Options{Plan: planWith(seed, m.nodes, m.procedure)}).Err
			if err != nil && strings.HasPrefix(err.Error(), "procedure "+m.procedure) {
				return err
			}
			return nil
		})
	}
}

// TestMutantsOfRequestValidationAreFound accepts any failure: a missing check shows as a panic of the broker.
func TestMutantsOfRequestValidationAreFound(t *testing.T) {
	mutanttest.Search(t, "negative-partition-elected", 60, func(seed uint64) error {
		return Run(seed, Options{Plan: planWith(seed, 1, procedureInvalid)}).Err
	})
}
