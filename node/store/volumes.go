package store

import (
	"millrace/node/host"
)

// The values of Volume.Name.
const (
	DataVolume = "data"
	WALVolume  = "wal"
)

// Volume is the state of one of a node's file systems at its last measurement.
type Volume struct {
	// Name is DataVolume, or WALVolume if the WAL has a volume of its own. Dir is the node's directory on it.
	Name, Dir string
	host.Usage
	// Full is set while its lack of bytes makes the node reject produce requests, and InodesFull while its lack of inodes does.
	Full, InodesFull bool
	// PendingFiles is how many of the free inodes are needed for files that the node has yet to create.
	PendingFiles int64
	// Saturated is set if it has recently been at its limit of bytes or operations. Combining is set if the node
	// combines writes for that reason.
	Saturated, Combining bool
	VolumeActivity
}

// Volumes returns the data volume, followed by the WAL's if it has its own. It does not access them.
func (s *Set) Volumes() []Volume {
	state, inodes := s.Disk(), s.space.DataInodes()
	all := []Volume{{
		Name: DataVolume, Dir: s.o.DataDir, Usage: *s.space.Usage.Load(), Full: !s.space.Data.Load().Produce,
		Saturated: s.partitions.Saturated() || (s.space.WALVolume == nil && s.wal.AtLimit()),
		Combining: s.partitions.Saturated(), VolumeActivity: state.Data,
		InodesFull: !inodes.Allowed.Produce, PendingFiles: inodes.Pending,
	}}
	if v := s.space.WALVolume; v != nil {
		all = append(all, Volume{
			Name: WALVolume, Dir: s.pair.Place(), Usage: *v.Usage.Load(), Full: *v.Full.Load(),
			Saturated: s.wal.AtLimit(), Combining: s.wal.Saturated(), VolumeActivity: state.WAL,
			InodesFull: !s.space.WALInodes().Allowed.Produce,
		})
	}
	return all
}

// DirWithoutInodes returns the node's directory on a volume that has too few inodes for produce requests, or "".
func (s *Set) DirWithoutInodes() string {
	switch {
	case !s.space.DataInodes().Allowed.Produce:
		return s.pair.DataDir
	case !s.space.WALInodes().Allowed.Produce:
		return s.pair.Place()
	}
	return ""
}

// FullWALDir returns the WAL's directory if its own volume is too full for produce requests, and otherwise "".
func (s *Set) FullWALDir() string {
	if v := s.space.WALVolume; v != nil && *v.Full.Load() {
		return s.pair.Place()
	}
	return ""
}

// walFilling reports whether the WAL is near its limit. It retains up to three quarters of that for followers.
func (s *Set) walFilling() bool {
	p := s.wal.Pressure()
	return p.Bytes > p.Limit-p.Limit/8 || !s.space.Current.Peek().Produce
}

// diskFilling reports whether the data volume rejects produce requests, or has less than a tenth of its space left.
func (s *Set) diskFilling() bool {
	usage := s.space.Usage.Peek()
	return usage.Free < usage.Total/10 || !s.space.Current.Peek().Produce
}

// PacedReadBytes is partition.Shared.PacedReadBytes.
func (s *Set) PacedReadBytes() int64 { return s.partitions.PacedReadBytes() }
