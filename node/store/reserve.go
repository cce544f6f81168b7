package store

import (
	"errors"
	"fmt"
	"log/slog"

	"millrace/node/host"
)

// reserveName is a file that only occupies space. If another program fills the disk, the node deletes this file in
// order to start; otherwise it could not even run to delete topics.
const reserveName = "reserve"

// walReserveName is the reserve file of a volume that only the WAL uses.
const walReserveName = host.WALName + "/" + reserveName

// reserveFile is the reserve file of one volume.
type reserveFile struct {
	disk host.Disk
	name string
	// bytes is its size.
	bytes *host.Counter
}

// wantedReserve returns the target size of the reserve file on a disk of total bytes. It approximates the most segment
// data that a node buffers in memory, which a start after a crash must write again.
func wantedReserve(total int64) int64 { return min(128<<20, total/32) &^ (host.Align - 1) }

// inodesToStart is how many files a start creates before it can delete any: the next meta file, and a WAL file.
const inodesToStart = 2

// useReserve deletes the reserve file at startup if less than its target size is free, or if its inode is needed. The directory must be locked.
func useReserve(disk host.Disk, name string, log *slog.Logger) error {
	usage, err := disk.Usage()
	if err != nil {
		return fmt.Errorf("get the free disk space: %w", err)
	}
	hasInodes := usage.Inodes == 0 || usage.FreeInodes >= inodesToStart
	if usage.Free >= wantedReserve(usage.Total) && hasInodes {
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

// errSegmentWrite describes a failed write of segments. On a full disk it gives the remedy, because a start that has more
// to replay than the reserve file held fails in the same way each time.
func errSegmentWrite(err error) error {
	if errors.Is(err, host.ErrNoInodes) {
		return fmt.Errorf("write segments: %w: the write-ahead log keeps the records; free inodes on the data volume (see `df -i`) by "+
			"removing other programs' files, or enlarge it, and start again; each partition needs up to three; "+
			"delete none of the broker's files", err)
	}
	if !errors.Is(err, host.ErrNoSpace) {
		return fmt.Errorf("write segments: %w", err)
	}
	return fmt.Errorf("write segments: %w: the write-ahead log keeps the records; remove other programs' files from the data volume, "+
		"or enlarge it, and start again; at most the size of the WAL is needed; if a disk quota is exceeded, raise that; "+
		"delete none of the broker's files", err)
}

// keepReserve maintains the reserve file of each volume. It does nothing if Options.ReserveHigh is set, which must then cover startup too.
func (s *spaceMonitor) keepReserve() {
	if s.o.ReserveHigh != 0 {
		return
	}
	s.reserve.keep(s.host.Log)
	if s.walVolume != nil {
		s.walVolume.reserve.keep(s.host.Log)
	}
}

// keep creates the file, with at most half of the free space, and enlarges it once there is space for its target size.
func (r *reserveFile) keep(log *slog.Logger) {
	disk := r.disk
	usage, err := disk.Usage()
	if err != nil {
		return // check reports the error
	}
	have, want := r.bytes.Load(), wantedReserve(usage.Total)
	if have >= want || (have > 0 && usage.Free < 2*want) {
		return
	}
	if usage.FreeInodes < inodeReserve(usage, maxWALInodeReserve) {
		return // the file would take an inode that the WAL or a segment needs
	}
	size := min(want, (usage.Free+have)/2) &^ (host.Align - 1)
	r.bytes.Add(-have)
	if err = disk.Remove(r.name); err == nil || errors.Is(err, host.ErrNotExist) {
		var f host.File
		if f, err = disk.Create(r.name, size, host.Mode{}); err == nil {
			err = f.Close()
		}
	}
	if err != nil {
		log.Warn("cannot create the reserve file for starting on a full disk", "reason", err)
		return
	}
	r.bytes.Add(size)
}

// release deletes the file, and reports whether it existed. keep creates it again when there is space.
func (r *reserveFile) release() bool {
	if r.disk.Remove(r.name) != nil {
		return false
	}
	r.bytes.Add(-r.bytes.Load())
	return true
}

// findReserve records the sizes of the reserve files that an earlier run left.
func (s *spaceMonitor) findReserve() {
	s.reserve.find()
	if s.walVolume != nil {
		s.walVolume.reserve.find()
	}
}

func (r *reserveFile) find() {
	f, err := r.disk.Open(r.name, host.Mode{ReadOnly: true})
	if err != nil {
		return
	}
	if size, err := f.Size(); err == nil {
		r.bytes.Add(size)
	}
	_ = f.Close() // the file was only read, so an error loses nothing
}
