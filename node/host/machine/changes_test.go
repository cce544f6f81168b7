package machine

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"millrace/node/host"
)

func lockedDisk(t *testing.T, dir string) (*disk, io.Closer) {
	t.Helper()
	withoutSyncfs(t)
	d, err := openDisk(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.close)
	lock, err := d.Lock("lock")
	if err != nil {
		t.Fatal(err)
	}
	return d, lock
}

// wantWriteBacks checks how many files and directories a change and the SyncAll after it write back.
func wantWriteBacks(t *testing.T, d *disk, what string, want int64, change func() error) {
	t.Helper()
	before := d.changes.writeBacks.Load()
	if err := errors.Join(change(), d.SyncAll()); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	if got := d.changes.writeBacks.Load() - before; got != want {
		t.Errorf("%s: got %d write-backs, want %d", what, got, want)
	}
	if got, want := d.changes.flushed, d.changes.writeBacks.Load(); got != want {
		t.Errorf("%s: got %d write-backs before the last flush of the drive, want all %d", what, got, want)
	}
}

func nothing() error { return nil }

func TestSyncAllSyncsWhatChanged(t *testing.T) {
	d, lock := lockedDisk(t, tempDir(t))
	defer lock.Close()
	wantWriteBacks(t, d, "the first sync", 2, nothing)
	files := make([]host.File, 10)
	wantWriteBacks(t, d, "ten files in their directories", 21, func() (err error) {
		for i := range files {
			err = errors.Join(err, d.Mkdir(fmt.Sprint(i)))
			f, createErr := d.Create(fmt.Sprint(i, "/f"), 0, host.Mode{})
			files[i], err = f, errors.Join(err, createErr)
		}
		return err
	})
	write := func(i int) error { return files[i].WriteAt(0, []byte("x")) }
	wantWriteBacks(t, d, "no change", 0, nothing)
	wantWriteBacks(t, d, "a write", 1, func() error { return write(0) })
	wantWriteBacks(t, d, "a truncation", 1, func() error { return files[0].Truncate(0) })
	wantWriteBacks(t, d, "a synced write", 0, func() error { return errors.Join(write(0), files[0].Sync()) })
	wantWriteBacks(t, d, "closing an unchanged file", 0, files[1].Close)
	wantWriteBacks(t, d, "a write to a file that is closed and renamed", 3, func() error {
		return errors.Join(write(2), files[2].Close(), d.Rename("2/f", "3/g"))
	})
	wantWriteBacks(t, d, "a link", 1, func() error { return d.Link("3/g", "4/g") })
	wantWriteBacks(t, d, "a removed directory", 2, func() error { return errors.Join(d.Remove("1/f"), d.Remove("1")) })
	for _, f := range files {
		f.Close()
	}
}

func TestSyncAllSyncsWhatAKilledProcessLeft(t *testing.T) {
	dir := tempDir(t)
	d, held := lockedDisk(t, dir)
	wantWriteBacks(t, d, "a new directory", 3, func() error { return d.Mkdir("d") })
	held.Close()

	d, held = lockedDisk(t, dir)
	wantWriteBacks(t, d, "after a clean stop", 0, nothing)
	unlockFile(held.(*lock).file)
	held.(*lock).file.Close()

	d, held = lockedDisk(t, dir)
	defer held.Close()
	wantWriteBacks(t, d, "after a kill", 3, nothing)
}
