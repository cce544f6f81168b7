package wal_test

import (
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
