package batchorder

import (
	"math"
	"testing"
	"time"

	"millrace/node/host"
)

func at(d time.Duration) moment { return moment{host.Instant(time.Hour + d), longestMemory} }

func of(producer int64, sequence int32) Batch { return Batch{Key{Producer: producer}, sequence} }

// TestAbandonedBatchBlocksForOneWindow also ends the Window between two batches of a pipeline.
func TestAbandonedBatchBlocksForOneWindow(t *testing.T) {
	var x table
	x.note(of(1, math.MaxInt32), at(0))
	for _, step := range []struct {
		after    time.Duration
		sequence int32
		want     Verdict
	}{
		{0, 1, Reject},
		{Window - 1, 1, Reject},
		{Window, 2, Reject},
		{Window, 3, Reject},
		{Window, 1, Accept},
		{Window, 2, Reject}, // the partition does not know the producer, so batch 1 was dropped
	} {
		if got := x.start(of(1, step.sequence), false, at(step.after)); got != step.want {
			t.Errorf("sequence %d after %v: got verdict %d, want %d", step.sequence, step.after, got, step.want)
		}
	}
}

func TestOldRejectionsDoNotCount(t *testing.T) {
	var x table
	x.note(of(1, 5), at(0))
	if x.clears(of(1, 6), at(maxMemory-1)) {
		t.Error("got a cleared batch, want the rejection before it to count")
	}
	if got := x.start(of(1, 6), false, at(maxMemory)); got != Ask {
		t.Errorf("got verdict %d, want %d", got, Ask)
	}
}

func TestTrueGapIsReportedAfterOneWindow(t *testing.T) {
	var x table
	if x.gapMayClose(of(1, 7), 5, false, at(0)) {
		t.Error("got a retriable gap without any rejection, want a true one")
	}
	for after := time.Duration(0); after < 3*Window; after += time.Second {
		got := x.gapMayClose(of(1, 7), 5, true, at(after))
		if want := after < Window; got != want {
			t.Errorf("after %v: got retriable %t, want %t", after, got, want)
		}
		x.note(of(1, 7), at(after))
	}
	x.note(of(1, 5), at(3*Window))
	if !x.gapMayClose(of(1, 7), 5, false, at(3*Window)) {
		t.Error("got a true gap after a new rejection of the missing batch, want a retriable one")
	}
}

// TestFullTableLetsEveryProducerStart has more producers retry at once than the table can remember.
func TestFullTableLetsEveryProducerStart(t *testing.T) {
	const producers, rounds = 3 * maxEntries, 4
	var x table
	started := map[int64]bool{}
	for round := range time.Duration(rounds) {
		for p := range int64(producers) {
			if !started[p] && x.start(of(p, 7), true, at(round*time.Second)) == Accept {
				started[p] = true
			}
		}
		if got := len(x.entries); got > maxEntries {
			t.Fatalf("got %d entries, want at most %d", got, maxEntries)
		}
	}
	if len(started) != producers {
		t.Errorf("got %d started producers after %d rounds, want %d", len(started), rounds, producers)
	}
	if x.clears(of(producers, 7), at(2*Window)) {
		t.Error("got a cleared batch from a table that has dropped rejections, want none")
	}
	if !x.clears(of(producers, 7), at(2*Window+maxMemory)) {
		t.Error("got no cleared batch long after the table was full, want one")
	}
}

func TestFullTableDropsOldEntries(t *testing.T) {
	var x table
	for p := range int64(maxEntries) {
		x.note(of(p, 7), at(0))
	}
	x.note(of(maxEntries, 7), at(maxMemory))
	if got := len(x.entries); got != 1 {
		t.Errorf("got %d entries, want only the new one", got)
	}
	if !x.clears(of(0, 8), at(maxMemory)) {
		t.Error("got no cleared batch, want the dropped entries not to count")
	}
}

func TestExpiredProducerContinuesWithoutInquiry(t *testing.T) {
	var x table
	m := moment{host.Instant(time.Hour), longestMemory}
	const expiredPerGeneration = 100
	x.expired.add(Batch{Sequence: 70}, expiredPerGeneration)
	if got := x.start(Batch{Sequence: 71}, true, m); got != Reject {
		t.Errorf("a later batch: got verdict %d, want Reject", got)
	}
	other := table{expired: x.expired}
	if got := other.start(Batch{Sequence: 70}, true, m); got != Accept {
		t.Errorf("the next batch: got verdict %d, want Accept", got)
	}
	for id := range int64(2 * expiredPerGeneration) {
		x.expired.add(Batch{Producer: id + 1}, expiredPerGeneration)
	}
	if got := len(x.expired.newer) + len(x.expired.older); got > 2*expiredPerGeneration {
		t.Errorf("got %d entries, want at most %d", got, 2*expiredPerGeneration)
	}
}

func TestOverflowLeavesOtherProducersCleared(t *testing.T) {
	var x table
	m := moment{host.Instant(time.Hour), longestMemory}
	flooder := Batch{Producer: 1}
	for range maxEntries + 1 {
		flooder.Partition.Index++
		x.note(flooder, m)
	}
	flooder.Sequence++
	if x.clears(flooder, m) {
		t.Error("got a producer cleared whose rejection was dropped, want it in doubt")
	}
	if !x.clears(Batch{Key{Producer: 2}, 70}, m) {
		t.Error("got another producer in doubt, want it cleared")
	}
}
