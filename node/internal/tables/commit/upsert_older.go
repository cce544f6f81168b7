package commit

import (
	"encoding/binary"
	"fmt"
	"math"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// bounds are the lowest and the highest value that a column can have in a file.
type bounds struct{ lower, upper int64 }

// boundsOf takes a column of 64 bits. Another engine's manifest may lack its bounds.
func boundsOf(f iceberg.DataFile, column iceberg.Field) bounds {
	for _, c := range f.Columns {
		if c.FieldID == column.ID && len(c.Lower) == 8 && len(c.Upper) == 8 {
			return bounds{int64(binary.LittleEndian.Uint64(c.Lower)), int64(binary.LittleEndian.Uint64(c.Upper))}
		}
	}
	return bounds{math.MinInt64, math.MaxInt64}
}

// olderRows has the positions of a file's rows from before a record.
type olderRows struct {
	than      SourceRow
	positions []uint32
}

// CountOlder counts the live rows from before a record: by offset in its partition, and by timestamp in the others.
// It downloads only the data files that have both older and newer rows. Files must come from Table.PartitionFiles.
func (u *Upserter) CountOlder(than SourceRow) (rows int64, _ error) {
	u.Cache.retain(u.Files)
	for _, f := range u.Files.Data {
		column, values, limit := tabledata.TimestampColumn, f.timestamps, than.Timestamp
		if f.partition == than.Partition {
			column, values, limit = tabledata.OffsetColumn, f.offsets, than.Offset
		}
		if values.lower >= limit {
			continue
		}
		deleted, err := u.Deleted(f.Path)
		if err != nil {
			return 0, err
		}
		if values.upper < limit {
			rows += f.Rows - int64(len(deleted))
			continue
		}
		cached := u.Cache.files[f.Path]
		if cached.older.than != than {
			cached.older.than = than
			if cached.older.positions, err = u.rowsBelow(f, column, limit); err != nil {
				return 0, err
			}
			u.Cache.add(f.Path, cached)
		}
		for _, position := range cached.older.positions {
			if !containsSorted(deleted, position) {
				rows++
			}
		}
	}
	return rows, nil
}

func (u *Upserter) rowsBelow(f LiveFile, name string, limit int64) (positions []uint32, _ error) {
	column, found := u.Schema.Column(name)
	if !found {
		return nil, fmt.Errorf("the table has no column %s", name)
	}
	schema := iceberg.Schema{Fields: []iceberg.Field{column}}
	err := u.Table.scan(f, schema, u.MaxFileBytes, func(position uint32, row tabledata.Row) error {
		if row[0].Int < limit {
			positions = append(positions, position)
		}
		return nil
	})
	return positions, err
}
