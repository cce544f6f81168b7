package tables

import (
	"bytes"
	"fmt"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/internal/tables/commit"
)

const (
	// maxWriters limits the open writers, each of which has buffers for every column.
	maxWriters = 4
	// recordOverhead is about the memory of a record or a header, without its bytes.
	recordOverhead = 100
	// minInput is what a set takes even if an empty writer for a wide schema exceeds its memory.
	minInput = 1 << 20
	// recordShare divides the memory limit into that of a record, which the encoder copies several times.
	recordShare = 32
)

// fileSet sorts records into one data file for each partition of the table. Producers choose those, so only the first few
// files get a writer at once, and the records of the others are copied. It only computes.
type fileSet struct {
	encoder   tabledata.Files
	schema    iceberg.Schema
	converter *tabledata.Converter
	transform string
	// tuples, if not nil, takes the place of transform.
	tuples    *partitioner
	maxMemory int64
	maxFiles  int
	// maxRecord is 0 if the size of a record has no limit.
	maxRecord int64

	files         []*pendingFile
	byTime        map[int32]*pendingFile
	byTuple       map[string]*pendingFile
	memory, input int64
}

type pendingFile struct {
	time   int32
	tuple  []iceberg.PartitionValue
	writer tabledata.Writer
	memory int64 // of the writer
	copied []tabledata.Record
	counts commit.RowCounts
}

// add takes a record unless the set is full. Its errors are those of Converter.Convert, or a writer's.
func (s *fileSet) add(r *tabledata.Record) (taken bool, _ error) {
	time := iceberg.PartitionOf(s.transform, r.Micros())
	if s.memory >= s.maxMemory && (s.input >= minInput || s.memory >= 2*s.maxMemory+minSlotBytes) {
		return false, nil
	}
	size, err := s.checkSize(r)
	if err != nil {
		return false, err
	}
	row, err := s.convert(r)
	if err != nil {
		return false, err
	}
	f := s.fileOf(time)
	if f == nil {
		if len(s.files) >= s.maxFiles {
			return false, nil
		}
		if f, err = s.open(time); err != nil {
			return false, err
		}
	}
	s.input += size
	if f.writer == nil {
		f.copied = append(f.copied, cloneRecord(*r))
		s.memory += size
		return true, nil
	}
	if err := s.write(f, r, row); err != nil {
		return false, err
	}
	memory := f.writer.Memory()
	s.memory += memory - f.memory
	f.memory = memory
	return true, nil
}

// convert returns a record's row, and has tuples place it.
func (s *fileSet) convert(r *tabledata.Record) (tabledata.Row, error) {
	row, err := s.converter.Convert(*r)
	if err != nil || s.tuples == nil {
		return row, err
	}
	if refused := s.tuples.place(row); refused != nil {
		row = s.errorRow(r, refused)
		return row, s.tuples.place(row)
	}
	return row, nil
}

func (s *fileSet) errorRow(r *tabledata.Record, reason error) tabledata.Row {
	row := s.converter.Raw(*r)
	row[tabledata.ColumnIndex(s.schema, tabledata.ErrorColumn)] = tabledata.BytesValue([]byte(reason.Error()))
	return row
}

// fileOf returns the file for the last converted row, or nil.
func (s *fileSet) fileOf(time int32) *pendingFile {
	if s.tuples != nil {
		return s.byTuple[string(s.tuples.key)]
	}
	return s.byTime[time]
}

func (s *fileSet) open(time int32) (_ *pendingFile, err error) {
	f := &pendingFile{time: time}
	if len(s.files) < maxWriters && s.memory <= s.maxMemory/2 {
		if f.writer, err = s.encoder.NewWriter(s.schema); err != nil {
			return nil, err
		}
	}
	if s.byTime == nil {
		s.byTime, s.byTuple = map[int32]*pendingFile{}, map[string]*pendingFile{}
	}
	s.files, s.byTime[time] = append(s.files, f), f
	if s.tuples != nil {
		f.tuple, s.byTuple[string(s.tuples.key)] = slices.Clone(s.tuples.tuple), f
	}
	return f, nil
}

// write falls back to an error row if the file format cannot hold the decoded value.
func (s *fileSet) write(f *pendingFile, r *tabledata.Record, row tabledata.Row) error {
	if refused := f.writer.Write(row); refused != nil {
		decoded := slices.Clone(row)
		row = s.errorRow(r, refused)
		if s.tuples != nil {
			s.tuples.copySources(row, decoded)
		}
		if err := f.writer.Write(row); err != nil {
			return err
		}
	}
	if reason := s.converter.Reason(row); reason != "" {
		f.counts.ErrorRows++
		if tabledata.IsIncomplete(reason) {
			f.counts.IncompleteRows++
		}
	}
	if s.converter.Undeclared() {
		f.counts.UndeclaredRows++
	}
	return nil
}

// finish encodes a file, and frees its writer and records.
func (s *fileSet) finish(f *pendingFile) (data []byte, info iceberg.DataFile, err error) {
	if f.writer == nil {
		if f.writer, err = s.encoder.NewWriter(s.schema); err != nil {
			return nil, info, err
		}
	}
	for i := range f.copied {
		row, err := s.convert(&f.copied[i])
		if err != nil {
			return nil, info, err
		}
		if err := s.write(f, &f.copied[i], row); err != nil {
			return nil, info, err
		}
	}
	data, info, err = f.writer.Finish()
	info.Partition, info.Tuple = f.time, f.tuple
	f.writer, f.copied = nil, nil
	return data, info, err
}

func (s *fileSet) checkSize(r *tabledata.Record) (int64, error) {
	size := recordSize(r)
	if s.maxRecord > 0 && size > s.maxRecord {
		return size, fmt.Errorf("the record at offset %d takes %d bytes, and the broker's memory limit allows %d for a row: "+
			"raise that limit, or delete the records up to this one", r.Offset, size, s.maxRecord)
	}
	return size, nil
}

func recordSize(r *tabledata.Record) int64 {
	size := recordOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += recordOverhead + len(h.Key) + len(h.Value)
	}
	return int64(size)
}

func cloneRecord(r tabledata.Record) tabledata.Record {
	r.Key, r.Value, r.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i] = tabledata.Header{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}
	return r
}
