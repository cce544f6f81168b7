package simtest_test

import (
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/node/config"
	"millrace/sim"
)

// closeSupersededSegment compacts t, and closes a segment in which the last of three records supersedes the others.
// It returns the offset of the first.
func (x *configWorld) closeSupersededSegment() int64 {
	x.configureTopic("cleanup.policy", "compact", "segment.ms", "1000", "min.cleanable.dirty.ratio", "0")
	x.h.Clock.Sleep(2 * time.Second)
	first := x.produce(x.record("k", 1000), x.record("k", 1000), x.record("k", 1000))
	x.roll(0)
	return first
}

// tableHoldsCompaction has the table read the held records from a former follower.
func tableHoldsCompaction(x *configWorld) {
	x.stallTable()
	first := x.closeSupersededSegment()
	x.h.Clock.Sleep(time.Minute)
	const reason = "the topic's table lacks its records"
	got := x.explainAt(0, first).Compaction.Held
	x.want(got == reason, "got the reason %q, want %q", got, reason)
	x.want(!x.reports(health.TableNearRetention), "got a warning far below the hold, want none")
	leader := x.leaderIndex()
	x.brokers[leader].Crash(sim.Kill)
	x.tables.down = false
	x.h.Clock.Sleep(time.Minute)
	x.boot(leader)
	s := x.awaitRows(5)
	x.want(len(s.Gaps) == 0, "got the gaps %v, want none", s.Gaps)
	x.await("the log is compacted", func() bool { return !x.holds(0, first) })
}

func upsertsHoldCompaction(x *configWorld) {
	x.stallTable(config.TableMode, "upsert")
	first := x.closeSupersededSegment()
	x.h.Clock.Sleep(time.Minute)
	x.want(x.holds(0, first), "got a removal of a record that the table lacks, want none")
	x.tables.down = false
	x.await("the log is compacted", func() bool { return !x.holds(0, first) })
}

func compactionExceedsHold(x *configWorld) {
	x.stallTable("table.retention.hold.bytes", "5000")
	first := x.closeSupersededSegment()
	x.await("a warning", func() bool { return x.reports(health.TableNearRetention) })
	x.h.Clock.Sleep(time.Minute)
	x.want(x.holds(0, first), "got a removal within the hold, want none")
	x.produce(x.record("large", 3000))
	x.await("the log is compacted", func() bool { return !x.holds(0, first) })
	page := x.verifyPage()
	x.want(page.UnacceptedOffsets == 2, "verify before the table continues: got %+v, want 2 unaccepted offsets", page)

	x.tables.down = false
	s := x.awaitRows(4)
	want := []adminapi.TableGap{{First: first, End: first + 2, Removed: 2}}
	x.want(slices.Equal(s.Gaps, want) && s.UnacceptedOffsets == 2, "got %+v, want the unaccepted gaps %v", s, want)
	x.want(x.reports(health.TableGap), "got no warning of the gap, want one")
	accepted := x.acceptGaps()
	x.want(accepted == 2, "got %d accepted offsets, want 2", accepted)
}

func compactionIgnoresZeroHold(x *configWorld) {
	x.stallTable("table.retention.hold.bytes", "0")
	first := x.closeSupersededSegment()
	x.await("the log is compacted", func() bool { return !x.holds(0, first) })
}

func compactionYieldsToLowDisk(x *configWorld) {
	const high = 64 << 20
	x.config.ReserveHigh, x.config.ReserveLow = high, high/2
	x.blackout()
	x.stallTable()
	first := x.closeSupersededSegment()
	x.h.Clock.Sleep(time.Minute)
	x.want(x.holds(0, first), "got a removal on an empty disk, want none")
	x.brokers[0].SetCapacity(x.brokers[0].Used() + high*3/2)
	x.await("the log is compacted", func() bool { return !x.holds(0, first) })
}

// verifyMissesSupersededRows has another engine drop the rows of a compacted topic, none of which is in a gap.
func verifyMissesSupersededRows(x *configWorld) {
	x.useExternalCatalog()
	x.enableTable("cleanup.policy", "compact")
	x.produce(x.record("k", 1), x.record("k", 1), x.tombstone("k"))
	x.awaitRows(4)
	x.keepManifests(isNone)
	got, want := x.compareTable(), "0 matched, 4 missing, 0 unexpected"
	x.want(got == want, "verify: got %s, want %s", got, want)
}
