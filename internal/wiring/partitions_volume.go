package wiring

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"millrace/internal/osfile"
)

const (
	// partitionsDir is the subdirectory of the data directory that has the segments.
	partitionsDir = "partitions"
	// partitionsVolume is a file in the data directory. It exists if partitionsDir was on a volume of its own at the last start.
	partitionsVolume = partitionsDir + ".volume"
)

// checkPartitionsVolume refuses a start without the volume of the partitions. Recovery would take their files for corrupt, and
// write new records below the mount point.
func checkPartitionsVolume(dir string) error {
	record, partitions := filepath.Join(dir, partitionsVolume), filepath.Join(dir, partitionsDir)
	if !exists(record) {
		return nil
	}
	_, err := os.Stat(filepath.Join(partitions, volumeMarker))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the volume of %s is not mounted: mount it, and start the broker; only if that volume is lost, "+
			"or you have moved its files, delete %s (see docs/disks.md)", partitions, record)
	}
	return err
}

// recordPartitionsVolume updates what the next checkPartitionsVolume expects.
func recordPartitionsVolume(dir string, mountOf func(path string) (mount, error)) error {
	record, partitions := filepath.Join(dir, partitionsVolume), filepath.Join(dir, partitionsDir)
	outer, outerErr := mountOf(dir)
	inner, innerErr := mountOf(partitions)
	// Only Linux lists its mounts. A directory without a meta file must stay empty.
	known := outerErr == nil && innerErr == nil && exists(filepath.Join(dir, "meta"))
	ownVolume := inner.id != outer.id
	switch {
	case !known || ownVolume == exists(record):
		return nil
	case !ownVolume:
		return os.Remove(record)
	}
	// The marker must be durable first, or a power failure could make the volume look absent.
	if err := createDurably(filepath.Join(partitions, volumeMarker)); err != nil {
		return err
	}
	return createDurably(record)
}

// createDurably creates an empty file, unless it exists.
func createDurably(path string) error {
	f, err := osfile.Open(path, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close(), osfile.SyncDir(filepath.Dir(path)))
}
