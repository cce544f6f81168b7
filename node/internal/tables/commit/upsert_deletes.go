package commit

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// The Iceberg specification fixes the columns of a position delete file.
const deletePathID, deletePositionID = 2147483546, 2147483545

var deleteSchema = iceberg.Schema{Fields: []iceberg.Field{
	{ID: deletePathID, Name: "file_path", Required: true, Type: iceberg.Type{Kind: iceberg.String}},
	{ID: deletePositionID, Name: "pos", Required: true, Type: iceberg.Type{Kind: iceberg.Long}},
}}

// Positions has rows of data files, by the files' URLs.
type Positions map[string][]uint32

func (p Positions) paths() []string { return slices.Sorted(maps.Keys(p)) }

// normalize sorts the positions, and removes repeated ones and empty lists.
func (p Positions) normalize() {
	for _, path := range p.paths() {
		slices.Sort(p[path])
		if p[path] = slices.Compact(p[path]); len(p[path]) == 0 {
			delete(p, path)
		}
	}
}

func (p Positions) memory() (bytes int64) {
	for _, path := range p.paths() {
		bytes += int64(cacheOverhead + len(path) + 4*cap(p[path]))
	}
	return bytes
}

// unreadableError means that another download will probably not help.
type unreadableError struct {
	path  string
	cause error
}

func (e *unreadableError) Error() string {
	return fmt.Sprintf("the file %q is invalid: %v", e.path, e.cause)
}
func (e *unreadableError) Unwrap() error { return e.cause }

// scan downloads a file of at most limit bytes, and visits its rows inside Tasks.Compute.
func (t *Table) scan(f LiveFile, schema iceberg.Schema, limit int64, visit func(position uint32, row tabledata.Row) error) error {
	if f.Bytes > limit {
		return fmt.Errorf("%q has %d bytes, and the broker's memory allows %d for a file of an upsert table: "+
			"raise its memory limit, or rewrite the table into smaller files", f.Path, f.Bytes, limit)
	}
	data, err := t.Read(iceberg.DataFile{Path: f.Path, Bytes: f.Bytes}, limit)
	if err != nil {
		return err
	}
	r, err := t.env.Files.NewReader(data, schema)
	var rows int64
	for err == nil {
		t.env.Host.Tasks.Compute("table scan", len(data)/int(1+max(f.Rows, 0)/rowsPerCompute), func() {
			for end := rows + rowsPerCompute; rows < end && err == nil; rows++ {
				var row tabledata.Row
				if row, err = r.Next(); err != nil {
					return
				}
				err = visit(uint32(rows), row)
			}
		})
	}
	if !errors.Is(err, io.EOF) {
		return &unreadableError{f.Path, err}
	}
	if rows != f.Rows || rows > math.MaxUint32 {
		return &unreadableError{f.Path, fmt.Errorf("it has %d rows, and its manifest records %d", rows, f.Rows)}
	}
	return nil
}

// readDeletes returns the normalized content of a delete file.
func (t *Table) readDeletes(f LiveFile, limit int64) (Positions, error) {
	all := Positions{}
	var path string
	var positions []uint32
	err := t.scan(f, deleteSchema, limit, func(_ uint32, row tabledata.Row) error {
		if !row[0].Valid || !row[1].Valid || row[1].Int < 0 || row[1].Int > math.MaxUint32 {
			return errors.New("a row is not a path and a position")
		}
		if string(row[0].Bytes) != path {
			all[path] = positions
			path = string(row[0].Bytes)
			positions = all[path]
		}
		positions = append(positions, uint32(row[1].Int))
		return nil
	})
	all[path] = positions
	all.normalize()
	return all, err
}

// encodeDeletes returns a delete file for normalized positions, of which there must be some.
func (t *Table) encodeDeletes(p Positions) (data []byte, file iceberg.DataFile, _ error) {
	w, err := t.env.Files.NewWriter(deleteSchema)
	if err != nil {
		return nil, file, err
	}
	paths := p.paths()
	for _, path := range paths {
		row := tabledata.Row{tabledata.BytesValue([]byte(path)), {}}
		for chunk := range slices.Chunk(p[path], 4*rowsPerCompute) {
			t.env.Host.Tasks.Compute("table deletes", len(chunk), func() {
				for i := 0; i < len(chunk) && err == nil; i++ {
					row[1] = tabledata.IntValue(int64(chunk[i]))
					err = w.Write(row)
				}
			})
			if err != nil {
				return nil, file, err
			}
		}
	}
	t.env.Host.Tasks.Compute("table deletes", int(w.Memory()), func() { data, file, err = w.Finish() })
	// Readers match a delete file with data files by these bounds, which truncation would make useless.
	for i := range file.Columns {
		if c := &file.Columns[i]; c.FieldID == deletePathID {
			c.Lower, c.Upper = []byte(paths[0]), []byte(paths[len(paths)-1])
		}
	}
	return data, file, err
}
