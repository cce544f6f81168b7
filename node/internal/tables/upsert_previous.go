package tables

import (
	"errors"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/partition/batch"
)

const (
	// maxPreviousKeys and maxPreviousFileBytes limit one search for the rows that updates with placeholders replace.
	maxPreviousKeys      = 16 << 10
	maxPreviousFileBytes = 512 << 20
)

var errPreviousTooLarge = errors.New("the previous rows do not fit into memory")

// previousRows has the latest row of some keys of one partition, with the columns that their next records need
// for Debezium's placeholders and doubtful deletes. It follows the records that the conversion takes. A nil *previousRows knows no key.
type previousRows struct {
	source *source
	keys   tabledata.KeyIdentity
	// columns are sorted positions in the table's schema.
	columns []int
	rows    map[tabledata.KeyHash]*previousRow
	// If the rows outgrow maxBytes, they are discarded, and the next placeholder starts another search.
	bytes, maxBytes int64
}

// previousRow has no values if its key has no row.
type previousRow struct {
	offset int64
	values []tabledata.Value
	bytes  int64
}

// complete fills the columns for which the converter's last record has placeholders. It returns false if that needs a
// row which has not been searched for.
func (p *previousRows) complete(converter *tabledata.Converter, r *tabledata.Record) bool {
	if !converter.Incomplete() {
		return true
	}
	var values []tabledata.Value
	if r.Key != nil && converter.Continues() {
		row := p.findNeeded(converter, r)
		if row == nil {
			return false
		}
		// A record that the table has not read may have changed the values.
		if !p.source.Unread.Between(row.offset, r.Offset) {
			values = row.values
		}
	}
	converter.Complete(r, p.byColumn(values))
	return true
}

// byColumn gives access to the values of a row by their positions in the table's schema.
func (p *previousRows) byColumn(values []tabledata.Value) func(int) tabledata.Value {
	return func(column int) tabledata.Value {
		if values == nil {
			return tabledata.Value{}
		}
		return values[slices.Index(p.columns, column)]
	}
}

// findNeeded returns nil unless the key was searched for, with all columns that the converter's last record needs.
func (p *previousRows) findNeeded(converter *tabledata.Converter, r *tabledata.Record) *previousRow {
	row := p.find(r)
	if row == nil || slices.ContainsFunc(converter.AppendNeeded(nil), func(at int) bool { return !slices.Contains(p.columns, at) }) {
		return nil
	}
	return row
}

func (p *previousRows) find(r *tabledata.Record) *previousRow {
	if p == nil || len(p.rows) == 0 || r.Key == nil || r.Partition != p.source.Partition {
		return nil
	}
	return p.rows[p.keys.Hash(r.Key)]
}

// observe takes the row of a record, which is nil if it deletes its key.
func (p *previousRows) observe(r *tabledata.Record, row tabledata.Row) {
	previous := p.find(r)
	if previous == nil {
		return
	}
	var values []tabledata.Value
	for i := 0; row != nil && i < len(p.columns); i++ {
		values = append(values, row[p.columns[i]])
	}
	p.set(previous, r.Offset, values)
	if p.bytes > p.maxBytes {
		p.rows = nil
	}
}

func (p *previousRows) set(row *previousRow, offset int64, values []tabledata.Value) {
	copied, size := tabledata.Value{Items: values}.Clone()
	p.bytes += size - row.bytes
	*row = previousRow{offset: offset, values: copied.Items, bytes: size}
}

// findPrevious reads the rows that the next records of a source need, from the table's files. The first of these records
// needs a row, and the result always serves that one.
func (c *conversion) findPrevious(from *source) (*previousRows, error) {
	p := &previousRows{source: from, keys: c.request.Upsert.keys(), maxBytes: c.slotBytes / 4}
	keys, err := c.keysThatNeedRows(p)
	if err != nil {
		return nil, err
	}
	u, release := c.upserterOf(from.Partition)
	defer release()
	fields := c.request.Layout.Schema.Fields
	key, _ := c.request.Layout.Schema.Column(tabledata.KeyColumn) // the converter has checked both
	offset, _ := c.request.Layout.Schema.Column(tabledata.OffsetColumn)
	projection := iceberg.Schema{Fields: []iceberg.Field{key, offset}}
	for _, at := range p.columns {
		projection.Fields = append(projection.Fields, fields[at])
	}
	for ; ; keys = keys[:(len(keys)+1)/2] {
		positions, fileBytes, err := u.Locate(keys)
		if err != nil {
			return nil, err
		}
		if fileBytes > maxPreviousFileBytes && len(keys) > 1 {
			continue
		}
		p.rows, p.bytes = make(map[tabledata.KeyHash]*previousRow, len(keys)), 0
		for _, key := range keys {
			p.rows[key] = &previousRow{}
		}
		if err := u.ReadRows(positions, projection, p.load); !errors.Is(err, errPreviousTooLarge) {
			return p, err
		}
	}
}

// load takes a stored row with its key, its offset and the columns.
func (p *previousRows) load(row tabledata.Row) error {
	if previous := p.rows[p.keys.Hash(row[0].Bytes)]; previous != nil {
		p.set(previous, row[1].Int, row[2:])
	}
	if p.bytes > p.maxBytes && len(p.rows) > 1 {
		return errPreviousTooLarge
	}
	return nil
}

// keysThatNeedRows reads ahead in the log. It returns the keys in the order of their records, and sets p.columns.
func (c *conversion) keysThatNeedRows(p *previousRows) (keys []tabledata.KeyHash, _ error) {
	from, until := p.source, c.now().Add(c.request.Duration)
	listed := map[tabledata.KeyHash]bool{}
	var record tabledata.Record
	inTime := func() bool { return len(keys) == 0 || c.now() < until }
	_, err := c.readLog(from.log, max(from.Next, from.log.View().LogStart), from.view.LastStable, logVisitor{more: inTime, record: func(read *batch.Record) bool {
		setRecord(&record, from.Partition, read)
		// The conversion stops at a record that fails, and reports it.
		if _, err := c.converter.Upsert(record); err != nil {
			return false
		}
		continues := c.converter.Incomplete() && record.Key != nil && c.converter.Continues()
		// The identity may change before the conversion comes to the record.
		if !continues && !c.converter.DoubtsKey(tabledata.PartialIdentity) {
			return true
		}
		for _, at := range c.converter.AppendNeeded(nil) {
			if i, found := slices.BinarySearch(p.columns, at); !found {
				p.columns = slices.Insert(p.columns, i, at)
			}
		}
		if key := p.keys.Hash(record.Key); !listed[key] {
			keys, listed[key] = append(keys, key), true
		}
		return len(keys) < maxPreviousKeys
	}})
	return keys, err
}
