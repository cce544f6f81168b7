package tables

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/tables/commit"
)

// checkRowsFollowSource pauses an upsert table whose next rows, or those of a rebuild, would differ from its source's
// although they match the log. It needs only the position, so a verification on any broker comes to the same result.
func (s *Service) checkRowsFollowSource(t *catalog.Topic, p commit.Position) error {
	if p.Truncated > 0 && len(t.Partitions) > 1 {
		return pausef(staleRows, "the table is stale: its source was truncated, and that event has no order among the records of the topic's other partitions")
	}
	if p.WrongDelete.Cause != "" {
		return pauseForDelete(p.WrongDelete)
	}
	formats := p.KeyIdentity().Formats
	if len(formats) < 2 {
		return nil
	}
	last := formats[len(formats)-1]
	changed := fmt.Sprintf("the schema of the keys has changed at offset %d of partition %d", last.Offset, last.Partition)
	switch {
	case !sameShapes(formats):
		return pausef(staleRows, "%s, and the new keys cannot be compared with the old ones (if they are other keys, set table.key=bytes and rebuild)", changed)
	case len(t.Partitions) > 1:
		return pausef(staleRows, "%s, so a key's old and new records may be in different partitions", changed)
	case p.Of(0).Unread.Compacted >= formats[1].Offset:
		return pausef(staleRows, "%s, and compaction has run since: it may have removed the tombstone of a key, and kept its old record", changed)
	case s.broker.TopicConfig(s.broker.Store.Catalog(), t).Compact:
		return pausef(staleRows, "%s, and compaction would keep the old records of deleted keys, so a rebuild would bring them back; "+
			"to continue without compaction, set cleanup.policy=delete and retention.ms=-1", changed)
	}
	return nil
}

func pauseForDelete(d commit.WrongDelete) error {
	event := fmt.Sprintf("the table differs from its source: the delete at offset %d of partition %d", d.Offset, d.Partition)
	if d.Cause == commit.MissingKey {
		return pausef(staleRows, "%s lacks the key of its row, as with REPLICA IDENTITY USING INDEX; first set REPLICA IDENTITY FULL on the source table", event)
	}
	return pausef(staleRows, "%s is for a key that two rows had, as with a DEFERRABLE primary key or after a skipped TRUNCATE; "+
		"first make the key NOT DEFERRABLE, or name columns that are always unique in the connector's message.key.columns; "+
		"for TRUNCATE, give the connector skipped.operations=none, which needs a topic with one partition and no compaction", event)
}

// checkRebuildHelps refuses to empty a table that would stay paused for a wrong delete.
func (s *Service) checkRebuildHelps(image *catalog.Image, t *catalog.Topic) error {
	r := &round{committer: &committer{Service: s, name: t.Name}, topic: t, settings: config.TableOf(t.Configs)}
	if !r.settings.Upsert {
		return nil
	}
	table, state, err := s.loadTable(t.Name)
	// A rebuild is also the remedy for a table that cannot be read.
	if paused := err == nil && state.Position.WrongDelete.Cause != ""; !paused {
		return nil
	}
	r.table = table
	start, err := r.rebuildStart()
	if err != nil || start.WrongDelete.Cause == "" {
		return err
	}
	return fmt.Errorf("a rebuild alone would leave the table paused and empty: %w", pauseForDelete(start.WrongDelete))
}

// oldKeysWarning is for a table from before feature level 9, which compares the bytes of keys and does not pause.
func oldKeysWarning(s *commit.State) string {
	if s.Position.Mode != commit.Upserts {
		return ""
	}
	// The round has checked the property.
	if n, _ := layoutOf(s.Metadata).KeySchemas(); n > 1 {
		return fmt.Sprintf("its keys have had %d schemas, and this table compares their bytes, so it may have repeated and deleted rows: "+
			"set table.envelope to debezium or none, and rebuild it", n)
	}
	return ""
}

// rebuildStart returns what a rebuild must remember, because compaction can remove the evidence from the log and keep the
// older records: the last truncation, a wrong delete, the replica identity, and that the keys have had several formats.
func (r *round) rebuildStart() (start commit.Position, _ error) {
	if !r.settings.Upsert {
		return start, nil
	}
	state, err := r.table.Load()
	if pauseReason(err) != "" || errors.Is(err, iceberg.ErrNotFound) || errors.Is(err, host.ErrNotExist) {
		return start, nil
	} else if err != nil {
		return start, err
	}
	old := state.Position
	wrong := old.WrongDelete
	start.Identity = old.Identity
	if len(r.topic.Partitions) > 1 {
		old.Truncated, old.KeyFormats = 0, nil
	}
	if old.Truncated == 0 && len(old.KeyFormats) < 2 && wrong.Cause == "" {
		return start, nil
	}
	surveyed := &tableSurvey{topic: r.topic, position: old}
	r.survey(surveyTimeout, surveyed)
	if wrong.Partition < 0 || int(wrong.Partition) >= len(surveyed.partitions) {
		return start, nil // the property was edited
	}
	log := surveyed.partitions[wrong.Partition]
	if log.Diverged || r.broker.Store.Catalog().HasDocument(divergedDocuments+r.name) {
		return start, nil // the offsets are those of other records
	} else if log.Error != "" {
		return start, errors.New(log.Error)
	}
	r.oldRules = hasOldRules(state.Metadata)
	envelope := r.mode().Envelope()
	unwraps := envelope != "" && envelope != tabledata.EnvelopeNone && !r.settings.Raw
	if unwraps && old.Truncated > 0 {
		start.Mode, start.Truncated, start.Offsets = r.mode(), old.Truncated, []commit.Offset{{Next: old.Truncated, Epoch: -1}}
	}
	if unwraps && max(log.LogStart, start.Truncated) <= wrong.Offset {
		start.WrongDelete = wrong
	}
	if formats := old.KeyFormats; len(formats) > 1 && sameShapes(formats) && max(log.LogStart, start.Truncated) < formats[1].Offset {
		start.KeyFormats = formats
	}
	return start, nil
}

func sameShapes(formats []tabledata.KeyFormat) bool {
	return !slices.ContainsFunc(formats, func(f tabledata.KeyFormat) bool { return f.Shape != formats[0].Shape })
}
