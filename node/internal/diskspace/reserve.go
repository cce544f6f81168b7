package diskspace

import (
	"errors"
	"fmt"
	"log/slog"

	"millrace/node/datadir"
	"millrace/node/host"
)

// reserveFile is the reserve file of one volume.
type reserveFile struct {
	disk host.Disk
	name string
	// bytes is its size.
	bytes *host.Counter
}

// SegmentWriteError describes a failed write of segments. On a full disk it gives the remedy, because a start that has
// more to replay than the reserve file held fails in the same way each time.
func SegmentWriteError(err error) error {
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

// KeepReserve maintains the reserve file of each volume. It does nothing if Options.ReserveHigh is set, which must then cover startup too.
func (s *Monitor) KeepReserve() {
	if s.o.ReserveHigh != 0 {
		return
	}
	s.reserve.keep(s.host.Log)
	if s.WALVolume != nil {
		s.WALVolume.reserve.keep(s.host.Log)
	}
}

// keep creates the file, with at most half of the free space, and enlarges it once there is space for its target size.
func (r *reserveFile) keep(log *slog.Logger) {
	disk := r.disk
	usage, err := disk.Usage()
	if err != nil {
		return // check reports the error
	}
	have, want := r.bytes.Load(), datadir.WantedReserve(usage.Total)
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

// ReleaseReserve deletes the data volume's reserve file, and reports whether it existed. KeepReserve creates it again
// when there is space.
func (s *Monitor) ReleaseReserve() bool {
	r := &s.reserve
	if r.disk.Remove(r.name) != nil {
		return false
	}
	r.bytes.Add(-r.bytes.Load())
	return true
}

// FindReserve records the sizes of the reserve files that an earlier run left.
func (s *Monitor) FindReserve() {
	s.reserve.find()
	if s.WALVolume != nil {
		s.WALVolume.reserve.find()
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
