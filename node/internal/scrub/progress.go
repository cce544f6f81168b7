package scrub

import (
	"encoding/binary"
	"errors"

	"millrace/internal/base/crc"
	"millrace/node/host"
	"millrace/partition"
)

const fileName = "scrub"

// Progress is the contents of the file. The package comment describes its fields.
type Progress struct {
	CompletedMs         int64
	Unfinished, Skipped bool
	Partition           partition.ID
	Offset              int64
}

// Covers reports whether the unfinished pass has verified a partition's segment that ends at an offset.
func (p Progress) Covers(id partition.ID, end int64) bool {
	order := id.Compare(p.Partition)
	return p.Unfinished && (order < 0 || (order == 0 && end <= p.Offset))
}

// Load returns the stored progress, or the zero value if it cannot be read.
func Load(disk host.Disk) (p Progress) {
	f, err := disk.Open(fileName, host.Mode{ReadOnly: true})
	if err != nil {
		return p
	}
	defer f.Close()
	size := binary.Size(p)
	b := make([]byte, size+4)
	n, _ := f.ReadAt(b, 0)
	if n < len(b) || binary.LittleEndian.Uint32(b[size:]) != crc.Checksum(b[:size]) {
		return p
	}
	if _, err := binary.Decode(b, binary.LittleEndian, &p); err != nil {
		return Progress{}
	}
	return p
}

// Save stores the progress.
func (p Progress) Save(disk host.Disk) error {
	b, err := binary.Append(nil, binary.LittleEndian, p)
	if err != nil {
		return err
	}
	f, err := disk.Open(fileName, host.Mode{})
	if errors.Is(err, host.ErrNotExist) {
		f, err = disk.Create(fileName, 0, host.Mode{})
	}
	if err != nil {
		return err
	}
	err = f.WriteAt(0, binary.LittleEndian.AppendUint32(b, crc.Checksum(b)))
	return errors.Join(err, f.Close())
}
