package partition_test

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/partition"
	"millrace/partition/batch"
)

// putSegments appends one segment for each list of keys and values, and then an active segment.
func (x *transactionLog) putSegments(segments ...[]string) error {
	for _, keyed := range append(segments, []string{"filler-active", "x"}) {
		if _, err := x.put(batch.NoProducer, 0, true, keyed...); err != nil {
			return err
		}
	}
	x.l.Publish()
	return x.checkpoint()
}

// compactInSteps runs a compaction that installs its steps, and calls after for each.
func (x *transactionLog) compactInSteps(o partition.CompactOptions, after func() error) (partition.CompactStats, error) {
	run := x.l.BeginCompaction(x.config, x.h.Clock.Wall().UnixMilli())
	if run == nil {
		return partition.CompactStats{}, errors.New("there is nothing to compact")
	}
	o.MapBytes, o.Pace = 1<<16, anyPace
	o.Install = func(step *partition.Compaction) error {
		if !x.l.TakeCompaction(step) {
			return errors.New("TakeCompaction = false, want true")
		}
		if err := x.checkpoint(); err != nil || after == nil {
			return err
		}
		return after()
	}
	if err := run.Run(o); err != nil {
		return run.Stats(), err
	}
	return run.Stats(), o.Install(run)
}

func (x *transactionLog) backlog() partition.CompactionBacklog {
	return x.l.View().CompactionBacklog(x.config, x.h.Clock.Wall().UnixMilli())
}

func (x *transactionLog) expectKeys(want ...string) error {
	left, err := x.left()
	if got := slices.Sorted(maps.Values(left)); err == nil && !slices.Equal(got, want) {
		return fmt.Errorf("got the keys %v, want %v", got, want)
	}
	return err
}

var kilobyte = strings.Repeat("v", 1000)

// halfSuperseded returns n segments that each have one lasting record, and one that the next segment supersedes.
func halfSuperseded(n int) (segments [][]string) {
	for i := range n {
		segments = append(segments, []string{fmt.Sprint("k", i), kilobyte, "same", kilobyte})
	}
	return segments
}

// An interrupted compaction keeps its steps. The reach tells a backup that records were removed in favor of later ones,
// also after a restart.
func TestInterruptedCompactionKeepsItsProgress(t *testing.T) {
	withTransactions(t, func(x *transactionLog) error {
		x.config.SegmentBytes = 2500
		if err := x.putSegments(halfSuperseded(20)...); err != nil {
			return err
		}
		before := x.l.View().Bytes
		_, err := x.compactInSteps(partition.CompactOptions{}, func() error { return partition.ErrEnded })
		if !errors.Is(err, partition.ErrEnded) {
			return fmt.Errorf("got %v, want ErrEnded", err)
		}
		c, err := x.l.Checkpoint()
		if err != nil {
			return err
		}
		x.l.Close()
		if c, err = partition.DecodeCheckpoint(c.Encode(nil, level.Newest)); err != nil {
			return err
		}
		if x.l, err = partition.Open(partition.NewShared(x.h, partition.Options{}), "p", c); err != nil {
			return err
		}
		v := x.l.View()
		if v.Cleaned() != 8 || v.CompactionReach() != 40 || v.Bytes > before-4000 {
			return fmt.Errorf("got the mark %d, the reach %d and %d of %d bytes, want 8, 40 and four records less",
				v.Cleaned(), v.CompactionReach(), v.Bytes, before)
		}
		stats, err := x.compactInSteps(partition.CompactOptions{}, nil)
		if v := x.l.View(); err == nil && (stats.From != 8 || v.Cleaned() != 40 || v.CompactionReach() != 40) {
			return fmt.Errorf("got a run from %d, the mark %d and the reach %d, want 8, 40 and 40", stats.From, v.Cleaned(), v.CompactionReach())
		}
		return err
	})
}

// skipLargeSegment has a value in a segment that cannot be rewritten, and its tombstone in one that can. The tombstone
// must stay as long as the value.
func skipLargeSegment(x *transactionLog) error {
	x.config.SegmentBytes = 1
	err := x.putSegments([]string{"big", kilobyte, "gone", "v"}, []string{"a", kilobyte}, []string{"a", "v", "gone", ""})
	if err != nil {
		return err
	}
	tight := partition.CompactOptions{Safe: math.MaxInt64, Space: limitedSpace(500)}
	for range 2 {
		stats, err := x.compactInSteps(tight, nil)
		if err != nil {
			return err
		}
		if stats.Needed < 1000 || stats.Needed > 1100 || x.l.View().Cleaned() != 0 {
			return fmt.Errorf("got %d needed bytes and the mark %d, want about 1070 and 0", stats.Needed, x.l.View().Cleaned())
		}
		if err := x.expectKeys("a", "big", "gone", "gone"); err != nil {
			return err
		}
		x.h.Clock.Sleep(2 * time.Second)
	}
	if _, err := x.compactInSteps(partition.CompactOptions{Space: limitedSpace(1100)}, nil); err != nil {
		return err
	}
	return x.expectKeys("a", "big", "gone")
}

func TestCompactionSkipsWhatDoesNotFit(t *testing.T) { withTransactions(t, skipLargeSegment) }

// compactWithinRetention compacts a tombstone twice before its horizon.
func compactWithinRetention(x *transactionLog) error {
	if err := x.putSegments([]string{"gone", "v"}, []string{"gone", ""}); err != nil {
		return err
	}
	for range 2 {
		if err := x.compact(math.MaxInt64); err != nil {
			return err
		}
	}
	return x.expectKeys("gone")
}

func TestTombstoneStaysUntilItsHorizon(t *testing.T) { withTransactions(t, compactWithinRetention) }

// Removing a tombstone reads only its segment, and ends the need for compaction although its batch stays.
func TestExpiredTombstoneBesideALiveRecord(t *testing.T) {
	withTransactions(t, func(x *transactionLog) error {
		x.config.SegmentBytes = 1
		if err := x.putSegments([]string{"a", kilobyte}, []string{"gone", "", "b", "v"}, []string{"c", kilobyte}); err != nil {
			return err
		}
		if _, err := x.compactInSteps(partition.CompactOptions{}, nil); err != nil {
			return err
		}
		x.h.Clock.Sleep(2 * time.Second)
		stats, err := x.compactInSteps(partition.CompactOptions{Safe: math.MaxInt64}, nil)
		if err != nil {
			return err
		}
		if stats.Read > 500 || x.backlog().Due {
			return fmt.Errorf("got %d bytes read and the backlog %+v, want one small segment and nothing due", stats.Read, x.backlog())
		}
		return x.expectKeys("a", "b", "c")
	})
}

// A segment in which all expired tombstones are above the safe offset is not read again until that offset moves.
func TestTombstoneAboveTheSafeOffset(t *testing.T) {
	withTransactions(t, func(x *transactionLog) error {
		if err := x.putSegments([]string{"a", "v"}, []string{"b", "v"}, []string{"gone", ""}); err != nil {
			return err
		}
		if _, err := x.compactInSteps(partition.CompactOptions{}, nil); err != nil {
			return err
		}
		x.h.Clock.Sleep(2 * time.Second)
		if _, err := x.compactInSteps(partition.CompactOptions{Safe: 1}, nil); err != nil {
			return err
		}
		run := x.l.BeginCompaction(x.config, x.h.Clock.Wall().UnixMilli())
		defer run.Abandon()
		for safe, want := range []bool{true, true, false, false} {
			if got := run.Futile(partition.CompactOptions{Safe: int64(safe)}); got != want {
				return fmt.Errorf("Futile with the safe offset %d = %t, want %t", safe, got, want)
			}
		}
		return nil
	})
}

func TestLoweredDeleteRetentionShortensHorizons(t *testing.T) {
	withTransactions(t, func(x *transactionLog) error {
		x.config.DeleteRetentionMs = math.MaxInt64
		if err := x.putSegments([]string{"a", "v", "gone", ""}); err != nil {
			return err
		}
		all := partition.CompactOptions{Safe: math.MaxInt64}
		if _, err := x.compactInSteps(all, nil); err != nil {
			return err
		}
		x.config.DeleteRetentionMs = 1000
		if _, err := x.compactInSteps(all, nil); err != nil {
			return err
		}
		if err := x.expectKeys("a", "gone"); err != nil || x.backlog().Due {
			return fmt.Errorf("within the new retention: got %v and the backlog %+v, want the tombstone and nothing due", err, x.backlog())
		}
		x.h.Clock.Sleep(2 * time.Second)
		if got := x.l.View().Settled(x.h.Clock.Wall().UnixMilli()); got != 2 {
			return fmt.Errorf("Settled = %d, want 2", got)
		}
		if _, err := x.compactInSteps(all, nil); err != nil {
			return err
		}
		return x.expectKeys("a")
	})
}
