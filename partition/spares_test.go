package partition_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/sim"
)

// onSpares runs steps on a log with file recycling enabled.
func onSpares(t testing.TB, steps func(x *spareLog) error) {
	t.Helper()
	if err := trySpares(steps); err != nil {
		t.Fatal(err)
	}
}

func trySpares(steps func(x *spareLog) error) error {
	for seed := range uint64(10) {
		w := sim.New(seed, sim.Options{})
		n := w.AddNode("n")
		n.Boot(func(h host.Host) {
			x := &spareLog{Host: h, node: n}
			x.shared = partition.NewShared(h, partition.Options{CacheBytes: 1, SmallestChunk: 4096, LargestChunk: 4096,
				SpareDir: "spare", SpareBytes: 4096, Writers: 1})
			x.shared.AllowSpares(1 << 20)
			var err error
			if x.Log, err = partition.Create(x.shared, "p", partition.ID{Topic: topic}, 0); err == nil {
				err = steps(x)
			}
			if err != nil {
				w.Fail(err)
			}
			w.Stop()
		})
		err := w.Run()
		w.Close()
		if err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
	}
	return nil
}

type spareLog struct {
	host.Host
	*partition.Log
	node   *sim.Node
	shared *partition.Shared
}

// fill appends count batches of 1000 bytes each to a new segment.
func (x *spareLog) fill(count int) error { return x.extend(count, true) }

func (x *spareLog) extend(count int, roll bool) error {
	for i := range count {
		b, err := batch.Encode(nil, batch.Header{BaseOffset: x.End(), ProducerID: batch.NoProducer, ProducerEpoch: -1,
			BaseSequence: batch.NoSequence},
			[]batch.Record{{Value: make([]byte, 1000-batch.HeaderSize-9), Timestamp: 1}}, nil)
		if err = errors.Join(err, x.Append(partition.Batch{Bytes: b, Wall: 1, Roll: roll && i == 0})); err != nil {
			return err
		}
	}
	x.Publish()
	return nil
}

// settle makes a checkpoint durable, and sleeps until the resulting deletions are done.
func (x *spareLog) settle() (partition.Checkpoint, error) {
	c, err := x.Checkpoint()
	if err = errors.Join(err, x.Disk.SyncAll()); err == nil {
		x.Checkpointed()
		x.Clock.Sleep(time.Second)
	}
	return c, err
}

// files lists the node's files with the given suffix as sorted "name:size" pairs.
func (x *spareLog) files(suffix string) string {
	var out []string
	for _, name := range x.node.Files() {
		if strings.HasSuffix(name, suffix) {
			out = append(out, fmt.Sprint(name, ":", len(x.node.Contents(name))))
		}
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

func (x *spareLog) want(what, suffix, want string) error {
	if got := x.files(suffix); got != want {
		return fmt.Errorf("%s: got files %q, want %q", what, got, want)
	}
	return nil
}

// retired fills two segments and deletes the first one.
func (x *spareLog) retired() error {
	err := x.fill(20)
	if err == nil {
		err = x.fill(20)
	}
	if err == nil {
		_, err = x.settle()
	}
	if err == nil {
		err = x.SetLogStart(20)
	}
	if err == nil {
		_, err = x.settle()
	}
	return err
}

// A new segment reuses the file of a deleted one, and truncates the stale bytes when it is rolled.
func TestSpareIsUsed(t *testing.T) {
	onSpares(t, useSpare)
}

func useSpare(x *spareLog) error {
	if err := errors.Join(x.retired(), x.want("after the deletion", ".spare", "spare/1.spare:20000"),
		x.fill(5)); err != nil {
		return err
	}
	if _, err := x.settle(); err != nil {
		return err
	}
	if err := errors.Join(x.want("after its new use", ".spare", ""),
		x.want("after its new use", ".log",
			"p/00000000000000000020.log:20000 p/00000000000000000040.log:20000")); err != nil {
		return err
	}
	x.Roll()
	if _, err := x.settle(); err != nil {
		return err
	}
	return x.want("after a roll", ".log", "p/00000000000000000020.log:20000 p/00000000000000000040.log:5000")
}

// Spares, and stale bytes in recycled files, are freed after the idle time, or at once if they exceed the limit.
func TestSpareExpires(t *testing.T) {
	for _, full := range []bool{false, true} {
		for _, used := range []bool{false, true} {
			onSpares(t, func(x *spareLog) error {
				err := x.retired()
				if err == nil && used {
					if err = x.fill(5); err == nil {
						_, err = x.settle()
					}
				}
				if err != nil {
					return err
				}
				if full {
					x.shared.AllowSpares(0)
				} else {
					x.Clock.Sleep(16 * time.Minute)
					x.shared.AllowSpares(1 << 20)
				}
				x.Clock.Sleep(time.Second)
				want := "p/00000000000000000020.log:20480" // the active segment is padded to whole blocks
				if used {
					want = "p/00000000000000000020.log:20000 p/00000000000000000040.log:8192"
				}
				return errors.Join(x.want("in the end", ".spare", ""), x.want("in the end", ".log", want))
			})
		}
	}
}

// A segment reuses a spare only if all offsets in the spare are below its base offset.
func TestSpareEndsBelow(t *testing.T) {
	onSpares(t, mixSpares)
}

func mixSpares(x *spareLog) error {
	if err := x.retired(); err != nil {
		return err
	}
	other := *x
	var err error
	if other.Log, err = partition.Create(x.shared, "q", partition.ID{Topic: topic, Index: 1}, 0); err != nil {
		return err
	}
	for _, want := range []string{"spare/1.spare:20000", "spare/1.spare:20000", ""} { // base offsets 0, 10 and 20
		if err = other.fill(10); err == nil {
			_, err = other.settle()
		}
		if err = errors.Join(err, x.want(fmt.Sprint("up to offset ", other.End()), ".spare", want)); err != nil {
			return err
		}
	}
	return nil
}

// A file with a second hard link is not recycled.
func TestSpareHasOneName(t *testing.T) {
	onSpares(t, shareSpare)
}

func shareSpare(x *spareLog) error {
	err := x.fill(20)
	if err == nil {
		_, err = x.settle()
	}
	if err == nil {
		err = x.fill(20)
	}
	if err == nil {
		_, err = x.settle()
	}
	if err == nil {
		err = x.Disk.(host.Linker).Link("p/00000000000000000000.log", "kept")
	}
	if err == nil {
		err = x.SetLogStart(20)
	}
	if err == nil {
		_, err = x.settle()
	}
	previous := x.node.Contents("kept")
	if err == nil {
		err = x.fill(20)
	}
	if err == nil {
		_, err = x.settle()
	}
	if err == nil && !slices.Equal(previous, x.node.Contents("kept")) {
		err = errors.New("the hard-linked file was overwritten, want it unchanged")
	}
	return err
}

// Writes to a recycled file do not extend the time for which it keeps deleted records.
func TestStaleBytesExpireDespiteWrites(t *testing.T) {
	onSpares(t, func(x *spareLog) error {
		err := x.retired()
		for i := 0; i < 2 && err == nil; i++ {
			x.Clock.Sleep(8 * time.Minute)
			if err = x.extend(5, i == 0); err == nil {
				_, err = x.settle()
			}
		}
		x.shared.AllowSpares(1 << 20)
		x.Clock.Sleep(time.Second)
		const want = "p/00000000000000000020.log:20000 p/00000000000000000040.log:12288"
		return errors.Join(err, x.want("16 minutes after the deletion", ".log", want))
	})
}

// Recovery keeps only those bytes of a recycled file that the checkpoint or the WAL refers to.
func TestStaleBytesDoNotOutlastRecovery(t *testing.T) {
	onSpares(t, func(x *spareLog) error {
		if err := errors.Join(x.retired(), x.fill(5)); err != nil {
			return err
		}
		c, err := x.settle()
		if err != nil {
			return err
		}
		o := partition.Options{ReferencedByWAL: map[string]int64{x.SegmentFile(): 8192}}
		_, err = partition.Open(partition.NewShared(x.Host, o), "p", c)
		const want = "p/00000000000000000020.log:20000 p/00000000000000000040.log:8192"
		return errors.Join(err, x.want("after recovery", ".log", want))
	})
}
