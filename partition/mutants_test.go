//go:build mutants

package partition_test

import (
	"fmt"
	"testing"

	"millrace/node/host/mutant/mutanttest"
	"millrace/partition"
)

func init() { skipInvariants = true }

// The two-replica simulation detects the planted bugs in fills.
func TestFillMutants(t *testing.T) {
	for _, name := range []string{"built-segment-not-synced", "fill-held-before-checkpoint", "fill-settled-unsynced",
		"fill-overlap-accepted",
		"fill-generation-not-checked", "fill-hole-served"} {
		mutanttest.Search(t, name, 600, func(seed uint64) error {
			_, err := runPair(seed, 250)
			return err
		})
	}
}

// fillAnotherInstance detects a Log that accepts another Log's fill.
func TestLifeMutants(t *testing.T) {
	mutanttest.Search(t, "fill-of-another-life", 1, func(uint64) error { return fillAnotherInstance(t) })
}

// linkEarly detects a hard link to a file that recovery may truncate.
func TestLinkMutants(t *testing.T) {
	mutanttest.Search(t, "move-links-open-segment", 1, func(uint64) error { return linkEarly(t) })
}

// The staging tests detect staged bytes that are lost too early or never removed.
func TestStageMutants(t *testing.T) {
	mutanttest.Search(t, "large-cut-at-start", 1, func(uint64) error { return stageAndStart() })
	mutanttest.Search(t, "large-cut-behind-a-hole", 1, func(uint64) error { return skipOne() })
	mutanttest.Search(t, "large-left-behind", 1, func(uint64) error { return cutLeftover() })
	mutanttest.Search(t, "large-in-a-file-not-made", preparedSeeds, stageFirst)
	mutanttest.Search(t, "large-file-without-records-stays", 1, func(uint64) error { return skipFirst() })
}

// The spare tests detect the planted bugs in file recycling.
func TestSpareMutants(t *testing.T) {
	for name, steps := range map[string]func(*spareLog) error{
		"spare-with-two-names": shareSpare, "spare-with-later-offsets": mixSpares, "spare-not-cut": useSpare,
	} {
		mutanttest.Search(t, name, 1, func(uint64) error { return trySpares(steps) })
	}
}

// slowConsumer detects changes to a file whose pages are still queued on a socket.
func TestSentMutants(t *testing.T) {
	mutanttest.Search(t, "sent-file-truncated", 1, func(seed uint64) error { return slowConsumer(seed, deleteSegment) })
	mutanttest.Search(t, "sent-file-recycled", 1, func(seed uint64) error { return slowConsumer(seed, recycleBuffered) })
	mutanttest.Search(t, "sent-before-checkpoint", 1, func(seed uint64) error { return slowConsumer(seed, restart) })
}

// failSync detects a checkpoint that overtakes a failing sync.
func TestSyncMutants(t *testing.T) {
	mutanttest.Search(t, "checkpoint-past-a-sync", 1, func(uint64) error { return failSync() })
}

// needMemory detects an idle cache that does not shrink under memory pressure.
func TestCacheMutants(t *testing.T) {
	mutanttest.Search(t, "cache-kept-at-rest", 20, func(seed uint64) error {
		_, err := needMemory(seed)
		return err
	})
}

// loneOffset detects a salvage that trusts an unconfirmed base offset.
func TestSalvageMutants(t *testing.T) {
	mutanttest.Search(t, "salvage-offset-believed", 1, func(uint64) error {
		l, from := loneOffset(t, 1<<20)
		defer from.Close()
		defer l.Close()
		if got := l.View().Holes(); len(got) != 1 || got[0] != (partition.OffsetRange{Start: 6, End: 9}) {
			return fmt.Errorf("got holes %v, want [{6 9}]", got)
		}
		return nil
	})
}

// The transaction model detects the planted bugs in the last stable offset and the aborted lists.
func TestTransactionMutants(t *testing.T) {
	for _, name := range []string{"stable-is-end", "stable-after-any-marker", "open-transactions-not-restored",
		"aborted-in-one-segment-only", "aborted-below-offset", "compaction-aborted-supersedes",
		"fill-without-aborted"} {
		mutanttest.Search(t, name, 300, func(seed uint64) error { return runTransactions(seed, 200) })
	}
}

// transactionLog.run detects a marker that is removed before its records.
func TestMarkerMutants(t *testing.T) {
	mutanttest.Search(t, "compaction-marker-first", 1, func(uint64) error {
		return onTransactionLog((*transactionLog).run)
	})
}

// skipLargeSegment detects a tombstone that is removed before its value.
func TestSkippedSegmentMutants(t *testing.T) {
	mutanttest.Search(t, "compaction-mark-passes-skipped", 1, func(uint64) error { return onTransactionLog(skipLargeSegment) })
}

// compactWithinRetention detects a tombstone that is removed before its horizon.
func TestTombstoneMutants(t *testing.T) {
	mutanttest.Search(t, "compaction-drops-tombstones-early", 1, func(uint64) error { return onTransactionLog(compactWithinRetention) })
}

// The compaction model detects the planted bugs in compaction.
func TestCompactionMutants(t *testing.T) {
	for _, name := range []string{"compaction-keeps-older", "compaction-replaces-before-checkpoint",
		"compaction-forgets-full-map"} {
		mutanttest.Search(t, name, 600, func(seed uint64) error {
			_, err := compactRun(seed, 400)
			return err
		})
	}
}

// The log model detects the planted bugs in appends, checkpoints and recovery.
func TestMutants(t *testing.T) {
	for _, name := range []string{"index-off-by-one-batch", "checkpoint-before-write", "recovery-does-not-truncate",
		"log-start-moved-back", "epochs-not-restored", "producers-not-restored", "producers-window-of-four",
		"tail-released-early", "segment-deleted-while-pinned", "partial-block-lost"} {
		mutanttest.Search(t, name, 3000, func(seed uint64) error { return run(seed, 150) })
	}
}

func TestMutantsOfDeletionAreFound(t *testing.T) {
	mutanttest.Search(t, "deletion-at-fixed-rate", 2, runDeletionUnderLoad)
}
