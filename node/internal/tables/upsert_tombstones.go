package tables

import (
	"fmt"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/tables/commit"
	"millrace/partition"
)

// Compaction keeps the tombstones from a table's recorded offsets on (hold.go). That does not cover the time in which
// the table was disabled, nor the offsets that a rollback takes back. An upsert table that resumes after either could
// keep a deleted row, so it first checks that no tombstone can have expired ahead of it.

// resumesUnheld reports whether an upsert table has rows, and continues at offsets for which compaction has not
// always waited.
func resumesUnheld(image *catalog.Image, t *catalog.Topic, s *commit.State) bool {
	if s.Position.Mode == commit.Appends || s.Totals().Rows == 0 || acceptsResumption(image, t.Name, s) {
		return false
	}
	if s.RolledBack || !image.HasDocument(catalog.TableOffsets+t.ID.String()) {
		return true
	}
	for i, o := range s.Position.Offsets {
		if image.TableOffset(t.ID, int32(i)) > o.Next {
			return true
		}
	}
	return false
}

// expiredEnd returns the offset below which compaction may have removed tombstones, in any replica. Unlike
// View.Settled it errs on the high side: a horizon beyond delete.retention.ms may have passed before the clock
// went back.
func expiredEnd(v *partition.View, wall, deleteRetentionMs int64) (end int64) {
	for _, m := range v.Marks {
		if m.Horizon <= wall || m.Horizon-wall > deleteRetentionMs {
			end = m.Offset
		}
	}
	return end
}

// expiredOffsets counts the offsets ahead of a table whose tombstones may be gone, and returns the first partition
// with some. A partition of which the table has nothing has no row to delete.
func expiredOffsets(partitions []partitionSurvey) (count int64, first partitionSurvey, _ error) {
	for _, p := range partitions {
		if p.Offset == 0 {
			continue
		}
		if p.Error != "" {
			return 0, first, fmt.Errorf("partition %d: %s", p.Partition, p.Error)
		}
		if count == 0 {
			first = p
		}
		count += max(p.ExpiredEnd-p.Offset, 0)
	}
	return count, first, nil
}

// resume pauses a table that may have missed tombstones, and otherwise records its offsets. Their absence is the
// evidence that the table was disabled, and meanwhile has compaction keep every tombstone.
func (r *round) resume() error {
	count, p, err := expiredOffsets(r.surveyed)
	if err != nil {
		return err
	}
	if count == 0 {
		return r.recordOffsets()
	}
	return pausef(tombstonesMissed, "the table may keep deleted rows: it was disabled or rolled back, and compaction may have "+
		"removed tombstones at offsets %d to %d of partition %d; "+
		"`millrace table accept-gaps %s` continues with those rows", p.Offset, p.ExpiredEnd-1, p.Partition, r.name)
}

// missedTombstones counts the offsets for which resume pauses a table, on any broker.
func (s *Service) missedTombstones(image *catalog.Image, topic string, state *commit.State) (int64, error) {
	t, exists := image.Topic(topic)
	if !exists || !config.TableEnabled(t.Configs) {
		return 0, nil // more tombstones can expire until it is enabled
	}
	if !resumesUnheld(image, t, state) {
		return 0, nil
	}
	surveyed := &tableSurvey{topic: t, position: state.Position, withExpired: true}
	s.survey(surveyTimeout, surveyed)
	count, _, err := expiredOffsets(surveyed.partitions)
	return count, err
}
