package cleaning

import (
	"millrace/node/catalog"
	"millrace/node/internal/diskspace"
	"millrace/partition"
)

// holdMarks times the high mark is the free space below which nothing is kept for tables, so that deletions free space
// before produce requests are rejected.
const holdMarks = 2

// tableOffset returns the first offset that a partition's table may lack.
func tableOffset(image *catalog.Image, id partition.ID) int64 {
	return image.TableOffset(id.Topic, id.Index)
}

// TableHold is shard.Options.TableHold.
func (r *Retention) TableHold(id partition.ID) (needed int64, spaceLow bool) {
	if !*r.holding.Peek() {
		r.holding.Store(new(true))
	}
	return tableOffset(r.o.Node.Catalog(), id), r.SpaceLow()
}

// SpaceLow reports whether the data volume is too full to keep expired or superseded records for tables.
func (r *Retention) SpaceLow() bool { return r.o.spaceLow() }

func (o *Options) spaceLow() bool {
	usage := o.Space.Usage.Peek()
	full := !o.Space.Data.Peek().Produce || !o.Space.DataInodes().Allowed.Produce
	return full || usage.Free < holdMarks*diskspace.HighMark(usage.Total, o.ReserveHigh)
}

// anyDiskLow is SpaceLow, or that another broker has announced a full disk.
func (r *Retention) anyDiskLow() bool { return r.o.Node.AnyDiskFull() || r.SpaceLow() }

// ReleaseHolds enforces retention early if space is needed, since a disk can fill between two periodic checks.
// Only one task may call it.
func (r *Retention) ReleaseHolds() {
	if !*r.holding.Peek() || !r.anyDiskLow() {
		return
	}
	if now := r.o.Host.Clock.Now(); now >= r.nextRelease {
		r.nextRelease = now.Add(diskspace.CheckEvery)
		r.holding.Store(new(false))
		r.RunSoon()
	}
}

// keepTombstones lowers the offset below which compaction removes tombstones to what the partition's table has.
func (o *Options) keepTombstones(id partition.ID, safe int64) int64 {
	image := o.Node.PeekCatalog()
	t, stored := image.StoredTopic(id.Topic)
	if !stored || o.Settings(image, t).TableHoldBytes == 0 {
		return safe
	}
	return min(safe, tableOffset(image, id))
}

// PurgeTime returns when a deleted topic is purged, in Unix milliseconds, unless its table finishes before.
func (r *Retention) PurgeTime(image *catalog.Image, d *catalog.DeletedTopic) int64 {
	wait := r.o.Settings(image, d.Topic).TableWaitMs
	if wait == 0 || image.TableHasFinished(d) || r.anyDiskLow() {
		return d.Until
	}
	return max(d.Until, d.At+wait)
}
