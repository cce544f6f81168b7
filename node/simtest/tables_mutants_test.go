//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsOfTablesAreFound(t *testing.T) {
	search := func(name, script string) {
		mutanttest.Search(t, name, 1, func(uint64) error { return runTableLifecycle(script) })
	}
	search("table-hold-of-first-partition", "retention waits")
	search("table-hold-fills-disk", "a low disk ends the hold")
	search("table-tombstone-not-kept", "tombstones wait")
	search("table-compaction-does-not-wait", "compaction waits")
	search("table-rollback-loses-columns", "rollback of a rebuild")
	search("table-resumes-past-tombstone", "rollback past a tombstone")
	search("table-young-rows-expire", "rows expire")
	search("table-merge-mixes-partitions", "partitioning by columns")
	for name, script := range map[string]string{
		"table-carry-past-compaction":   "not past compaction",
		"table-carry-past-gap":          "not past a gap",
		"table-key-schema-compared":     "a widened key",
		"table-compacted-keys-continue": "a widened key, compacted",
		"table-truncation-keeps-files":  "a truncation",
		"table-upgrade-changes-rules":   "an older table",
		"table-wrong-delete-ignored":    "a shared key",
	} {
		mutanttest.Search(t, name, 1, func(uint64) error { return runDebeziumCase(script) })
	}
}
