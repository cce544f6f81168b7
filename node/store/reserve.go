package store

import (
	"errors"
	"fmt"

	"millrace/node/host"
)

// reserveName is a file that has nothing but size. A disk that something else has filled up would keep a node from starting,
// and from deleting anything: a start on such a disk takes its space.
const reserveName = "reserve"

// wantedReserve is how large the reserve should be: about what a node has in memory at most and has not written out, which a
// start applies again.
func wantedReserve(total int64) int64 { return min(128<<20, total/32) &^ (host.Align - 1) }

// useReserve gives the reserve to a start that finds less space than that. The directory is locked.
func useReserve(h host.Host) error {
	usage, err := h.Disk.Usage()
	if err != nil {
		return fmt.Errorf("get free space of the data directory: %w", err)
	}
	if usage.Free >= wantedReserve(usage.Total) {
		return nil
	}
	err = h.Disk.Remove(reserveName)
	if errors.Is(err, host.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("release the reserve file: %w", err)
	}
	h.Log.Warn("the disk is full; released the reserve file to start", "free MiB", usage.Free>>20)
	return nil
}

// keepReserve makes the reserve, of no more than half of what is free, and again when it can be as large as it should. A
// reserve that was given covers everything itself.
func (s *space) keepReserve() {
	if s.o.ReserveHigh != 0 {
		return
	}
	disk := s.host.Disk
	usage, err := disk.Usage()
	if err != nil {
		return // look tells
	}
	have, want := s.reserved.Load(), wantedReserve(usage.Total)
	if have >= want || have > 0 && usage.Free < 2*want {
		return
	}
	size := min(want, (usage.Free+have)/2) &^ (host.Align - 1)
	s.reserved.Add(-have)
	if err = disk.Remove(reserveName); err == nil || errors.Is(err, host.ErrNotExist) {
		var f host.File
		if f, err = disk.Create(reserveName, size, host.Mode{}); err == nil {
			err = f.Close()
		}
	}
	if err != nil {
		s.host.Log.Warn("cannot create the reserve file for starting on a full disk", "reason", err)
		return
	}
	s.reserved.Add(size)
}

// findReserve notes the reserve of an earlier life.
func (s *space) findReserve() {
	f, err := s.host.Disk.Open(reserveName, host.Mode{ReadOnly: true})
	if err != nil {
		return
	}
	if size, err := f.Size(); err == nil {
		s.reserved.Add(size)
	}
	_ = f.Close() // nothing was written
}
