package tables

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/net/wire"
	"millrace/node/internal/tables/commit"
	"millrace/partition"
	"millrace/partition/batch"
)

// upsertRowBytes is what a row of an upsert table takes beyond expectedRowBytes: a keyedRow, and an entry in each of two maps.
const upsertRowBytes = 24 + 2*48

// maxLaterKeys limits a response of CallTableVerifyKeys.
const maxLaterKeys = 100_000

// keyedRow is a live row of an upsert table.
type keyedRow struct {
	key    tabledata.KeyHash
	offset int64
	// hasRecord is set if the log still has its record, and replaced if the table should have a later one.
	hasRecord, replaced bool
}

// upsertCheck is what a page knows about an upsert table.
type upsertCheck struct {
	keys  tabledata.KeyIdentity
	files map[int32]commit.PartitionFiles
	cache *commit.FileCache
	// truncated is that of the position. A table with several partitions that has one is not verified.
	truncated int64
	// unavailable has each list of columns for which a record has placeholders, and numbers their values of expectedRow.unavailable.
	unavailable [][]int
	numbers     map[string]uint32
}

// newUpsertCheck returns nil for other tables. Its cache takes up to an eighth of a slot.
func (s *verifyStep) newUpsertCheck() (*upsertCheck, error) {
	if s.state.Position.Mode == commit.Appends {
		return nil, nil
	}
	files, err := s.table.PartitionFiles(s.state)
	free := s.slotBytes / 8
	reserve := func(bytes int64) bool {
		if bytes > free {
			return false
		}
		free -= bytes
		return true
	}
	p := s.state.Position
	return &upsertCheck{keys: p.KeyIdentity(), files: files, cache: &commit.FileCache{Reserve: reserve}, truncated: p.Truncated, numbers: map[string]uint32{}}, err
}

// skipDeleted returns a function that passes on the rows of a file which no delete file removes.
func (s *verifyStep) skipDeleted(u *upsertCheck, f iceberg.DataFile, visit func(tabledata.Row)) (func(tabledata.Row) error, error) {
	var deleted []uint32
	var err error
	if u != nil {
		deleted, err = s.upserter(s.table, u.files[f.Partition], u.cache).Deleted(f.Path)
	}
	var position uint32
	return func(row tabledata.Row) error {
		if len(deleted) > 0 && deleted[0] == position {
			deleted = deleted[1:]
		} else {
			visit(row)
		}
		position++
		return nil
	}, err
}

// addKeyed remembers a live row in a window. Beyond twice the window's capacity, rows without a record are not compared.
func (c *rowComparison) addKeyed(w *verifyWindow, row tabledata.Row, offset int64, hasRecord bool) {
	if c.upserts == nil || (!hasRecord && len(w.keyed) > 2*cap(w.records)) {
		return
	}
	if key := row[tabledata.ColumnIndex(c.schema, tabledata.KeyColumn)]; key.Valid {
		w.keyed = append(w.keyed, keyedRow{key: c.upserts.keys.Hash(key.Bytes), offset: offset, hasRecord: hasRecord})
	}
}

// checkLatest reads the log from a window to its end. It reports the rows that a later record should have replaced, and
// excuses the records that one has. If the window has keys, it reads only the window, and leaves the rest to the client.
func (s *verifyStep) checkLatest(c *rowComparison, w *verifyWindow, log *partition.Log, compacted bool) error {
	view := log.View()
	f := &latestFilter{comparison: c, window: w, rows: map[tabledata.KeyHash]keyedRow{},
		compaction: compactionFilter{unread: w.records}, rowless: map[tabledata.KeyHash]*expectedRow{}}
	end := min(w.tableEnd, view.LastStable)
	if compacted {
		// The leader that wrote the rows may have compacted further than this one, by records that the table lacks.
		end = view.LastStable
	}
	if w.keys != nil {
		end = w.end
	}
	f.applyTruncation()
	for _, row := range w.keyed {
		if other, repeated := f.rows[row.key]; repeated {
			f.reportStale(min(row.offset, other.offset))
		}
		if row.offset >= f.rows[row.key].offset {
			f.rows[row.key] = row
		}
	}
	if _, err := s.readCommitted(log, min(max(w.first, view.LogStart), end), end, f.visit); err != nil {
		return err
	}
	f.compaction.skipBefore(w.end)
	for _, row := range w.keyed {
		if latest := f.rows[row.key]; latest.replaced && latest.offset == row.offset {
			f.reportStale(row.offset)
		}
	}
	if w.keys != nil {
		f.listUndecided(compacted, log.View().LogStart)
	} else if compacted {
		return s.reportForgotten(f, log)
	}
	return nil
}

// applyTruncation excuses the records before the table's last truncation, and reports their rows.
func (f *latestFilter) applyTruncation() {
	truncated, w := f.comparison.upserts.truncated, f.window
	f.compaction.skipBefore(truncated)
	w.keyed = slices.DeleteFunc(w.keyed, func(row keyedRow) bool {
		if row.offset < truncated {
			f.reportStale(row.offset)
		}
		return row.offset < truncated
	})
}

// listUndecided passes on what the records after the window decide.
func (f *latestFilter) listUndecided(compacted bool, logStart int64) {
	w := f.window
	for _, row := range w.keyed {
		if f.rows[row.key] != row {
			continue
		}
		kind := adminapi.TableKeyRow
		if compacted && !row.hasRecord && row.offset >= logStart {
			kind = adminapi.TableKeyCompactedRow
		}
		w.keys.Add(row.key, row.offset, kind)
	}
	byOffset := func(a, b tabledata.KeyHash) int { return cmp.Compare(f.rowless[a].offset, f.rowless[b].offset) }
	for _, key := range slices.SortedFunc(maps.Keys(f.rowless), byOffset) { //host:ordered no offset has two keys
		record := f.rowless[key]
		record.seen = true
		w.keys.Add(key, record.offset, adminapi.TableKeyRowless)
	}
}

// laterKeys lists the keys that checkLatest would read after a partition's last window.
func (s *verifyStep) laterKeys() (*adminapi.TableVerifyResponse, error) {
	t, compacted, err := s.plannedTopic()
	if err != nil {
		return nil, err
	}
	r, identity, free := &adminapi.TableVerifyResponse{}, s.state.Position.KeyIdentity(), maxLaterKeys
	for _, after := range s.request.Ranges {
		at := cursor{after.Partition, s.state.Position.Of(after.Partition)}
		log, view, err := s.logAt(t.ID, at)
		if err != nil {
			return nil, fmt.Errorf("partition %d: %w", at.Partition, err)
		}
		keys, end := adminapi.TableKeys{Partition: at.Partition, LogStart: max(view.LogStart, s.state.Position.Truncated), TableEnd: at.Next}, view.LastStable
		if !compacted {
			end = min(end, at.Next)
		}
		next, err := s.readCommitted(log, min(max(after.End, view.LogStart), end), end, func(read *batch.Record) bool {
			free--
			if free >= 0 && read.Key != nil {
				keys.Add(identity.Hash(read.Key), read.Offset, adminapi.TableKeyRecord)
			}
			return free >= 0
		})
		if err != nil {
			return nil, adminapi.Errorf(wire.ErrKafkaStorageError, "read partition %d: %v", at.Partition, err)
		}
		r.Keys = append(r.Keys, keys)
		if next < end {
			r.Ranges = append(r.Ranges, adminapi.TableRange{Partition: at.Partition, First: next, End: next})
		}
	}
	return r, nil
}

// reportForgotten reports the rows of keys that compaction has removed from the log: the table has missed their tombstones.
func (s *verifyStep) reportForgotten(f *latestFilter, log *partition.Log) error {
	var offsets []int64
	start := log.View().LogStart
	for _, row := range f.window.keyed {
		if f.rows[row.key] == row && !row.hasRecord && row.offset >= start {
			offsets = append(offsets, row.offset)
		}
	}
	if len(offsets) == 0 {
		return nil
	}
	// A tombstone that the table has got since the page began may be gone already.
	now, err := s.table.Load()
	if err != nil || now.Position.Of(int32(f.window.partition)).Next != f.window.tableEnd {
		return err
	}
	for _, offset := range offsets {
		f.reportStale(offset)
	}
	return nil
}

// latestFilter finds the later records of a window's keys.
type latestFilter struct {
	comparison *rowComparison
	window     *verifyWindow
	// compaction skips the records that the log has dropped since the first read.
	compaction compactionFilter
	// rows and rowless have the live rows, and the records without one, that no later record has excused so far.
	rows    map[tabledata.KeyHash]keyedRow
	rowless map[tabledata.KeyHash]*expectedRow
}

func (f *latestFilter) reportStale(offset int64) {
	f.comparison.result.Report(&f.comparison.result.Unexpected, "unexpected", adminapi.TableDifference{Partition: f.window.partition, Offset: offset})
}

// visit reports whether later records can change the result.
func (f *latestFilter) visit(r *batch.Record) bool {
	f.compaction.skipBefore(r.Offset)
	var record *expectedRow
	if unread := f.compaction.unread; len(unread) > 0 && unread[0].offset == r.Offset {
		record, f.compaction.unread = &unread[0], unread[1:]
	}
	if r.Key == nil {
		return true
	}
	key := f.comparison.upserts.keys.Hash(r.Key)
	if f.window.keys != nil {
		f.window.keys.Add(key, r.Offset, adminapi.TableKeyRecord)
	}
	if row, found := f.rows[key]; found && row.offset < r.Offset {
		row.replaced = true
		f.rows[key] = row
		if r.Offset >= f.window.tableEnd {
			delete(f.rows, key)
		}
	}
	if earlier := f.rowless[key]; earlier != nil {
		earlier.seen = true
		delete(f.rowless, key)
	}
	if record != nil && record.deletes {
		record.seen = true
	} else if record != nil && !record.seen {
		f.rowless[key] = record
	}
	return f.window.keys != nil || len(f.compaction.unread)+len(f.rows)+len(f.rowless) > 0
}
