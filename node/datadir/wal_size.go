package datadir

import (
	"cmp"
	"fmt"

	"millrace/node/host"
	"millrace/wal"
)

// DefaultLogBytes is the default of wal.Options.MaxBytes.
const DefaultLogBytes = 1 << 30

// On a small disk the WAL is limited to 1/logShare of the disk, divided into logFiles files.
const (
	logShare = 8
	logFiles = 8
	// OwnVolumeLogShare replaces logShare on a volume that only the WAL uses.
	OwnVolumeLogShare = 3
	// minLogFileBytes is the minimum size of a WAL file.
	minLogFileBytes = 1 << 20
	// defaultGroupBytes is the default of wal.Options.GroupBytes, the size limit of one WAL write.
	defaultGroupBytes = 4 << 20
)

// FitLog scales the WAL's size limits down for a small disk, unless they are configured.
func FitLog(h host.Host, o wal.Options) (wal.Options, error) {
	if o.MaxBytes != 0 || o.FileSize != 0 {
		return o, nil
	}
	usage, err := WALDisk(h).Usage()
	if err != nil {
		return o, fmt.Errorf("get the file system size of the WAL directory: %w", err)
	}
	limit := usage.Total / logShare
	if WALOnOwnVolume(h) {
		limit = usage.Total / OwnVolumeLogShare
	}
	if limit >= DefaultLogBytes {
		return o, nil
	}
	o.FileSize = max(limit/logFiles&^(host.Align-1), minLogFileBytes)
	o.MaxBytes = max(limit, 4*o.FileSize)
	if o.FileSize/4 < cmp.Or(int64(o.GroupBytes), defaultGroupBytes) {
		// Shrink the write groups too, or one might need an oversized file of its own.
		o.GroupBytes = int(o.FileSize / 4)
	}
	return o, nil
}
