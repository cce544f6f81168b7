package tables

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// expectedRow is a committed record. Its row is raw if it was not decoded when it was written.
type expectedRow struct {
	offset     int64
	typed, raw tabledata.Digest
	// deletes is set if the record deletes its key from an upsert table.
	seen, deletes bool
	// expirable means that the row may have left the table because of its age.
	expirable bool
	// unavailable is 0, or 1 more than the position in upsertCheck.unavailable of the columns for which it has placeholders.
	unavailable uint32
}

// doubtfulRow is neither raw nor what its record gives today. It may have been written with another registry, config or release.
type doubtfulRow struct {
	offset   int64
	digest   tabledata.Digest
	decoding tabledata.Decoding
	file     string
}

// expectedRowBytes includes a doubtfulRow.
const expectedRowBytes = 48 + 56

// verifyWindow is the part of a partition that one page compares. A verification's windows do not overlap, so no row counts twice.
type verifyWindow struct {
	partition  int64
	first, end int64
	records    []expectedRow
	doubtful   []doubtfulRow
	keyed      []keyedRow
	carried    []carriedValue
	// keys is nil unless the client joins this window with the others of an upsert table's partition.
	keys *adminapi.TableKeys
	// completeFrom is the offset from which the log has every record, so that a row without one is wrong.
	completeFrom int64
	// A partition's last window also reports the rows outside the offsets from 0 to tableEnd.
	last     bool
	tableEnd int64
}

// rowSpan has inclusive bounds of some rows of a file.
type rowSpan struct{ minPartition, maxPartition, minOffset, maxOffset int64 }

// rowComparison compares data files with windows of the log. It does no I/O.
type rowComparison struct {
	schema    iceberg.Schema
	converter *tabledata.Converter
	// upserts is nil unless it is an upsert table.
	upserts *upsertCheck
	// partitions is their number in the topic. The last window of partition 0 reports the rows of any other.
	partitions int64
	// windows are sorted by partition, and there is at least one.
	windows []verifyWindow
	result  adminapi.TableComparison
}

func (c *rowComparison) findWindow(partition int64) (int, bool) {
	return slices.BinarySearchFunc(c.windows, partition, func(w verifyWindow, p int64) int { return cmp.Compare(w.partition, p) })
}

// concerns reports whether a span may have rows that this page counts.
func (c *rowComparison) concerns(s rowSpan) bool {
	if w := &c.windows[0]; w.partition == 0 && w.last && (s.minPartition < 0 || s.maxPartition >= c.partitions) {
		return true
	}
	for i, _ := c.findWindow(s.minPartition); i < len(c.windows) && c.windows[i].partition <= s.maxPartition; i++ {
		w := &c.windows[i]
		if max(s.minOffset, w.first) <= min(s.maxOffset, w.end-1) || (w.last && (s.minOffset < 0 || s.maxOffset >= w.tableEnd)) {
			return true
		}
	}
	return false
}

// boundsOf returns what a file's manifest says about its rows.
func (c *rowComparison) boundsOf(file iceberg.DataFile) rowSpan {
	s := rowSpan{math.MinInt64, math.MaxInt64, math.MinInt64, math.MaxInt64}
	partition, _ := c.schema.Column(tabledata.PartitionColumn)
	offset, _ := c.schema.Column(tabledata.OffsetColumn)
	for _, column := range file.Columns {
		switch column.FieldID {
		case partition.ID:
			s.minPartition, s.maxPartition = integerBound(column.Lower, s.minPartition), integerBound(column.Upper, s.maxPartition)
		case offset.ID:
			s.minOffset, s.maxOffset = integerBound(column.Lower, s.minOffset), integerBound(column.Upper, s.maxOffset)
		}
	}
	return s
}

func integerBound(b []byte, unknown int64) int64 {
	switch len(b) {
	case 4:
		return int64(int32(binary.LittleEndian.Uint32(b)))
	case 8:
		return int64(binary.LittleEndian.Uint64(b))
	}
	return unknown
}

// fileScan compares the rows of one data file.
type fileScan struct {
	*rowComparison
	path                  string
	partitionAt, offsetAt int
	// spans has one span for each partition of the rows, in order.
	spans []rowSpan
}

func (c *rowComparison) scan(path string) *fileScan {
	return &fileScan{rowComparison: c, path: path,
		partitionAt: tabledata.ColumnIndex(c.schema, tabledata.PartitionColumn), offsetAt: tabledata.ColumnIndex(c.schema, tabledata.OffsetColumn)}
}

func (f *fileScan) add(row tabledata.Row) {
	partition, offset := row[f.partitionAt].Int, row[f.offsetAt].Int
	f.compareRow(row, adminapi.TableDifference{Partition: partition, Offset: offset, File: f.path})

	partition = min(max(partition, -1), f.partitions) // those that do not exist share two spans
	i, found := slices.BinarySearchFunc(f.spans, partition, func(s rowSpan, p int64) int { return cmp.Compare(s.minPartition, p) })
	if !found {
		f.spans = slices.Insert(f.spans, i, rowSpan{partition, partition, offset, offset})
	}
	s := &f.spans[i]
	s.minOffset, s.maxOffset = min(s.minOffset, offset), max(s.maxOffset, offset)
}

func (c *rowComparison) compareRow(row tabledata.Row, at adminapi.TableDifference) {
	if !c.concerns(rowSpan{at.Partition, at.Partition, at.Offset, at.Offset}) {
		return
	}
	i, found := c.findWindow(at.Partition)
	if !found || at.Offset < 0 || at.Offset >= c.windows[i].tableEnd {
		c.result.Report(&c.result.Unexpected, "unexpected", at)
		return
	}
	w := &c.windows[i]
	i, found = slices.BinarySearchFunc(w.records, at.Offset, func(e expectedRow, offset int64) int { return cmp.Compare(e.offset, offset) })
	c.addKeyed(w, row, at.Offset, found)
	if !found {
		if at.Offset >= w.completeFrom {
			c.result.Report(&c.result.Unexpected, "unexpected", at)
		}
		return
	}
	record := &w.records[i]
	digest, explained := tabledata.Hash(c.schema, row), true
	if record.unavailable != 0 && !record.seen && digest != record.raw {
		columns := c.upserts.unavailable[record.unavailable-1]
		explained = c.addCarried(w, row, at.Offset, columns)
		digest = c.hashWithout(row, columns)
	}
	switch {
	case record.seen:
		c.result.Report(&c.result.Duplicates, "duplicate", at)
	case !explained:
		c.result.Report(&c.result.Different, "different", at)
	case digest == record.typed || digest == record.raw:
		c.result.Matched++
	default:
		w.doubtful = append(w.doubtful, doubtfulRow{at.Offset, digest, c.converter.DecodingOf(row), at.File})
	}
	record.seen = true
}

func (w *verifyWindow) sortDoubtful() {
	slices.SortFunc(w.doubtful, func(a, b doubtfulRow) int { return cmp.Compare(a.offset, b.offset) })
}

// recheck compares the next doubtful row with its record, converted as the row says. Rows whose records the log has dropped since
// the first read are not compared.
func (c *rowComparison) recheck(w *verifyWindow, r tabledata.Record) error {
	for len(w.doubtful) > 0 && w.doubtful[0].offset < r.Offset {
		w.doubtful = w.doubtful[1:]
	}
	if len(w.doubtful) == 0 || w.doubtful[0].offset != r.Offset {
		return nil
	}
	got := w.doubtful[0]
	w.doubtful = w.doubtful[1:]
	want, err := c.converter.Repeat(r, got.decoding)
	_, noColumns := errors.AsType[*tabledata.Need](err)
	switch {
	case err != nil && !noColumns:
		return err
	case err == nil && c.hashWithout(want, c.converter.Unavailable()) == got.digest:
		c.result.Matched++
	default:
		c.result.Report(&c.result.Different, "different", adminapi.TableDifference{Partition: w.partition, Offset: got.offset, File: got.file})
	}
	return nil
}

// reportMissing follows the last file.
func (c *rowComparison) reportMissing() {
	for _, w := range c.windows {
		for _, record := range w.records {
			if !record.seen && record.expirable {
				c.result.Expired++
			} else if !record.seen {
				c.result.Report(&c.result.Missing, "missing", adminapi.TableDifference{Partition: w.partition, Offset: record.offset})
			}
		}
	}
}
