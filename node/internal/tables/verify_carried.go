package tables

import (
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/partition"
	"millrace/partition/batch"
)

// carriedValue is a value that a row has in place of its record's placeholder.
type carriedValue struct {
	key    tabledata.KeyHash
	offset int64
	column int
	digest tabledata.Digest
	// source is the value in the latest earlier record of the key that has sent the column, and sourceEnd the offset after it.
	source    tabledata.Digest
	sourceEnd int64
}

// internUnavailable returns the value of expectedRow.unavailable.
func (u *upsertCheck) internUnavailable(columns []int) uint32 {
	if len(columns) == 0 {
		return 0
	}
	name := fmt.Sprint(columns)
	if u.numbers[name] == 0 {
		u.unavailable = append(u.unavailable, slices.Clone(columns))
		u.numbers[name] = uint32(len(u.unavailable))
	}
	return u.numbers[name]
}

// hashWithout ignores the columns for which a record has placeholders, and the bytes that a marked row keeps.
func (c *rowComparison) hashWithout(row tabledata.Row, columns []int) tabledata.Digest {
	if len(columns) > 0 {
		row = slices.Clone(row)
		row[tabledata.ColumnIndex(c.schema, tabledata.ValueColumn)] = tabledata.Value{}
	}
	for _, at := range columns {
		row[at] = tabledata.Value{}
	}
	return tabledata.Hash(c.schema, row)
}

func (c *rowComparison) hashColumn(row tabledata.Row, at int) tabledata.Digest {
	return tabledata.Hash(iceberg.Schema{Fields: c.schema.Fields[at : at+1]}, row[at:at+1])
}

// addCarried remembers a row's values in such columns. It returns false if one is null, and the row is not marked.
func (c *rowComparison) addCarried(w *verifyWindow, row tabledata.Row, offset int64, columns []int) bool {
	key := row[tabledata.ColumnIndex(c.schema, tabledata.KeyColumn)]
	for _, at := range columns {
		if !row[at].Valid && c.converter.Reason(row) == "" {
			return false
		}
		if row[at].Valid && len(w.carried) < cap(w.records) {
			w.carried = append(w.carried, carriedValue{key: c.upserts.keys.Hash(key.Bytes), offset: offset, column: at, digest: c.hashColumn(row, at)})
		}
	}
	return true
}

// checkCarried compares the carried values of a window with the records that have sent them, where the window has those.
func (s *verifyStep) checkCarried(c *rowComparison, w *verifyWindow, log *partition.Log) error {
	if len(w.carried) == 0 {
		return nil
	}
	byKey := map[tabledata.KeyHash][]*carriedValue{}
	for i := range w.carried {
		v := &w.carried[i]
		byKey[v.key] = append(byKey[v.key], v)
	}
	var record tabledata.Record
	var compacted int64
	visit := func(read *batch.Record) bool {
		if values := byKey[c.upserts.keys.Hash(read.Key)]; len(values) > 0 {
			setRecord(&record, int32(w.partition), read)
			c.followCarried(record, values, compacted)
		}
		return true
	}
	v := logVisitor{record: visit, compacted: func(_, end int64) { compacted = end }}
	_, err := s.readLog(log, min(max(w.first, log.View().LogStart), w.end), w.end, v)
	return err
}

// followCarried takes the next record of a key. compacted is the end of the last offsets that the log lacks.
func (c *rowComparison) followCarried(r tabledata.Record, values []*carriedValue, compacted int64) {
	differs := func(v *carriedValue) bool {
		return v.offset == r.Offset && v.sourceEnd > compacted && v.source != v.digest
	}
	if slices.ContainsFunc(values, differs) {
		c.result.Matched = max(c.result.Matched-1, 0)
		c.result.Report(&c.result.Different, "different", adminapi.TableDifference{Partition: int64(r.Partition), Offset: r.Offset})
	}
	// The first read has reported any error of the registry. Here it only leaves the source unknown.
	row, _ := c.converter.Upsert(r)
	for _, v := range values {
		switch {
		case row != nil && slices.Contains(c.converter.Unavailable(), v.column):
		case row != nil && row[v.column].Valid:
			v.source, v.sourceEnd = c.hashColumn(row, v.column), r.Offset+1
		default:
			v.sourceEnd = 0
		}
	}
}
