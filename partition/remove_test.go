package partition_test

import (
	"errors"
	"fmt"
	"testing"

	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/sim"
)

// A dropped segment keeps its size while it is pinned, and is then truncated in steps. At shutdown it is deleted at
// once.
func TestLargeFilesAreDeletedInPieces(t *testing.T) {
	for seed := range uint64(20) {
		for _, stops := range []bool{false, true} {
			w := sim.New(seed, sim.Options{})
			w.AddNode("n").Boot(func(h host.Host) {
				if err := deleteInPieces(h, stops); err != nil {
					w.Fail(err)
				}
				w.Stop()
			})
			err := w.Run()
			w.Close()
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
	}
}

func deleteInPieces(h host.Host, stops bool) error {
	const chunk, piece, count = 4096, 4 * 4096, 200
	s := partition.NewShared(h, partition.Options{CacheBytes: 1, LargestChunk: chunk})
	l, err := partition.Create(s, "p", partition.ID{Topic: topic}, 0)
	if err != nil {
		return err
	}
	for i := range int64(count) {
		b, err := batch.Encode(nil, batch.Header{BaseOffset: i, ProducerID: batch.NoProducer, ProducerEpoch: -1,
			BaseSequence: batch.NoSequence}, []batch.Record{{Value: make([]byte, 1000), Timestamp: i}}, nil)
		if err = errors.Join(err, l.Append(partition.Batch{Bytes: b, Wall: 1})); err != nil {
			return err
		}
	}
	l.Publish()
	if _, err := l.Checkpoint(); err != nil {
		return err
	}
	whole := sizeOf(h)
	r, err := l.Read(0, 5000, true)
	if err != nil {
		return err
	}
	l.Drop()
	l.Checkpointed()
	h.Clock.Sleep(1e9)
	if now := sizeOf(h); now != whole || whole < 10*piece {
		return fmt.Errorf("the pinned file has %d of %d bytes, want all, and at least %d", now, whole, 10*piece)
	}
	r.Release()
	steps := 0
	for size := whole; ; h.Clock.Sleep(1e6) {
		now := sizeOf(h)
		if now < 0 {
			break
		}
		if size-now > piece {
			return fmt.Errorf("the file shrank by %d bytes in one step, want at most %d", size-now, piece)
		}
		if now < size {
			steps++
		}
		size = now
		if stops && steps == 2 {
			l.Close()
			began := h.Clock.Now()
			s.Close()
			if took := h.Clock.Now().Sub(began); took > 100e6 || sizeOf(h) >= 0 {
				return fmt.Errorf("Close took %v and left %d bytes, want at most 100ms and no file", took, sizeOf(h))
			}
			return nil
		}
	}
	if steps < 10 {
		return fmt.Errorf("got %d truncation steps, want at least 10", steps)
	}
	l.Close()
	s.Close()
	return nil
}

// sizeOf returns the size of the first segment, -1 when it is gone.
func sizeOf(h host.Host) int64 {
	f, err := h.Disk.Open("p/00000000000000000000.log", host.Mode{ReadOnly: true})
	if err != nil {
		return -1
	}
	defer f.Close()
	n, err := f.Size()
	if err != nil {
		return -1
	}
	return n
}

func TestDeletionKeepsUpWithWrites(t *testing.T) {
	if err := runDeletionUnderLoad(1); err != nil {
		t.Error(err)
	}
}

func runDeletionUnderLoad(seed uint64) error {
	w := sim.New(seed, sim.Options{})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		if err := deleteUnderLoad(h); err != nil {
			w.Fail(err)
		}
		w.Stop()
	})
	return w.Run()
}

// deleteUnderLoad writes a log at about five times the minimum rate of deletion, and drops it. It must be gone when another
// log has reached the same size.
func deleteUnderLoad(h host.Host) error {
	s := partition.NewShared(h, partition.Options{CacheBytes: 1, LargestChunk: 4096})
	for index, dir := range []string{"p", "q"} {
		l, err := partition.Create(s, dir, partition.ID{Topic: topic, Index: int32(index)}, 0)
		if err != nil {
			return err
		}
		for i := range int64(500) {
			b, err := batch.Encode(nil, batch.Header{BaseOffset: i, ProducerID: batch.NoProducer, ProducerEpoch: -1,
				BaseSequence: batch.NoSequence}, []batch.Record{{Value: make([]byte, 8000)}}, nil)
			if err != nil {
				return err
			}
			if err := l.Append(partition.Batch{Bytes: b, Wall: 1}); err != nil {
				return err
			}
			l.Publish()
			h.Clock.Sleep(1e6)
		}
		if _, err := l.Checkpoint(); err != nil {
			return err
		}
		l.Drop()
		l.Checkpointed()
	}
	if size := sizeOf(h); size >= 0 {
		return fmt.Errorf("the dropped segment still has %d bytes, want it deleted", size)
	}
	return nil
}
