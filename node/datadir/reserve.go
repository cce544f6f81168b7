package datadir

import (
	"errors"
	"fmt"
	"log/slog"

	"millrace/node/host"
)

// ReserveName is a file that only occupies space. If another program fills the disk, the node deletes this file in
// order to start; otherwise it could not even run to delete topics.
const ReserveName = "reserve"

// WALReserveName is the reserve file of a volume that only the WAL uses.
const WALReserveName = host.WALName + "/" + ReserveName

// WantedReserve returns the target size of the reserve file on a disk of total bytes. It approximates the most segment
// data that a node buffers in memory, which a start after a crash must write again.
func WantedReserve(total int64) int64 { return min(128<<20, total/32) &^ (host.Align - 1) }

// inodesToStart is how many files a start creates before it can delete any: the next meta file, and a WAL file.
const inodesToStart = 2

// useReserve deletes the reserve file at startup if less than its target size is free, or if its inode is needed. The directory must be locked.
func useReserve(disk host.Disk, name string, log *slog.Logger) error {
	usage, err := disk.Usage()
	if err != nil {
		return fmt.Errorf("get the free disk space: %w", err)
	}
	hasInodes := usage.Inodes == 0 || usage.FreeInodes >= inodesToStart
	if usage.Free >= WantedReserve(usage.Total) && hasInodes {
		return nil
	}
	err = disk.Remove(name)
	if errors.Is(err, host.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("release the reserve file: %w", err)
	}
	log.Warn("the disk is full; released the reserve file to start", "file", name, "free MiB", usage.Free>>20)
	return nil
}
