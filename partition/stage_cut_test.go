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

// stagedFixture is a log whose segment has two staged and synced batches after its end.
type stagedFixture struct {
	disk   partition.Checkpoint
	staged [2][]byte
	file   string
	end    int64 // file position at which the staged batches begin
}

// runBoots runs each step in a new boot of one node, with a power failure after each.
func runBoots(steps ...func(host.Host) error) error { return runBootsWithSeed(1, steps...) }

func runBootsWithSeed(seed uint64, steps ...func(host.Host) error) error {
	w := sim.New(seed, sim.Options{})
	defer w.Close()
	n := w.AddNode("n")
	w.AddNode("control").Boot(func(h host.Host) {
		for _, step := range steps {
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

func largeBatch(base int64) []byte {
	b, _ := batch.Encode(nil, batch.Header{BaseOffset: base, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1},
		[]batch.Record{{Timestamp: 1, Value: bytes.Repeat([]byte{byte(base)}, 20000)}}, nil)
	return b
}

// begin creates the log with one checkpointed batch, and stages two more.
func (x *stagedFixture) begin(h host.Host) (*partition.Log, error) {
	l, err := partition.Create(partition.NewShared(h, partition.Options{}), "p", partition.ID{Topic: topic}, 0)
	if err == nil {
		err = l.Append(partition.Batch{Bytes: largeBatch(0)})
	}
	if err == nil {
		err = x.save(h, l)
	}
	if err != nil {
		return nil, err
	}
	return l, x.stage(h, l)
}

// stage stages and syncs two batches.
func (x *stagedFixture) stage(h host.Host, l *partition.Log) error {
	x.file, x.end = l.SegmentFile(), x.disk.Segments[0].Bytes
	for i := range x.staged {
		x.staged[i] = largeBatch(int64(i) + l.End())
		if _, ok := l.Stage(x.staged[i]); !ok {
			return fmt.Errorf("batch %d is not staged", i+1)
		}
	}
	done := host.NewFuture[error](h.Tasks)
	l.SyncStaged(func(err error) { done.Set(err) })
	return done.Get()
}

// open recovers the log. needed is whether the WAL refers to the staged batches.
func (x *stagedFixture) open(h host.Host, needed bool) (*partition.Log, error) {
	referenced := map[string]int64{}
	if needed {
		referenced[x.file] = (x.end + int64(len(x.staged[0])+len(x.staged[1]))) &^ (host.Align - 1)
	}
	return partition.Open(partition.NewShared(h, partition.Options{ReferencedByWAL: referenced}), "p", x.disk)
}

// save makes a checkpoint durable.
func (x *stagedFixture) save(h host.Host, l *partition.Log) (err error) {
	if x.disk, err = l.Checkpoint(); err == nil {
		err = h.Disk.SyncAll()
	}
	if err == nil {
		l.Checkpointed()
		_, err = l.BeginCheckpoint().Wait() // wait for the truncations that Checkpointed queued
	}
	return err
}

// size checks that the staged bytes have been truncated from the file if cut is true, and are still there otherwise.
func (x *stagedFixture) size(h host.Host, cut bool) error {
	f, err := h.Disk.Open(x.file, host.Mode{ReadOnly: true})
	if err != nil {
		return err
	}
	defer f.Close()
	if size, err := f.Size(); err != nil || (size == x.end) != cut {
		return fmt.Errorf("got a file of %d bytes whose batches end at %d (%v), want truncated = %v", size, x.end, err, cut)
	}
	return nil
}

// jump installs a manifest that ends one offset after the log, which rolls the segment and leaves a hole.
func (x *stagedFixture) jump(l *partition.Log) error {
	m := l.Manifest()
	m.End++
	l.ClearStaged()
	return l.Install(m, false)
}

// Staged batches that a manifest supersedes are truncated after ReleaseStaged and a checkpoint, even without more
// appends.
func TestUncommittedBatchesAreTruncated(t *testing.T) {
	if err := cutLeftover(); err != nil {
		t.Error(err)
	}
}

func cutLeftover() error {
	var x stagedFixture
	return runBoots(func(h host.Host) error {
		l, err := x.begin(h)
		if err == nil {
			err = x.jump(l)
		}
		if err == nil {
			err = x.size(h, false) // the WAL still refers to the staged batches
		}
		l.ReleaseStaged()
		if err == nil {
			err = x.save(h, l)
		}
		if err == nil {
			err = x.size(h, true)
		}
		return err
	})
}

// If the power fails before a deferred truncation, Open performs it.
func TestOpenCompletesPendingTruncation(t *testing.T) {
	var x stagedFixture
	err := runBoots(func(h host.Host) error {
		l, err := x.begin(h)
		if err == nil {
			err = x.jump(l)
		}
		if err == nil {
			err = x.save(h, l)
		}
		return err
	}, func(h host.Host) error {
		_, err := x.open(h, false)
		if err == nil {
			err = x.size(h, true)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// Recovery skips a corrupt staged batch. The staged batch after it must stay in the file until it has been replayed.
func TestSkippedBatchLeavesTheNext(t *testing.T) {
	if err := skipOne(); err != nil {
		t.Error(err)
	}
}

func skipOne() error {
	var x stagedFixture
	return runBoots(func(h host.Host) error {
		_, err := x.begin(h)
		return err
	}, func(h host.Host) error {
		l, err := x.open(h, true)
		if err != nil {
			return err
		}
		damaged, _ := batch.Parse(x.staged[0])
		if err = l.Skip(damaged, 1); err == nil {
			err = x.save(h, l)
		}
		if err == nil {
			err = x.size(h, false)
		}
		if err == nil {
			err = l.Append(partition.Batch{Bytes: x.staged[1]})
		}
		l.Replayed()
		l.ReleaseStaged()
		if err == nil {
			err = x.save(h, l)
		}
		if err == nil {
			err = x.size(h, true)
		}
		return err
	})
}
