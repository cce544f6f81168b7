package store_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/store"
	"millrace/sim"
	"millrace/wal"
)

// olderRelease is like producing, for a release that neither reads nor writes the pairing files.
func (w *volumeWorld) olderRelease(n int) func(host.Host) error {
	return func(h host.Host) error {
		h.Disk = withoutPairing{h.Disk}
		_ = h.Disk.Remove(datadir.DataPairingName) // it may not exist
		_ = h.Disk.Remove(datadir.WALPairingName)
		return w.producing(n)(h)
	}
}

// withoutPairing diverts the pairing files to hidden ones.
type withoutPairing struct{ host.Disk }

func diverted(name string) string {
	if strings.Contains(name, datadir.DataPairingName) {
		return ".ignored-" + strings.ReplaceAll(name, "/", "-")
	}
	return name
}

func (d withoutPairing) Open(name string, mode host.Mode) (host.File, error) {
	return d.Disk.Open(diverted(name), mode)
}
func (d withoutPairing) Create(name string, size int64, mode host.Mode) (host.File, error) {
	return d.Disk.Create(diverted(name), size, mode)
}
func (d withoutPairing) Remove(name string) error { return d.Disk.Remove(diverted(name)) }
func (d withoutPairing) Rename(a, b string) error { return d.Disk.Rename(diverted(a), diverted(b)) }

// copyWALOutside is a process that copies the WAL as an operator would.
func copyWALOutside(h host.Host) error {
	to := elsewhere(h).Disk
	names, err := datadir.ListWAL(h.Disk)
	if err = errors.Join(err, to.Mkdir(host.WALName), to.SyncDir("")); err != nil {
		return err
	}
	for _, name := range names {
		b, err := datadir.ReadSmallFile(h.Disk, host.WALName+"/"+name, 1<<20)
		if err = errors.Join(err, datadir.ReplaceFile(to, host.WALName+"/"+name, b)); err != nil {
			return err
		}
	}
	return nil
}

func (w *volumeWorld) contents() map[string]string {
	all := map[string]string{}
	for _, name := range w.node.Files() {
		if !strings.HasSuffix(name, datadir.LockName) {
			all[name] = string(w.node.Contents(name))
		}
	}
	return all
}

// wantUntouched runs a process that must fail with an error that contains text, and must change no file.
func (w *volumeWorld) wantUntouched(process func(host.Host) error, want error, text string) error {
	before := w.contents()
	err := w.run(nil, process)
	if !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
		return fmt.Errorf("got error %v, want %q with %q", err, want, text)
	}
	if !maps.Equal(w.contents(), before) {
		return fmt.Errorf("got changed files after %q, want none", err)
	}
	return nil
}

func TestStaleCopyOfASubdirectoryIsRefused(t *testing.T) {
	forSeeds(t, 2, func(seed uint64) error {
		return inVolumeWorld(seed, sim.WALLayout{}, func(w *volumeWorld) error {
			var running *sim.Image
			err := w.run(nil, w.olderRelease(3))
			unpaired := w.node.CopyDisk()
			err = errors.Join(err, w.run(nil, w.producing(3)), w.run(nil, copyWALOutside))
			stopped := w.node.CopyDisk()
			err = errors.Join(err, w.wantUntouched(withWALOutside(true, w.producing(0)), datadir.ErrWALMoving, "last used wal: keep that"))
			err = errors.Join(err, w.run(nil, w.producing(3)))
			crashed := w.node.CopyDisk()
			err = errors.Join(err, w.wantUntouched(withWALOutside(true, w.producing(0)), datadir.ErrWALOlder, "which was last in wal"))
			err = errors.Join(err, w.run(nil, w.serve(func(h host.Host, s *store.Set, topic *catalog.Topic) error {
				running = w.node.CopyDisk()
				return errors.Join(w.produce(h, s, topic, 3), s.Close())
			})))
			closed := w.node.CopyDisk()
			for _, layout := range []sim.WALLayout{twoVolumes, {}} {
				w.node.SetWALLayout(layout)
				w.node.RestoreDisk(crashed.WithWALOf(stopped))
				err = errors.Join(err, w.wantUntouched(w.producing(0), datadir.ErrWALOlder, "use the current WAL"))
				w.node.RestoreDisk(closed.WithWALOf(running))
				err = errors.Join(err, w.wantUntouched(w.producing(0), datadir.ErrWALOlder, "use the current WAL"))
				w.node.RestoreDisk(crashed.WithWALOf(unpaired))
				err = errors.Join(err, w.wantUntouched(w.producing(0), datadir.ErrWALUnpaired, "older than the data directory"))
			}
			w.node.RestoreDisk(stopped) // a whole directory can be restored, and rolled back and forward
			w.acked = w.acked[:6]
			return errors.Join(err, w.run(nil, w.producing(1)), w.run(nil, w.olderRelease(20)), w.run(nil, w.producing(1)))
		})
	})
}

func TestCrashWhilePairingASubdirectoryIsNoMismatch(t *testing.T) {
	forSeeds(t, 1, func(seed uint64) error {
		return inVolumeWorld(seed, sim.WALLayout{}, func(w *volumeWorld) error {
			if err := w.run(nil, w.olderRelease(3)); err != nil {
				return err
			}
			image := w.node.CopyDisk()
			return everyCrash(func(at sim.CrashPoint) (bool, error) {
				w.node.RestoreDisk(image)
				err := w.run(&at, w.serve(func(_ host.Host, s *store.Set, _ *catalog.Topic) error { return s.Close() }))
				return errors.Is(err, errCrashed), w.run(nil, w.producing(0))
			})
		})
	})
}

func TestDeletedPairingFileIsNamed(t *testing.T) {
	for _, names := range [][2]string{{datadir.DataPairingName, datadir.WALPairingName}, {datadir.WALPairingName, datadir.DataPairingName}} {
		remove := func(name string) func(host.Host) error {
			return func(h host.Host) error {
				disk := h.Disk
				if name == datadir.WALPairingName {
					disk = datadir.WALDisk(h)
				}
				return errors.Join(disk.Remove(name), disk.SyncDir(datadir.ParentOf(name)))
			}
		}
		err := inVolumeWorld(1, twoVolumes, func(w *volumeWorld) error {
			return errors.Join(
				w.run(nil, w.producing(3)), w.run(nil, remove(names[0])),
				w.wantUntouched(w.producing(0), datadir.ErrWALUnpaired, names[1]+" too"),
				w.run(nil, remove(names[1])), w.run(nil, w.producing(1)),
			)
		})
		if err != nil {
			t.Errorf("without %s: %v", names[0], err)
		}
	}
}

func TestMoveIsRepeatedAfterARunOnTheOldWAL(t *testing.T) {
	forSeeds(t, 1, func(seed uint64) error {
		return afterInterruptedMoves(seed, true, func(w *volumeWorld) (bool, error) {
			if w.run(nil, w.producing(2)) != nil {
				return false, nil // the move has switched
			}
			return true, errors.Join(w.run(nil, w.moving(true)), w.run(nil, withWALOutside(true, w.producing(0))))
		})
	})
}

func TestMoveKeepsACopyThatAnOlderReleaseHasUsed(t *testing.T) {
	forSeeds(t, 1, func(seed uint64) error {
		return afterInterruptedMoves(seed, false, func(w *volumeWorld) (bool, error) {
			if !slices.Contains(w.node.Files(), ".other/pairing") || w.run(nil, w.olderRelease(2)) != nil {
				return false, nil // the move is as good as complete, or the copy is incomplete
			}
			if err := w.run(nil, w.moving(false)); err != nil && !strings.Contains(err.Error(), "nothing was deleted") {
				return true, fmt.Errorf("got error %v, want one that says that nothing was deleted", err)
			}
			return true, w.run(nil, w.olderRelease(0))
		})
	})
}

// afterInterruptedMoves calls try after each crash of a move that leaves a log file in the target. It must apply to some.
func afterInterruptedMoves(seed uint64, out bool, try func(w *volumeWorld) (applies bool, err error)) error {
	return inVolumeWorld(seed, sim.WALLayout{}, func(w *volumeWorld) error {
		if err := w.run(nil, withWALOutside(!out, w.producing(5))); err != nil {
			return err
		}
		image, acked, tried := w.node.CopyDisk(), w.acked, false
		copied := func(name string) bool {
			base, ok := strings.CutPrefix(name, map[bool]string{true: ".other/", false: "wal/"}[out])
			return ok && wal.IsLogFile(base)
		}
		err := everyCrash(func(at sim.CrashPoint) (bool, error) {
			w.node.RestoreDisk(image)
			w.acked = acked
			struck := errors.Is(w.run(&at, w.moving(out)), errCrashed)
			if !struck || !slices.ContainsFunc(w.node.Files(), copied) {
				return struck, nil
			}
			applies, err := try(w)
			tried = tried || applies
			return true, err
		})
		if err == nil && !tried {
			return errors.New("got no crash that the test applies to, want some")
		}
		return err
	})
}
