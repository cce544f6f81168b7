package partition_test

import (
	"bytes"
	"math"
	"runtime"
	"testing"

	"millrace/internal/base/level"
	"millrace/partition"
)

func TestCheckpointDoesNotCopyUnchangedSegments(t *testing.T) {
	const segments, wholeBytes = 300, 1 << 10
	_, shared, _ := onMachine(t, partition.Options{})
	l := create(t, shared)
	defer l.Close()
	for range segments {
		add(t, l, l.End(), 100, true)
	}
	var chain partition.CheckpointChain
	parts := map[int][]byte{}
	least := uint64(math.MaxUint64)
	for step := range 20 {
		add(t, l, l.End(), 100, step%5 == 4)
		if step%7 == 6 {
			if err := l.SetLogStart(int64(step)); err != nil {
				t.Fatal(err)
			}
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		pending := l.BeginCheckpoint()
		image, err := pending.WaitImage()
		if err != nil {
			t.Fatal(err)
		}
		update := chain.Next(image, level.Eleven, wholeBytes)
		l.Checkpointed()
		runtime.ReadMemStats(&after)
		least = min(least, after.TotalAlloc-before.TotalAlloc)

		for i, part := range update.Parts {
			parts[update.First+i] = part
		}
		got, _, err := partition.DecodeChain(update.Head, func(n int) []byte { return parts[n] })
		want := l.Record()
		if err != nil || !bytes.Equal(got.Encode(nil, level.Eleven), want.Encode(nil, level.Eleven)) {
			t.Fatalf("step %d: got %+v, %v, want %+v", step, got, err, want)
		}
		if len(got.Segments) != l.View().Segments() {
			t.Fatalf("step %d: got %d segments, want %d", step, len(got.Segments), l.View().Segments())
		}
	}
	if limit := uint64(segments * partition.SegmentStateBytes); least > limit {
		t.Errorf("got %d allocated bytes for the cheapest checkpoint, want at most %d", least, limit)
	}
}
