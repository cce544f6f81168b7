package wiring

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"millrace/internal/system/osfile"
	"millrace/node/host"
)

const (
	// partitionsDir is the subdirectory of the data directory that has the segments.
	partitionsDir = "partitions"
	// If partitionsDir is a volume of its own, volumeRecord in the data directory and volumeID on the volume have the same random text.
	volumeRecord = partitionsDir + ".volume"
	volumeID     = ".volume-id"
)

// partitionsVolume ties a data directory to the volume at its partitionsDir. On another directory, recovery would take the
// partitions for corrupt.
type partitionsVolume struct {
	dir     string
	mountOf func(path string) (mount, error)
}

// RecordPartitionsVolume must follow a successful start: a refused one may have had the wrong volume. It only logs a failure,
// since a full disk must not prevent the start.
func (o *Options) RecordPartitionsVolume(d host.Disk, log *slog.Logger) {
	if o.Disk != nil {
		return
	}
	if err := errors.Join(partitionsVolume{o.Dir, mountOf}.record(), recordPartitionsOwner(o.Dir, d)); err != nil {
		log.Warn("failed to record the volume of the partitions: the next start does not notice if it is missing", "error", err)
	}
}

func (v partitionsVolume) paths() (record, partitions, id string) {
	partitions = filepath.Join(v.dir, partitionsDir)
	return filepath.Join(v.dir, volumeRecord), partitions, filepath.Join(partitions, volumeID)
}

// isMounted reports whether the partitions are on a volume of their own. Only Linux can tell.
func (v partitionsVolume) isMounted() (mounted, known bool) {
	outer, outerErr := v.mountOf(v.dir)
	inner, innerErr := v.mountOf(filepath.Join(v.dir, partitionsDir))
	known = outerErr == nil && innerErr == nil
	return known && inner.id != outer.id, known
}

// check refuses a start without the recorded volume.
func (v partitionsVolume) check() error {
	record, partitions, id := v.paths()
	if !exists(record) {
		return nil
	}
	want, recordErr := os.ReadFile(record)
	got, err := os.ReadFile(id)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err := errors.Join(recordErr, err); err != nil {
		return fmt.Errorf("identify the volume of %s: %w", partitions, err)
	}
	mounted, known := v.isMounted()
	unmounted := known && !mounted
	if !unmounted && bytes.Equal(got, want) {
		return nil
	}
	return fmt.Errorf("the volume that this broker had at %s is not mounted there: mount it, and start the broker; only if it is lost, "+
		"or you have moved its files, delete %s (see docs/disks.md)",
		partitions, record)
}

// record writes what check expects, unless that exists or there is no such volume.
func (v partitionsVolume) record() error {
	record, _, id := v.paths()
	if mounted, _ := v.isMounted(); !mounted || exists(record) {
		return nil
	}
	// The id must be durable first, or a power failure could make the volume look like another.
	text := []byte(rand.Text() + "\n")
	if err := osfile.ReplaceDurably(id, text); err != nil {
		return err
	}
	return osfile.ReplaceDurably(record, text)
}
