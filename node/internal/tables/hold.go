package tables

import (
	"bytes"
	"fmt"
	"slices"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/config"
)

// recordOffsets tells all brokers what retention and compaction may delete. It records only offsets that were loaded
// from the table, never those of a commit in flight.
func (r *round) recordOffsets() error {
	image := r.broker.Store.Catalog()
	var offsets []int64
	for _, o := range r.state.Position.Offsets {
		offsets = append(offsets, o.Next)
	}
	change := catalog.SetDocument{Key: catalog.TableOffsets + r.topicID.String(), Value: catalog.EncodeTableOffsets(offsets)}
	if d, exists := image.Documents.Get(ordered.String(change.Key)); exists {
		if bytes.Equal(d.Value, change.Value) {
			return nil
		}
		change.Version = d.Version
	}
	if err := r.broker.Change(change); err != nil {
		return fmt.Errorf("record the table's offsets in the cluster metadata: %w", err)
	}
	return nil
}

// unfinished reports whether the table of a deleted topic still takes its records.
func unfinished(image *catalog.Image, d *catalog.DeletedTopic) bool {
	return config.AwaitsTable(d.Topic.Configs) && !image.TableHasFinished(d)
}

// withUnfinished adds the deleted topics whose tables are unfinished. Of the topics with one name, the oldest has the table.
func withUnfinished(image *catalog.Image, topics topicMap) topicMap {
	oldest := map[string]uint64{}
	for _, d := range image.Deleted.All {
		if !unfinished(image, d) {
			continue
		}
		if number, found := oldest[d.Topic.Name]; !found || d.Number < number {
			oldest[d.Topic.Name] = d.Number
			topics = topics.Set(ordered.String(d.Topic.Name), d.Topic)
		}
	}
	return topics
}

// finishDeleted lets the purge of a deleted topic proceed, if the round has shown that the table has all of its
// records, or cannot take them. The round began after the deletion, so its survey covers every acknowledged record.
func (r *round) finishDeleted(outcome error) error {
	lacksRecords := func(p partitionSurvey) bool { return p.Offset != p.StableEnd || p.OpenTransaction }
	switch {
	case pauseReason(outcome) != "":
		r.broker.Host.Log.Warn("a deleted topic is purged although its table is paused", "topic", r.name, "reason", outcome)
	case outcome != nil || slices.ContainsFunc(r.surveyed, lacksRecords):
		return outcome
	default:
		if err := r.recordCompletion(); err != nil {
			return err
		}
	}
	key := catalog.TableFinished + r.topicID.String()
	return r.broker.Change(catalog.NewDocument(key, r.broker.Store.Catalog().Document(key, new(uint64)), r.deletion.Number))
}

// releaseHold deletes the offsets of a table that has just been disabled. Compaction no longer waits for them, so a
// table that is enabled again before forgetHolds runs must not take them as evidence that it has.
func (s *Service) releaseHold(topic catalog.ID) {
	image, key := s.broker.Store.Catalog(), catalog.TableOffsets+topic.String()
	t, exists := image.TopicByID(topic)
	d, recorded := image.Documents.Get(ordered.String(key))
	if exists && recorded && !config.TableEnabled(t.Configs) {
		// forgetHolds repeats it after an error.
		s.tasks.Tasks().Go("tables.release", func() { _ = s.deleteDocument(key, d.Version) })
	}
}

// forgetHolds deletes the documents of topics that are purged, or have no table any more.
func (s *Service) forgetHolds(image *catalog.Image) error {
	inUse := map[string]bool{}
	for _, t := range s.enabled.Load().All {
		inUse[t.ID.String()] = true
	}
	for id := range image.Deleted.All {
		inUse[id.String()] = true
	}
	for _, prefix := range []string{catalog.TableOffsets, catalog.TableFinished} {
		for _, id := range documentNames(image, prefix) {
			if inUse[id] {
				continue
			}
			d, _ := image.Documents.Get(ordered.String(prefix + id))
			if err := s.deleteDocument(prefix+id, d.Version); err != nil {
				return err
			}
		}
	}
	return nil
}
