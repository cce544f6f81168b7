package icebergtest

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// RowID is a row of a data file.
type RowID struct {
	Path     string
	Position int64
}

var positionDeletes = iceberg.Schema{Fields: []iceberg.Field{
	{ID: 2147483546, Name: "file_path", Required: true, Type: iceberg.Type{Kind: iceberg.String}},
	{ID: 2147483545, Name: "pos", Required: true, Type: iceberg.Type{Kind: iceberg.Long}},
}}

func (r Reader) eachRow(path string, schema iceberg.Schema, visit func(RowID, tabledata.Row) error) error {
	data, err := r.Get(path)
	if err != nil {
		return err
	}
	rows, err := r.Files.NewReader(data, schema)
	for id := (RowID{Path: path}); err == nil; id.Position++ {
		var row tabledata.Row
		if row, err = rows.Next(); err == nil {
			err = visit(id, row)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return fmt.Errorf("%s: %w", path, err)
}

// Deleted returns the rows that the delete files among a snapshot's files remove, by the rules of the specification.
func (r Reader) Deleted(files []iceberg.ManifestEntry) (map[RowID]bool, error) {
	deleted, data := map[RowID]bool{}, map[string]iceberg.ManifestEntry{}
	for _, e := range files {
		data[e.File.Path] = e
	}
	for _, e := range files {
		if e.Content == iceberg.Data || r.Files == nil {
			continue
		}
		var last RowID
		err := r.eachRow(e.File.Path, positionDeletes, func(_ RowID, row tabledata.Row) error {
			id := RowID{string(row[0].Bytes), row[1].Int}
			if id.Path < last.Path || (id.Path == last.Path && id.Position <= last.Position) {
				return fmt.Errorf("got %v after %v, want sorted positions", id, last)
			}
			last = id
			if target, live := data[id.Path]; live && applies(e, target) {
				deleted[id] = true
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return deleted, nil
}

func applies(deletes, data iceberg.ManifestEntry) bool {
	excludes := func(c iceberg.ColumnStats) bool {
		return c.FieldID == positionDeletes.Fields[0].ID && (data.File.Path < string(c.Lower) || data.File.Path > string(c.Upper))
	}
	samePartition := deletes.File.SpecID == data.File.SpecID && deletes.File.Partition == data.File.Partition
	return samePartition && deletes.SequenceNumber >= data.SequenceNumber && !slices.ContainsFunc(deletes.File.Columns, excludes)
}

// Rows visits the rows that a query of the table's head returns.
func (r Reader) Rows(m *iceberg.Metadata, visit func(tabledata.Row)) error {
	head, exists := m.Head()
	if !exists {
		return nil
	}
	_, files, err := r.Scan(head)
	if err != nil {
		return err
	}
	deleted, err := r.Deleted(files)
	for _, e := range files {
		if err != nil || e.Content != iceberg.Data {
			continue
		}
		err = r.eachRow(e.File.Path, m.CurrentSchema(), func(id RowID, row tabledata.Row) error {
			if !deleted[id] {
				visit(row)
			}
			return nil
		})
	}
	return err
}

// copyFile returns the bytes of a file, or if the table has deleted rows, a new file without them.
func (r Reader) copyFile(schema iceberg.Schema, file iceberg.DataFile, deleted map[RowID]bool) ([]byte, iceberg.DataFile, error) {
	if len(deleted) == 0 {
		data, err := r.Get(file.Path)
		return data, file, err
	}
	w, err := r.Files.NewWriter(schema)
	if err != nil {
		return nil, file, err
	}
	err = r.eachRow(file.Path, schema, func(id RowID, row tabledata.Row) error {
		if deleted[id] {
			return nil
		}
		return w.Write(row)
	})
	if err != nil {
		return nil, file, err
	}
	data, copied, err := w.Finish()
	copied.SpecID, copied.Partition = file.SpecID, file.Partition
	return data, copied, err
}
