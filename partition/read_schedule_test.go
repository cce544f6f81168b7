package partition_test

import (
	"strings"
	"testing"
	"time"

	"millrace/internal/storage/iosched"
	"millrace/node/host"
	"millrace/node/host/machine"
	"millrace/partition"
)

// loadingDisk has files whose page cache holds everything below the end of the last load.
type loadingDisk struct {
	host.Disk
	loadedTo int64
}

func (d *loadingDisk) Open(name string, mode host.Mode) (host.File, error) {
	f, err := d.Disk.Open(name, mode)
	if err != nil || mode.Direct {
		return f, err
	}
	return loadingFile{f, d}, nil
}

type loadingFile struct {
	host.File
	disk *loadingDisk
}

func (f loadingFile) Cached(off, length int64) bool { return off+length <= f.disk.loadedTo }
func (f loadingFile) Load(off, length int64)        { f.disk.loadedTo = off + length }

// inlinePrefetches completes a prefetch before the read that starts it returns.
type inlinePrefetches struct{ host.Tasks }

func (t inlinePrefetches) Go(name string, run func()) {
	if strings.HasPrefix(name, "prefetch-") {
		run()
		return
	}
	t.Tasks.Go(name, run)
}

type stoppedClock struct {
	host.Clock
	now host.Instant
}

func (c *stoppedClock) Now() host.Instant { return c.now }

// schedulerAfterWrite returns a scheduler whose volume has just taken 30 ms for each foreground write.
func schedulerAfterWrite(h host.Host, bytes int64) *iosched.Scheduler {
	clock := &stoppedClock{Clock: h.Clock}
	h.Clock = clock
	s := iosched.New(h)
	for range 10 {
		write := s.Foreground(bytes)
		clock.now = clock.now.Add(30 * time.Millisecond)
		write.Done()
	}
	return s
}

func TestPrefetchCoversALargeFetchOnlyOnAFastVolume(t *testing.T) {
	const mib, fetchBytes = 1 << 20, 10 << 20
	for _, x := range []struct {
		volume                string
		writeBytes, low, high int64
	}{
		{"fast", 30 * mib, 20 * mib, 22 * mib},
		{"slow", mib / 8, 13 * mib, 15 * mib},
	} {
		t.Run(x.volume, func(t *testing.T) {
			h, wait, err := machine.New(machine.Options{Dir: t.TempDir()})
			if err != nil {
				t.Fatal(err)
			}
			defer wait()
			disk := &loadingDisk{Disk: h.Disk}
			h.Disk, h.Tasks = disk, inlinePrefetches{h.Tasks}
			writing := partition.NewShared(h, partition.Options{})
			defer writing.Close()
			written := create(t, writing)
			for offset := range int64(100) {
				add(t, written, offset, mib/4, false)
			}
			checkpoint, err := written.Checkpoint()
			written.Close()
			if err != nil {
				t.Fatal(err)
			}

			reading := partition.NewShared(h, partition.Options{Scheduler: schedulerAfterWrite(h, x.writeBytes)})
			defer reading.Close()
			l, err := partition.Open(reading, "p", checkpoint)
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			r, err := l.Read(0, fetchBytes, true)
			if err != nil {
				t.Fatal(err)
			}
			defer r.Release()
			if got := disk.loadedTo; got < x.low || got > x.high {
				t.Errorf("got %d loaded bytes after a fetch of %d, want %d to %d", got, fetchBytes, x.low, x.high)
			}
		})
	}
}
