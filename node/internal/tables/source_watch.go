package tables

import (
	"fmt"
	"reflect"
	"slices"

	"millrace/internal/table/tabledata"
	"millrace/node/catalog"
	"millrace/node/internal/tables/commit"
)

// sourceWatch collects the evidence for sourceWarnings from the records of one upsertSet.
type sourceWatch struct {
	marks   commit.SourceMarks
	schemas tabledata.SchemaUses
}

// observe takes the record that was just converted. A delete has no row, and shows nothing about columns.
func (w *sourceWatch) observe(c *tabledata.Converter, r *tabledata.Record, row tabledata.Row) {
	if c.Provenance().Phase == tabledata.NoEvent {
		return
	}
	micros := w.marks.Observe(r, c.Provenance())
	if id, found := c.SchemaID(row); found {
		w.schemas.Add(tabledata.SchemaUse{Schema: id, First: micros, Last: micros})
	}
}

// checkSource brings the warnings up to date with the table that was just loaded, unless they are.
func (r *round) checkSource() error {
	if r.deletion != nil {
		return nil // the document may be that of a new topic with this name
	}
	var stored sourceWarnings
	key, position := warningDocuments+r.name, r.state.Position
	version := r.broker.Store.Catalog().Document(key, &stored)
	// During a failover, the former controller can still record what it has found in an older table.
	if r.checkedWarnings != nil && reflect.DeepEqual(*r.checkedWarnings, stored) {
		return nil
	}
	r.checkedWarnings = nil
	ambiguous, err := layoutOf(r.state.Metadata).AmbiguousFields()
	if err != nil {
		return err
	}
	if len(position.Schemas) == 0 && len(ambiguous) == 0 && position.IncompleteRows <= 0 && version == 0 {
		r.checkedWarnings = &stored
		return nil
	}
	old := stored
	if old.Identity != identityOf(r.state) {
		old = sourceWarnings{Identity: identityOf(r.state)}
	}
	w := old
	w.AcceptedIncomplete = min(w.AcceptedIncomplete, position.IncompleteRows) // a repaired row excuses no later one
	decided, countErr := r.checkSnapshot(&w)
	// A full snapshot replaces the rows that lacked a column.
	missing, err := layoutOf(r.state.Metadata).MissingColumns(position.Schemas, w.Snapshot.Micros)
	if err != nil {
		return err
	}
	w.setColumns(missing)
	added, err := layoutOf(r.state.Metadata).AddedDefaults(position.Schemas, w.Snapshot.Micros)
	if err != nil {
		return err
	}
	w.Added, w.Ambiguous = without(added, w.AcceptedAdded), without(ambiguous, w.AcceptedAmbiguous)
	if !reflect.DeepEqual(w, stored) {
		if err := r.broker.Change(catalog.NewDocument(key, version, w)); err != nil {
			return fmt.Errorf("record the table's warnings: %w", err)
		}
		r.logWarnings(old, w)
	}
	if decided {
		r.checkedWarnings = &w
	}
	return countErr
}

// checkSnapshot counts the rows that the latest completed snapshot has not repeated. Later events only lower that
// number, so it is not counted again once it is zero or acknowledged.
func (r *round) checkSnapshot(w *sourceWarnings) (decided bool, _ error) {
	var progress int64
	for _, o := range r.state.Position.Offsets {
		progress += o.Next
	}
	if progress < w.CheckedAt { // the table was rolled back, so older rows may be still to come
		w.Snapshot, w.Unrepeated, w.CheckedAt = commit.SourceRow{}, 0, 0
	}
	begin, end, found := r.state.Position.SourceSnapshot()
	known := begin.Micros == w.Snapshot.Micros && begin.Offset == w.Snapshot.Offset
	if !found || known {
		begin, progress = w.Snapshot, w.CheckedAt
		if w.Unrepeated == 0 {
			return true, nil
		}
	} else if !r.hasAllRowsUntil(end) {
		return false, nil
	}
	rows, err := r.countOlderRows(begin)
	if err != nil {
		return false, fmt.Errorf("count the rows that a snapshot did not repeat: %w", err)
	}
	w.Snapshot, w.Unrepeated, w.CheckedAt, w.Partitions = begin, rows, progress, len(r.topic.Partitions)
	return true, nil
}

// hasAllRowsUntil reports whether each partition was read past the end of a snapshot, or to the end of its log.
// The round's own survey is too old for that: it may precede the snapshot's last row.
func (r *round) hasAllRowsUntil(end int64) bool {
	surveyed := &tableSurvey{topic: r.topic, position: r.state.Position}
	r.survey(surveyTimeout, surveyed)
	return !slices.ContainsFunc(surveyed.partitions, func(p partitionSurvey) bool {
		atEnd := p.Error == "" && p.Offset >= p.StableEnd && !p.OpenTransaction
		return !atEnd && !r.state.Position.Of(p.Partition).Stream.Source.Passed(end)
	})
}

func (r *round) countOlderRows(than commit.SourceRow) (total int64, _ error) {
	files, err := r.table.PartitionFiles(r.state)
	if err != nil {
		return 0, err
	}
	r.slots.Acquire()
	defer r.slots.Release()
	for partition := range int32(len(r.topic.Partitions)) {
		key := cacheKey{r.topicID, partition}
		u := r.upserter(r.table, files[partition], r.caches.take(key))
		u.Schema = r.state.Metadata.CurrentSchema()
		rows, err := u.CountOlder(than)
		r.caches.put(key, u.Cache)
		if err != nil {
			return 0, err
		}
		total += rows
	}
	return total, nil
}

func (r *round) logWarnings(old, now sourceWarnings) {
	log := r.broker.Host.Log
	for _, name := range now.Missing {
		if !slices.Contains(old.Missing, name) {
			log.Warn("change events no longer carry a column of their table", "topic", r.name, "column", name)
		}
	}
	for _, name := range now.Added {
		if !slices.Contains(old.Added, name) {
			log.Warn("the older rows of a table lack the default of a new column", "topic", r.name, "column", name)
		}
	}
	for _, field := range without(now.Ambiguous, old.Ambiguous) {
		log.Warn("a column may mix two fields, because aliases are ambiguous", "topic", r.name, "field", field)
	}
	if now.Unrepeated > 0 && now.Snapshot != old.Snapshot {
		log.Warn("a snapshot did not repeat some rows of its table", "topic", r.name, "rows", now.Unrepeated)
	}
}
