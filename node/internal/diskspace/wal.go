package diskspace

import (
	"math"

	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/shard"
)

// WALVolume is what the Monitor knows of a volume that only the WAL uses.
type WALVolume struct {
	reserve reserveFile
	Usage   *host.Snapshot[host.Usage]
	// Full is set while this volume makes the node reject produce requests.
	Full *host.Snapshot[bool]
}

// checkWALVolume returns which writes the free space of the WAL's own volume allows, and how many more bytes it can take.
func (s *Monitor) checkWALVolume() (allowed shard.Space, admissible int64, err error) {
	v := s.WALVolume
	if v == nil {
		if s.host.WAL != nil {
			// The data volume's space covers this directory, but a volume may be mounted over it.
			_, err = s.host.WAL.Disk.Usage()
		}
		return shard.Space{Produce: true, Coordinate: true, Grow: true}, math.MaxInt64, errUsage("WAL directory", err)
	}
	before := s.reservedSpace()
	usage, err := v.reserve.disk.Usage()
	if err != nil {
		return allowed, 0, errUsage("WAL directory", err)
	}
	v.Usage.Store(&usage)
	s.publishInodes(s.inodes.wal, decideInodes(usage, 0, maxWALInodeReserve), usage, datadir.DescribeWALDir(s.o.DataDir, s.host.WAL.Path))
	after := s.reservedSpace()
	reserved := v.reserve.bytes.Load()
	free := func(more int64) int64 { return usage.Free + reserved - max(before.inWAL(more), after.inWAL(more)) }
	allowed = decideSpace(free(0), usage.Total, s.o.ReserveHigh, s.o.ReserveLow)
	spares := after.log.Usable - after.log.Bytes
	allowed.Coordinate = allowed.Grow || (!after.configured && usage.Free+spares-after.inflight >= minInternalSpace(usage.Total))

	if full := !allowed.Produce; full != *v.Full.Load() {
		v.Full.Store(&full)
		if full {
			s.host.Log.Error("the WAL volume is nearly full: rejecting produce requests; remove other files from it, or enlarge it",
				"directory", datadir.DescribeWALDir(s.o.DataDir, s.host.WAL.Path), "free MiB", usage.Free>>20)
		} else {
			s.host.Log.Info("the WAL volume has space again", "free MiB", usage.Free>>20)
		}
	}
	return allowed, maxAdmissible(free, HighMark(usage.Total, s.o.ReserveHigh)), nil
}

// inWAL returns the bytes that would be reserved on the WAL's own volume after accepting more additional bytes.
func (p reservedSpace) inWAL(more int64) int64 {
	if p.configured {
		return more
	}
	return p.log.Growth(p.inflight + more)
}
