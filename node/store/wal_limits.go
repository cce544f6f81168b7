package store

import (
	"cmp"
	"fmt"

	"millrace/node/datadir"
	"millrace/node/host"
)

const (
	// Beyond its default size, the WAL takes at most 1/grownLogShare of the disk.
	grownLogShare = 128
	// checkpointsPerLog is the ratio of the WAL's limit to the default of Options.CheckpointBytes.
	checkpointsPerLog = 16
)

// growLog raises the WAL's size limit towards WantedWALBytes, and the distance between checkpoints with it. Writes stop
// when the WAL fills during a checkpoint, so its size limits the throughput. It grows to at most 1/share of the disk.
func (o *Options) growLog(disk host.Disk, share int64) error {
	if o.WantedWALBytes <= datadir.DefaultLogBytes || o.WAL.MaxBytes != 0 || o.WAL.FileSize != 0 {
		return nil
	}
	usage, err := disk.Usage()
	if err != nil {
		return fmt.Errorf("get the file system size of the WAL directory: %w", err)
	}
	if limit := min(o.WantedWALBytes, usage.Total/share); limit > datadir.DefaultLogBytes {
		o.WAL.MaxBytes, o.CheckpointBytes = limit, cmp.Or(o.CheckpointBytes, limit/checkpointsPerLog)
	}
	return nil
}
