package commit

import (
	"fmt"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

const errorRowBytes = 8

// errorRow is a row with a kafka_error.
type errorRow struct {
	position   uint32
	incomplete bool
}

// MarkError records that the row of the last Add has a kafka_error.
func (c *KeyChanges) MarkError(reason string) {
	c.errors = append(c.errors, errorRow{c.rows - 1, tabledata.IsIncomplete(reason)})
}

// subtractErrors lowers Replaced for the rows of earlier files that some changes replace, and for their own.
func (u *Upserter) subtractErrors(replaced Positions, changes *KeyChanges, superseded []uint32) error {
	if u.Replaced == nil {
		return nil
	}
	if len(changes.errors) > 0 {
		slices.Sort(superseded)
		u.Replaced.subtract(changes.errors, superseded)
	}
	for _, f := range u.Files.Data {
		// A count is no reason to stop the partition for a file that is too large.
		if len(replaced[f.Path]) == 0 || f.Bytes > u.MaxFileBytes || !slices.Contains(u.Files.WithErrors, f.Path) {
			continue
		}
		rows, err := u.errorsIn(f)
		if err != nil {
			return err
		}
		u.Replaced.subtract(rows, replaced[f.Path])
	}
	return nil
}

func (c *RowCounts) subtract(rows []errorRow, sorted []uint32) {
	for _, row := range rows {
		if !containsSorted(sorted, row.position) {
			continue
		}
		c.ErrorRows--
		if row.incomplete {
			c.IncompleteRows--
		}
	}
}

func (u *Upserter) errorsIn(f LiveFile) ([]errorRow, error) {
	cached := u.Cache.files[f.Path]
	if cached.errors != nil {
		return cached.errors, nil
	}
	column, found := u.Schema.Column(tabledata.ErrorColumn)
	if !found {
		return nil, fmt.Errorf("the table has no column %s", tabledata.ErrorColumn)
	}
	err := u.Table.scan(f, iceberg.Schema{Fields: []iceberg.Field{column}}, u.MaxFileBytes, func(position uint32, row tabledata.Row) error {
		if row[0].Valid {
			cached.errors = append(cached.errors, errorRow{position, tabledata.IsIncomplete(string(row[0].Bytes))})
		}
		return nil
	})
	if err == nil {
		u.Cache.add(f.Path, cached)
	}
	return cached.errors, err
}

// Locate returns the live rows of some keys, and the size of the files that have them.
func (u *Upserter) Locate(keys []tabledata.KeyHash) (_ Positions, fileBytes int64, _ error) {
	sorted := make([]tabledata.KeyRow, len(keys))
	u.Table.env.Host.Tasks.Compute("table index", len(keys), func() {
		for i, key := range keys {
			sorted[i] = key.At(0)
		}
		tabledata.SortKeyRows(sorted)
	})
	rows, err := u.findLiveRows(sorted)
	for _, f := range u.Files.Data {
		if len(rows[f.Path]) > 0 {
			fileBytes += f.Bytes
		}
	}
	return rows, fileBytes, err
}

// ReadRows visits some columns of the rows that Locate has found, inside Tasks.Compute. It downloads their files whole.
func (u *Upserter) ReadRows(rows Positions, columns iceberg.Schema, visit func(tabledata.Row) error) error {
	for _, f := range u.Files.Data {
		wanted := rows[f.Path]
		if len(wanted) == 0 {
			continue
		}
		err := u.Table.scan(f, columns, u.MaxFileBytes, func(position uint32, row tabledata.Row) error {
			if len(wanted) == 0 || wanted[0] != position {
				return nil
			}
			wanted = wanted[1:]
			return visit(row)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
