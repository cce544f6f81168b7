package wal_test

import (
	"bytes"
	"maps"
	"os"
	"slices"
	"testing"

	"millrace/wal"
)

// expectMarked opens the log twice, and checks which shards have the mark of a dropped tail. Shard 3 wants none.
func (w *fixture) expectMarked(want ...uint64) {
	w.t.Helper()
	w.o.MarksDroppedTail = func(s wal.RecoveredShard) bool { return s.ID != 3 }
	for start := range 2 {
		log, shards := w.open()
		var got []uint64
		for _, s := range shards {
			if len(s.State) == 1 && s.State[0].Key == wal.DroppedTailKey {
				got = append(got, s.ID)
			}
		}
		w.append(log, entry(3, 1, 2))
		if err := log.Close(); err != nil || !slices.Equal(got, want) {
			w.t.Errorf("start %d: got the marked shards %v and %v, want %v", start, got, err, want)
		}
	}
}

func (w *fixture) openWithThreeShards() *wal.Log {
	log, _ := w.open()
	for id := range uint64(3) {
		w.append(log, entry(id+1, 1, 1))
	}
	return log
}

// flipInLastGroup changes a byte of the newest group, and returns the name of its file.
func (w *fixture) flipInLastGroup(position int) (flipped string) {
	for _, name := range slices.Backward(w.logFiles()) {
		w.edit(name, func(b []byte) []byte {
			if at := groups(b); len(at) > 0 && flipped == "" {
				b[at[len(at)-1]+position]++
				flipped = name
			}
			return b
		})
	}
	return flipped
}

func TestDroppedGroupMarksShards(t *testing.T) {
	for _, position := range []int{0, 4, 8, 16, 24, 48, 60, 70, 113} { // the fields of the header, and a record
		w := newFixture(t)
		w.kill(w.openWithThreeShards())
		w.flipInLastGroup(position)
		w.expectMarked(1, 2)
	}
}

func TestIntactOrEmptyTailMarksNothing(t *testing.T) {
	w := newFixture(t)
	w.kill(w.openWithThreeShards())
	w.expectMarked()
	w.flipInLastGroup(60) // Close has written an empty group
	w.expectMarked()
}

func TestDroppedPayloadMarksItsShard(t *testing.T) {
	w := newFixture(t)
	log, a := w.openWithThreeShards(), entry(2, 2, 1, []byte("abc"))
	a.Entries[0].Payload.Refer(0, 3, "missing", 0)
	w.append(log, a)
	w.kill(log)
	w.expectMarked(2)
}

// A crash before the marks are durable must find the dropped group again, even if its file has no other.
func TestFileOfDroppedGroupOutlastsOpen(t *testing.T) {
	w := newFixture(t)
	w.kill(w.openWithThreeShards())
	log, _ := w.open()
	w.append(log, entry(1, 2, 1))
	w.kill(log)
	name := w.flipInLastGroup(70)
	found := os.ErrNotExist
	w.o.MarksDroppedTail = func(wal.RecoveredShard) bool {
		_, found = os.Stat(name)
		return true
	}
	log, _ = w.open()
	if err := log.Close(); err != nil || found != nil {
		t.Errorf("got %v for the file and %v from Close, want no errors", found, err)
	}
	w.expectMarked(1, 2, 3)
}

// expectEnds opens the log twice with narrow marks, and checks the end in each shard's mark.
func (w *fixture) expectEnds(want map[uint64]wal.LogEnd) {
	w.t.Helper()
	for start := range 2 {
		log, got := w.openNarrow()
		if err := log.Close(); err != nil || !maps.Equal(got, want) {
			w.t.Errorf("start %d: got the marks %v and %v, want %v", start, got, err, want)
		}
	}
}

func (w *fixture) openNarrow() (*wal.Log, map[uint64]wal.LogEnd) {
	w.o.MarksDroppedTail, w.o.NarrowsDroppedTail = func(wal.RecoveredShard) bool { return true }, true
	log, shards := w.open()
	ends := map[uint64]wal.LogEnd{}
	for _, s := range shards {
		for _, state := range s.State {
			if state.Key == wal.DroppedTailKey {
				ends[s.ID] = wal.ParseDroppedTail(state.Value)
			}
		}
	}
	return log, ends
}

// corruptText is in the payload or the value that dropLast corrupts.
const corruptText = "to be corrupted"

// dropLast makes an append the last write, and corrupts corruptText in it.
func (w *fixture) dropLast(log *wal.Log, a wal.Append) {
	w.append(log, a)
	w.kill(log)
	for _, name := range w.logFiles() {
		w.edit(name, func(b []byte) []byte {
			return bytes.ReplaceAll(b, []byte(corruptText), bytes.ToUpper([]byte(corruptText)))
		})
	}
}

func TestVerifiedHeadersNarrowTheMarks(t *testing.T) {
	value := []wal.State{{Key: "key", Value: []byte(corruptText)}}
	vote := wal.Append{Shard: 2, HardState: &wal.HardState{Term: 7, Vote: 1}, State: value}
	snapshot := wal.Append{Shard: 2, Compact: 9, Cut: true, State: value}
	for name, c := range map[string]struct {
		last wal.Append
		want map[uint64]wal.LogEnd
	}{
		"entry":    {entry(2, 2, 1, []byte(corruptText)), map[uint64]wal.LogEnd{2: {Term: 1, Index: 2}}},
		"vote":     {vote, map[uint64]wal.LogEnd{2: {Term: 7}}},
		"snapshot": {snapshot, map[uint64]wal.LogEnd{2: {Term: 1, Index: 9}}},
		"value":    {wal.Append{Shard: 2, State: value}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t)
			log := w.openWithThreeShards()
			w.append(log, wal.Append{Shard: 2, HardState: &wal.HardState{Term: 1}})
			w.dropLast(log, c.last)
			w.expectEnds(c.want)
		})
	}
}

func TestCorruptHeaderMarksAllShards(t *testing.T) {
	for _, position := range []int{0, 8, 60, 70, 90, 113} {
		w := newFixture(t)
		w.kill(w.openWithThreeShards())
		w.flipInLastGroup(position)
		w.expectEnds(map[uint64]wal.LogEnd{1: wal.UnknownEnd, 2: wal.UnknownEnd})
	}
}

func TestDroppedPayloadMarksItsLastEntry(t *testing.T) {
	w := newFixture(t)
	log, a := w.openWithThreeShards(), entry(2, 2, 1, []byte("abc"))
	a.Entries[0].Payload.Refer(0, 3, "missing", 0)
	w.append(log, a)
	w.append(log, entry(2, 3, 1))
	w.kill(log)
	w.expectEnds(map[uint64]wal.LogEnd{2: {Term: 1, Index: 3}})
}

func TestSecondDroppedWriteNeverLowersAMark(t *testing.T) {
	for _, terms := range [][]uint64{{1, 2}, {2, 1}} {
		w := newFixture(t)
		w.dropLast(w.openWithThreeShards(), entry(2, 2, terms[0], []byte(corruptText)))
		log, _ := w.openNarrow()
		w.append(log, entry(1, 2, 1)) // the marks are durable
		w.dropLast(log, entry(2, 2, terms[1], []byte(corruptText)))
		w.expectEnds(map[uint64]wal.LogEnd{2: {Term: 2, Index: 2}})
	}
}
