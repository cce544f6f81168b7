package store

import (
	"math"

	"millrace/node/catalog"
	"millrace/node/diskspace"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/partition"
)

// holdMarks times the high mark is the free space below which nothing is kept for tables, so that deletions free space
// before produce requests are rejected.
const holdMarks = 2

// tableOffset returns the first offset that a partition's table may lack. Below level 8 no table reports its offsets.
func tableOffset(image *catalog.Image, id partition.ID) int64 {
	if image.Level() < level.Eight {
		return math.MaxInt64
	}
	return image.TableOffset(id.Topic, id.Index)
}

// tableHolds tracks whether retention keeps expired records for tables.
type tableHolds struct {
	// active is set if it may have kept some. nextRelease belongs to the task monitorSpace.
	active      *host.Snapshot[bool]
	nextRelease host.Instant
}

// tableHold is shard.Options.TableHold.
func (s *Set) tableHold(id partition.ID) (needed int64, spaceLow bool) {
	if !*s.tableHolds.active.Peek() {
		s.tableHolds.active.Store(new(true))
	}
	return tableOffset(s.Catalog(), id), s.SpaceLow()
}

// SpaceLow reports whether the data volume is too full to keep expired records for tables.
func (s *Set) SpaceLow() bool {
	usage := s.space.Usage.Peek()
	full := !s.space.Data.Peek().Produce || !s.space.DataInodes().Allowed.Produce
	return full || usage.Free < holdMarks*diskspace.HighMark(usage.Total, s.o.ReserveHigh)
}

// anyDiskLow is SpaceLow, or that another broker has announced a full disk.
func (s *Set) anyDiskLow() bool {
	if s.leadership != nil {
		for _, b := range s.Catalog().Brokers.All {
			if s.leadership.full(b.Node) {
				return true
			}
		}
	}
	return s.SpaceLow()
}

// releaseHolds enforces retention early if space is needed, since a disk can fill between two periodic checks.
func (s *Set) releaseHolds() {
	if !*s.tableHolds.active.Peek() || !s.anyDiskLow() {
		return
	}
	if now := s.host.Clock.Now(); now >= s.tableHolds.nextRelease {
		s.tableHolds.nextRelease = now.Add(diskspace.CheckEvery)
		s.tableHolds.active.Store(new(false))
		s.retentionRequests.Post(struct{}{})
	}
}

// keepTombstones lowers the offset below which compaction removes tombstones to what the partition's table has.
func (s *Set) keepTombstones(id partition.ID, safe int64) int64 {
	image := s.metadata.published.Peek()
	t, stored := image.StoredTopic(id.Topic)
	if !stored || s.o.Settings(image, t).TableHoldBytes == 0 {
		return safe
	}
	return min(safe, tableOffset(image, id))
}

// purgeTime returns when a deleted topic is purged, in Unix milliseconds, unless its table finishes before.
func (s *Set) purgeTime(image *catalog.Image, d *catalog.DeletedTopic) int64 {
	wait := s.o.Settings(image, d.Topic).TableWaitMs
	if wait == 0 || image.Level() < level.Eight || image.TableHasFinished(d) || s.anyDiskLow() {
		return d.Until
	}
	return max(d.Until, d.At+wait)
}
