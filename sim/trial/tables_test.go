package trial

import (
	"fmt"
	"testing"
	"time"
)

func TestTables(t *testing.T) {
	for _, external := range []bool{false, true} {
		t.Run(fmt.Sprint("external=", external), func(t *testing.T) {
			p := planWith(2, 3, Tables)
			p.Tables = &TablesPlan{Interval: 100 * time.Millisecond, Writes: 30, External: external, Faults: 0.01, Recreate: true, Backfill: true}
			p.Tables.UpsertKeys, p.Tables.CompactUpserts = 20, external
			p.Tables.CompactBackfill = !external
			p.Tables.Plain, p.Tables.Placeholders, p.Tables.Warnings = true, true, true
			r := Run(p.Seed, Options{Plan: p})
			if r.Err != nil {
				t.Fatalf("got %v, want no error", r.Err)
			}
			for _, state := range []string{
				reachedTableRows, "(iceberg) snapshot: replace", "(iceberg) data file deleted", "(iceberg) topic recreated", "(iceberg) purge waited",
				reachedUpsertRows, reachedCarriedValue, reachedSourceWarnings, "(iceberg) snapshot: overwrite",
				"(iceberg) column: n_2", "(iceberg) column: kafka_key_decoded", "(iceberg) plain value",
			} {
				if r.Reached[state] == 0 {
					t.Errorf("%s: got 0, want at least 1", state)
				}
			}
			if again := Run(p.Seed, Options{Plan: p}); again.Hash != r.Hash {
				t.Errorf("second run: got trace hash %x, want %x", again.Hash, r.Hash)
			}
		})
	}
}
