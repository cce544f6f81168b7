package store_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/diskspace"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/node/store/internal/diskhealth"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// volumeWorld is a single broker in the simulator, driven by an operator on another node.
type volumeWorld struct {
	world    *sim.World
	node     *sim.Node
	operator host.Host
	options  store.Options
	// acked are the values that partition 0 has acknowledged.
	acked []string
}

var twoVolumes = sim.WALLayout{OwnVolume: true}

func inVolumeWorld(seed uint64, layout sim.WALLayout, script func(w *volumeWorld) error) error {
	w := &volumeWorld{world: sim.New(seed, sim.Options{}), options: storetest.SmallOptions()}
	defer w.world.Close()
	w.options.WAL.FileSize, w.options.WAL.FirstFileSize = 32<<10, 16<<10
	w.node = w.world.AddNode("n1")
	w.node.SetWALLayout(layout)
	var err error
	w.world.AddNode("operator").Boot(func(h host.Host) {
		w.operator = h
		err = script(w)
		w.world.Stop()
	})
	failure := w.world.Run()
	return errors.Join(failure, err)
}

var errCrashed = errors.New("the process crashed")

// run runs a process until it returns or reaches the crash point, and then cuts the power unless it was killed.
func (w *volumeWorld) run(crash *sim.CrashPoint, process func(h host.Host) error) error {
	err, done := errCrashed, false
	w.node.Boot(func(h host.Host) {
		result := process(h)
		if w.node.Running() {
			err, done = result, true
		}
	})
	if crash != nil {
		w.node.Arm(*crash)
	}
	for !done && w.node.Running() {
		w.operator.Clock.Sleep(time.Millisecond)
	}
	if done {
		w.node.Crash(sim.Power)
	}
	return err
}

// serve is a process that opens the directory, checks that it has exactly the acknowledged values, and calls then.
func (w *volumeWorld) serve(then func(h host.Host, s *store.Set, topic *catalog.Topic) error) func(host.Host) error {
	return func(h host.Host) error {
		s, err := store.Open(h, w.options)
		if err != nil {
			return err
		}
		topic, err := storetest.MakeTopic(h, s, "events", 1)
		if err != nil {
			return err
		}
		got, err := storetest.Values(s, topic, 0)
		if err != nil || !slices.Equal(got, w.acked) {
			return fmt.Errorf("got %d values (%v), want the %d acknowledged ones", len(got), err, len(w.acked))
		}
		return then(h, s, topic)
	}
}

func (w *volumeWorld) produce(h host.Host, s *store.Set, topic *catalog.Topic, n int) error {
	for range n {
		value := fmt.Sprint(len(w.acked), strings.Repeat("x", 2000))
		p, err := storetest.Send(s, topic, 0, -1, partitiontest.Producer{}, value)
		if err != nil {
			return err
		}
		if r, ok := p.GetUntil(storetest.Deadline(h)); !ok || r.Error != wire.ErrNone {
			return fmt.Errorf("produce: got %+v (completed: %v), want success", r, ok)
		}
		w.acked = append(w.acked, value)
	}
	return nil
}

// producing is a process that produces n values and ends without a shutdown.
func (w *volumeWorld) producing(n int) func(host.Host) error {
	return w.serve(func(h host.Host, s *store.Set, topic *catalog.Topic) error { return w.produce(h, s, topic, n) })
}

// wantRefusal starts the broker on an image.
func (w *volumeWorld) wantRefusal(what string, image *sim.Image, want error) error {
	w.node.RestoreDisk(image)
	meta := string(w.node.Contents(datadir.MetaName))
	if err := w.run(nil, w.producing(0)); !errors.Is(err, want) {
		return fmt.Errorf("%s: got error %v, want %v", what, err, want)
	}
	if got := string(w.node.Contents(datadir.MetaName)); got != meta && !errors.Is(want, datadir.ErrWALOlder) {
		return fmt.Errorf("%s: got the meta file %q after the refusal, want %q", what, got, meta)
	}
	return nil
}

func forSeeds(t *testing.T, seeds uint64, check func(seed uint64) error) {
	t.Helper()
	for seed := range seeds {
		if err := check(seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestMismatchedVolumesAreRefused(t *testing.T) { forSeeds(t, 5, startWithMismatchedVolumes) }

func startWithMismatchedVolumes(seed uint64) error {
	return inVolumeWorld(seed, twoVolumes, func(w *volumeWorld) error {
		// Without checkpoints, only its token shows that the longer WAL of an abandoned run is the wrong one.
		w.options.CheckpointBytes, w.options.CheckpointEvery = 1<<30, time.Hour
		var foreign, earlierRun, sameRun, fork *sim.Image
		steps := []func(host.Host) error{w.producing(3), w.producing(3), w.producing(60)}
		for i, image := range []**sim.Image{&foreign, &earlierRun, &fork} {
			if err := w.run(nil, steps[i]); err != nil {
				return err
			}
			*image = w.node.CopyDisk()
			if i == 0 {
				w.node.ReplaceDisk()
				w.acked = nil
			}
		}
		w.node.RestoreDisk(earlierRun) // both volumes together are a valid state
		w.acked = w.acked[:3]
		err := w.run(nil, w.serve(func(h host.Host, s *store.Set, topic *catalog.Topic) error {
			sameRun = w.node.CopyDisk()
			if err := w.produce(h, s, topic, 5); err != nil {
				return err
			}
			return s.Close()
		}))
		if err != nil {
			return err
		}
		current := w.node.CopyDisk()
		return errors.Join(
			w.wantRefusal("no WAL", current.WithWALOf(nil), datadir.ErrWALMissing),
			w.wantRefusal("no data", (*sim.Image)(nil).WithWALOf(current), datadir.ErrWALForeign),
			w.wantRefusal("another broker's WAL", current.WithWALOf(foreign), datadir.ErrWALForeign),
			w.wantRefusal("WAL of an earlier run", current.WithWALOf(earlierRun), datadir.ErrWALOlder),
			w.wantRefusal("WAL from the same run", current.WithWALOf(sameRun), datadir.ErrWALOlder),
			w.wantRefusal("data of an earlier run", earlierRun.WithWALOf(current), datadir.ErrWALNewer),
			w.wantRefusal("data from the same run", sameRun.WithWALOf(current), datadir.ErrWALNewer),
			w.wantRefusal("WAL of an abandoned run", current.WithWALOf(fork), datadir.ErrWALOlder),
			w.wantRefusal("data of an abandoned run", fork.WithWALOf(current), datadir.ErrWALOlder),
		)
	})
}

func TestDataSnapshotWithoutLaterCheckpointLosesNothing(t *testing.T) {
	forSeeds(t, 3, func(seed uint64) error {
		return inVolumeWorld(seed, twoVolumes, func(w *volumeWorld) error {
			w.options.CheckpointBytes, w.options.CheckpointEvery, w.options.LargeBatch = 1<<30, time.Hour, 500
			var snapshot *sim.Image
			err := w.run(nil, w.serve(func(h host.Host, s *store.Set, topic *catalog.Topic) error {
				if err := errors.Join(w.produce(h, s, topic, 3), s.Checkpoint()); err != nil {
					return err
				}
				snapshot = w.node.CopyDisk()
				return w.produce(h, s, topic, 20)
			}))
			if err != nil {
				return err
			}
			w.node.RestoreDisk(snapshot.WithWALOf(w.node.CopyDisk()))
			return w.run(nil, w.producing(1))
		})
	})
}

func TestSegmentsNeverOutrunTheRecordedWAL(t *testing.T) { forSeeds(t, 5, restoreWALJustBeforeACrash) }

// restoreWALJustBeforeACrash restores a WAL snapshot that is so recent that only a segment write has followed it.
func restoreWALJustBeforeACrash(seed uint64) error {
	return inVolumeWorld(seed, twoVolumes, func(w *volumeWorld) error {
		w.options.CheckpointBytes, w.options.CheckpointEvery = 1<<30, time.Hour
		var snapshot, crashed *sim.Image
		err := w.run(nil, w.serve(func(h host.Host, s *store.Set, topic *catalog.Topic) error {
			snapshot = w.node.CopyDisk()
			if err := w.produce(h, s, topic, 6); err != nil {
				return err
			}
			written := func(name string) bool { return strings.HasSuffix(name, ".log") && len(w.node.Contents(name)) > 0 }
			for !slices.ContainsFunc(w.node.Files(), written) {
				h.Clock.Sleep(100 * time.Microsecond)
			}
			crashed = w.node.CopyDisk()
			return nil
		}))
		if err != nil {
			return err
		}
		return w.wantRefusal("WAL from before a segment write", crashed.WithWALOf(snapshot), datadir.ErrWALOlder)
	})
}

// everyCrash calls try for each crash point of some kinds, until it reports that the process ended before the point.
func everyCrash(try func(at sim.CrashPoint) (struck bool, err error)) error {
	for _, point := range []sim.Point{sim.PointSync, sim.PointName, sim.PointWrite} {
		for _, how := range []sim.End{sim.Power, sim.Kill} {
			for count, struck := uint64(1), true; struck; count++ {
				at := sim.CrashPoint{Point: point, Count: count, How: how}
				var err error
				if struck, err = try(at); err != nil {
					return fmt.Errorf("after %v: %w", at, err)
				}
			}
		}
	}
	return nil
}

func TestCrashWhilePairingIsNoMismatch(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	forSeeds(t, 2, crashWhilePairing)
}

// crashWhilePairing interrupts a first start, the first start after the WAL was moved by hand, and a later one.
func crashWhilePairing(seed uint64) error {
	return inVolumeWorld(seed, sim.WALLayout{}, func(w *volumeWorld) error {
		open := func(h host.Host) error {
			s, err := store.Open(h, w.options)
			if err != nil {
				return err
			}
			return s.Close()
		}
		for _, layout := range []sim.WALLayout{{}, twoVolumes, twoVolumes} {
			image, acked := w.node.CopyDisk(), w.acked
			w.node.SetWALLayout(twoVolumes)
			err := everyCrash(func(at sim.CrashPoint) (bool, error) {
				w.node.RestoreDisk(image)
				struck := errors.Is(w.run(&at, open), errCrashed)
				at.How = sim.Power
				_ = w.run(&at, open) // the next start shows any damage
				return struck, w.run(nil, w.producing(0))
			})
			w.node.RestoreDisk(image)
			w.node.SetWALLayout(layout)
			w.acked = acked
			if err = errors.Join(err, w.run(nil, w.producing(3))); err != nil {
				return err
			}
		}
		return nil
	})
}

func TestVolumesAreJudgedSeparately(t *testing.T) { forSeeds(t, 2, fillAndHangOneVolume) }

func fillAndHangOneVolume(seed uint64) error {
	for faulty, name := range []string{store.DataVolume, store.WALVolume} {
		err := inVolumeWorld(seed, sim.WALLayout{OwnVolume: true, Faulty: name == store.WALVolume},
			func(w *volumeWorld) error {
				w.options.ReserveHigh, w.options.ReserveLow = 1<<20, 1<<10
				return w.run(nil, w.serve(func(h host.Host, s *store.Set, topic *catalog.Topic) error {
					w.node.SetCapacity(w.node.Used() + 512<<10)
					h.Clock.Sleep(3 * diskspace.CheckEvery)
					if v := s.Volumes(); s.Space().Produce || !v[faulty].Full || v[1-faulty].Full {
						return fmt.Errorf("got %+v and %+v, want no produce requests, and only that volume full",
							s.Space(), v)
					}
					w.node.SetCapacity(0)
					h.Clock.Sleep(3 * diskspace.CheckEvery)
					w.node.HangDisk(sim.DiskWrites)
					if name == store.DataVolume { // acknowledgements do not wait for it
						if err := w.produce(h, s, topic, 1); err != nil {
							return err
						}
					}
					h.Clock.Sleep(diskhealth.ProbeEvery + s.StallTimeout() + 3*time.Second)
					v, disk := s.Volumes(), s.Disk()
					if !disk.Stalled || !v[faulty].Stalled || v[1-faulty].Stalled ||
						!strings.HasPrefix(disk.Detail, v[faulty].Dir+":") {
						return fmt.Errorf("got %+v and %+v, want only that volume stalled", disk, v)
					}
					w.node.HangDisk(0)
					return w.produce(h, s, topic, 1)
				}))
			})
		if err != nil {
			return fmt.Errorf("faulty %s volume: %w", name, err)
		}
	}
	return nil
}

// otherDirectory presents the directory "other" of a disk as a WAL directory.
type otherDirectory struct{ host.Disk }

func elsewhere(h host.Host) *host.WALDirectory {
	return &host.WALDirectory{Disk: otherDirectory{h.Disk}, Path: "/other"}
}

func inOther(name string) string {
	if rest, ok := strings.CutPrefix(name, host.WALName); ok {
		return ".other" + rest
	}
	return name
}

func (d otherDirectory) Create(name string, size int64, mode host.Mode) (host.File, error) {
	return d.Disk.Create(inOther(name), size, mode)
}
func (d otherDirectory) Open(name string, mode host.Mode) (host.File, error) {
	return d.Disk.Open(inOther(name), mode)
}
func (d otherDirectory) Rename(a, b string) error            { return d.Disk.Rename(inOther(a), inOther(b)) }
func (d otherDirectory) Remove(name string) error            { return d.Disk.Remove(inOther(name)) }
func (d otherDirectory) List(dir string) ([]string, error)   { return d.Disk.List(inOther(dir)) }
func (d otherDirectory) Mkdir(dir string) error              { return d.Disk.Mkdir(inOther(dir)) }
func (d otherDirectory) SyncDir(dir string) error            { return d.Disk.SyncDir(inOther(dir)) }
func (d otherDirectory) Lock(name string) (io.Closer, error) { return d.Disk.Lock(inOther(name)) }

// withWALOutside runs a process with wal.dir set, if outside is.
func withWALOutside(outside bool, process func(host.Host) error) func(host.Host) error {
	return func(h host.Host) error {
		if outside {
			h.WAL = elsewhere(h)
		}
		return process(h)
	}
}

// moving is the process that moves the WAL out of the data directory, or back.
func (w *volumeWorld) moving(out bool) func(host.Host) error {
	return func(h host.Host) error {
		from, to := &host.WALDirectory{Disk: h.Disk}, elsewhere(h)
		if !out {
			from, to = to, from
		}
		place, err := datadir.ReadWALPlace(h.Disk)
		if err != nil {
			return err
		}
		if place.DataDir != "" && place.WALDir == to.Path && place.MovedFrom == nil {
			from = to
		}
		h.WAL = from
		_, err = datadir.MoveWAL(h, w.options.WAL, "/data", to)
		return err
	}
}

// checkInterruptedMove checks that every way to start after an interrupted move refuses or has all records, and that the
// move can be completed.
func (w *volumeWorld) checkInterruptedMove(out bool) error {
	image := w.node.CopyDisk()
	if err := w.run(nil, w.moving(out)); err != nil {
		return fmt.Errorf("repeat the move: %w", err)
	}
	old := map[bool]string{true: "wal/", false: ".other/"}[out]
	if slices.ContainsFunc(w.node.Files(), func(name string) bool { return strings.HasPrefix(name, old) }) {
		return fmt.Errorf("got the files %v, want none in %s", w.node.Files(), old)
	}
	if err := w.run(nil, withWALOutside(out, w.producing(0))); err != nil {
		return fmt.Errorf("start after the move: %w", err)
	}
	for i, start := range []func(host.Host) error{w.producing(0), withWALOutside(true, w.producing(0)), w.olderRelease(0)} {
		w.node.RestoreDisk(image)
		if err := w.run(nil, start); err != nil && !strings.Contains(err.Error(), "write-ahead log") {
			return fmt.Errorf("start %d before the move is repeated: %w", i, err)
		}
	}
	return nil
}

func TestMoveSurvivesEveryInterruption(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	forSeeds(t, 2, interruptMoves)
}

func interruptMoves(seed uint64) error {
	return inVolumeWorld(seed, sim.WALLayout{}, func(w *volumeWorld) error {
		w.options.CheckpointBytes, w.options.CheckpointEvery = 1<<30, time.Hour
		for _, out := range []bool{true, false} {
			if err := w.run(nil, withWALOutside(!out, w.producing(5))); err != nil {
				return err
			}
			image := w.node.CopyDisk()
			err := everyCrash(func(at sim.CrashPoint) (bool, error) {
				w.node.RestoreDisk(image)
				return errors.Is(w.run(&at, w.moving(out)), errCrashed), w.checkInterruptedMove(out)
			})
			for free, full := int64(1), true; full && err == nil; free += 8 << 10 {
				w.node.RestoreDisk(image)
				w.node.Exhaust(free)
				full = errors.Is(w.run(nil, w.moving(out)), host.ErrNoSpace)
				w.node.SetCapacity(0)
				err = w.checkInterruptedMove(out)
			}
			w.node.RestoreDisk(image)
			if err = errors.Join(err, w.run(nil, w.moving(out))); err != nil {
				return fmt.Errorf("move out: %v: %w", out, err)
			}
		}
		return w.run(nil, w.producing(1))
	})
}

func TestMoveKeepsTheSourceIfTheCopyDiffers(t *testing.T) { forSeeds(t, 3, moveToAFaultyDisk) }

func moveToAFaultyDisk(seed uint64) error {
	return inVolumeWorld(seed, sim.WALLayout{}, func(w *volumeWorld) error {
		if err := w.run(nil, w.producing(5)); err != nil {
			return err
		}
		w.node.SetDiskFaults(sim.DiskFaults{Rot: 1, Only: func(name string) bool { return strings.HasPrefix(name, ".other/0") }})
		if err := w.run(nil, w.moving(true)); err == nil || !strings.Contains(err.Error(), "the copy differs") {
			return fmt.Errorf("got error %v, want one about a copy that differs", err)
		}
		return w.run(nil, w.producing(1))
	})
}
