package tables

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

const (
	maxPageFiles = 1024
	// rowsPerStep limits how long other work waits for a core.
	rowsPerStep = 512
)

// files checks the next data files against their manifests. It reaches those that are older than the log too, and proves the
// bounds by which pages skip files.
func (s *verifyStep) files() (*adminapi.TableVerifyResponse, error) {
	if s.identity() != s.request.Identity {
		return nil, errTableChanged
	}
	page := filePage{after: s.request.After}
	if err := s.dataFiles(page.offer); err != nil {
		return nil, err
	}
	last, more := page.end()
	s.slots.Acquire()
	defer s.slots.Release()
	schema, r := s.state.Metadata.CurrentSchema(), &adminapi.TableVerifyResponse{}
	if err := s.dataFiles(func(f iceberg.DataFile) error {
		if f.Path <= page.after || f.Path > last {
			return nil
		}
		r.Rows += f.Rows
		return s.readRows(f, schema, boundsCheck(f, schema))
	}); err != nil {
		return nil, err
	}
	if more {
		r.After = last
	}
	return r, nil
}

// filePage selects files in the order of their paths, which unlike that of manifests is the same after a commit.
type filePage struct {
	after string
	// first has one file more than a page, if there are so many.
	first []iceberg.DataFile
}

func (p *filePage) offer(f iceberg.DataFile) error {
	if f.Path > p.after {
		i, _ := slices.BinarySearchFunc(p.first, f.Path, func(f iceberg.DataFile, path string) int { return strings.Compare(f.Path, path) })
		p.first = slices.Insert(p.first, i, iceberg.DataFile{Path: f.Path, Bytes: f.Bytes})
		p.first = p.first[:min(len(p.first), maxPageFiles+1)]
	}
	return nil
}

func (p *filePage) end() (last string, more bool) {
	var size int64
	for i, f := range p.first {
		if i == maxPageFiles || size >= maxPageBytes {
			return last, true
		}
		last, size = f.Path, size+f.Bytes
	}
	return last, false
}

// boundsCheck returns a function that rejects a row which a filtered query could miss.
func boundsCheck(f iceberg.DataFile, schema iceberg.Schema) func(tabledata.Row) error {
	stats := make([]iceberg.ColumnStats, len(schema.Fields))
	for i, field := range schema.Fields {
		if at := slices.IndexFunc(f.Columns, func(c iceberg.ColumnStats) bool { return c.FieldID == field.ID }); at >= 0 {
			stats[i] = f.Columns[at]
		}
	}
	return func(row tabledata.Row) error {
		for i := range row {
			if row[i].Valid && outsideBounds(schema.Fields[i].Type.Kind, &row[i], &stats[i]) {
				return fmt.Errorf("its column %q has a value outside the bounds in its manifest", schema.Fields[i].Name)
			}
		}
		return nil
	}
}

// outsideBounds checks only integers, times, strings and bytes.
func outsideBounds(kind iceberg.Kind, v *tabledata.Value, c *iceberg.ColumnStats) bool {
	switch kind {
	case iceberg.Int, iceberg.Long, iceberg.Date, iceberg.Time, iceberg.Timestamp, iceberg.TimestampTZ:
		return v.Int < integerBound(c.Lower, math.MinInt64) || v.Int > integerBound(c.Upper, math.MaxInt64)
	case iceberg.String, iceberg.Binary, iceberg.Fixed:
		return bytes.Compare(v.Bytes, c.Lower) < 0 || (c.Upper != nil && bytes.Compare(v.Bytes, c.Upper) > 0)
	}
	return false
}

// readRows visits a file's rows inside Tasks.Compute. The caller holds a slot.
func (s *verifyStep) readRows(f iceberg.DataFile, schema iceberg.Schema, visit func(tabledata.Row) error) error {
	data, err := s.table.Read(f, s.slotBytes-s.slotBytes/4)
	if err != nil {
		return fmt.Errorf("cannot verify a data file: %w", err)
	}
	var reader tabledata.Reader
	var rows int64
	s.compute("tables.verify", 0, func() { reader, err = s.backend.Files.NewReader(data, schema) })
	for err == nil {
		s.compute("tables.verify", rowsPerStep, func() {
			for end := rows + rowsPerStep; rows < end && err == nil; rows++ {
				var row tabledata.Row
				if row, err = reader.Next(); err != nil {
					return
				}
				err = visit(row)
			}
		})
	}
	if !errors.Is(err, io.EOF) {
		return fmt.Errorf("the data file %q is invalid: %w", f.Path, err)
	}
	if rows != f.Rows {
		return fmt.Errorf("the data file %q has %d readable rows, but its manifest records %d", f.Path, rows, f.Rows)
	}
	return nil
}
