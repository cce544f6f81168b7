package partition_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/sim"
)

// A staged and synced batch must survive two power failures. The second shows that the first recovery did not truncate
// it.
func TestStagedBatchSurvivesStarts(t *testing.T) {
	if err := stageAndStart(); err != nil {
		t.Fatal(err)
	}
}

func stageAndStart() error {
	w := sim.New(1, sim.Options{})
	defer w.Close()
	n, id := w.AddNode("n"), partition.ID{Topic: topic}
	encode := func(base int64, size int) []byte {
		b, _ := batch.Encode(nil, batch.Header{BaseOffset: base, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1},
			[]batch.Record{{Timestamp: 1, Value: bytes.Repeat([]byte{7}, size)}}, nil)
		return b
	}
	var c partition.Checkpoint
	var file string
	var at, end int64
	large := encode(1, 20000)
	begin := func(h host.Host) error {
		l, err := partition.Create(partition.NewShared(h, partition.Options{}), "p", id, 0)
		if err == nil {
			err = l.Append(partition.Batch{Bytes: encode(0, 100)})
		}
		if err == nil {
			c, err = l.Checkpoint()
		}
		if err == nil {
			err = h.Disk.SyncAll()
		}
		if err != nil {
			return err
		}
		l.Checkpointed()
		if !l.SegmentListed() {
			return fmt.Errorf("a segment that a durable checkpoint names is not listed")
		}
		at, _ = l.Stage(large)
		done := host.NewFuture[error](h.Tasks)
		file, end = l.SegmentFile(), l.SyncStaged(func(err error) { done.Set(err) })
		return done.Get()
	}
	again := func(h host.Host) error {
		f, err := h.Disk.Open(file, host.Mode{ReadOnly: true})
		if err != nil {
			return err
		}
		first := (at + host.Align - 1) &^ (host.Align - 1)
		b := make([]byte, end-first)
		if _, err := f.ReadAt(b, first); err != nil || !bytes.Equal(b, large[first-at:end-at]) {
			return fmt.Errorf("the staged batch is not in %s from %d to %d: %v", file, first, end, err)
		}
		f.Close()
		o := partition.Options{ReferencedByWAL: map[string]int64{file: end}}
		_, err = partition.Open(partition.NewShared(h, o), "p", c)
		if err == nil {
			err = h.Disk.SyncAll()
		}
		return err
	}
	w.AddNode("control").Boot(func(h host.Host) {
		for _, step := range []func(host.Host) error{begin, again, again} {
			over := false
			n.Boot(func(h host.Host) {
				if err := step(h); err != nil {
					w.Fail(err)
				}
				over = true
			})
			for !over {
				h.Clock.Sleep(time.Millisecond)
			}
			n.Crash(sim.Power)
		}
		w.Stop()
	})
	return w.Run()
}
