package trial

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"millrace/internal/backend/parquetfile"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// tableRow is a row in a comparable form.
type tableRow struct {
	partition, offset, micros int64
	key, value                nullableBytes
	headers                   string
	// typed lists the columns from schemas that are not null, sorted by name.
	typed string
	// origin has the schema id, the type name and the mark of a guess.
	origin   string
	hasError bool
}

type nullableBytes struct {
	valid bool
	bytes string
}

// expectedRow converts a record without the broker's code.
func expectedRow(p client.TopicPartition, r client.Fetched) tableRow {
	var headers []string
	for _, h := range r.Headers {
		value := formatValue(iceberg.Type{Kind: iceberg.Binary}, tabledata.Value{Valid: h.Value != nil, Bytes: h.Value})
		headers = append(headers, fmt.Sprintf("[%q %s]", h.Key, value))
	}
	row := tableRow{
		partition: int64(p.Partition), offset: r.Offset, micros: r.Timestamp * 1000, headers: fmt.Sprint(headers),
		key: nullableBytes{r.Key != nil, string(r.Key)}, value: nullableBytes{r.Value != nil, string(r.Value)},
	}
	if p.Topic == eventsTopic {
		row.addEvents(r)
	}
	return row
}

func (r *tableRow) addEvents(record client.Fetched) {
	var typed []string
	if key, ok := parseEvent(record.Key); ok {
		typed = append(typed, key.columns())
	}
	value, ok := parseEvent(record.Value)
	r.hasError = !ok && record.Value != nil
	if ok {
		typed = append(typed, value.columns())
		r.origin = fmt.Sprintf("%d %q 0", value.id, value.schema)
		if !inexact(value.n) {
			r.value = nullableBytes{}
		}
	}
	r.typed = strings.Join(typed, " ")
}

func (r tableRow) String() string {
	return fmt.Sprintf("{time %d, key %.30q (%t), value %.30q (%t), headers %s, columns {%s}, schema {%s}, error %t}",
		r.micros, r.key.bytes, r.key.valid, r.value.bytes, r.value.valid, r.headers, r.typed, r.origin, r.hasError)
}

func formatValue(t iceberg.Type, v tabledata.Value) string {
	switch {
	case !v.Valid:
		return "null"
	case t.Kind == iceberg.String || t.Kind == iceberg.Binary:
		return fmt.Sprintf("%q", v.Bytes)
	case len(t.Fields) == 0:
		return fmt.Sprint(v.Int)
	}
	var items []string
	for i, item := range v.Items {
		items = append(items, formatValue(t.Fields[i%len(t.Fields)].Type, item))
	}
	return fmt.Sprint(items)
}

func newTableRow(schema iceberg.Schema, values tabledata.Row) *tableRow {
	row := &tableRow{}
	var typed []string
	origin := map[string]string{} // by name, since a rebuild may change the order of the columns
	for i, f := range schema.Fields {
		if !values[i].Valid {
			continue
		}
		switch v := values[i]; f.Name {
		case tabledata.PartitionColumn:
			row.partition = v.Int
		case tabledata.OffsetColumn:
			row.offset = v.Int
		case tabledata.TimestampColumn:
			row.micros = v.Int
		case tabledata.KeyColumn:
			row.key = nullableBytes{true, string(v.Bytes)}
		case tabledata.ValueColumn:
			row.value = nullableBytes{true, string(v.Bytes)}
		case tabledata.HeadersColumn:
			row.headers = formatValue(f.Type, v)
		case tabledata.SchemaIDColumn, tabledata.TypeNameColumn, tabledata.GuessedColumn:
			origin[f.Name] = formatValue(f.Type, v)
		case tabledata.ErrorColumn:
			row.hasError = true
		default:
			if _, renamed := schema.Column("label"); f.Name == "name" && !renamed {
				f.Name = "label"
			}
			if f.Name == "n_2" { // which type has the suffix depends on the order of the records
				f.Name = "n"
			}
			typed = append(typed, f.Name+"="+formatValue(f.Type, v))
		}
	}
	slices.Sort(typed)
	ordered := []string{origin[tabledata.SchemaIDColumn], origin[tabledata.TypeNameColumn], origin[tabledata.GuessedColumn]}
	ordered = slices.DeleteFunc(ordered, func(value string) bool { return value == "" })
	row.typed, row.origin = strings.Join(typed, " "), strings.Join(ordered, " ")
	return row
}

// fileVersion is a data file as one manifest describes it and one schema reads it.
type fileVersion struct {
	manifest, file string
	schema         int
}

// readRows reads a data file with the current schema, and checks that no filter would skip a matching row (I5).
func (s *tableStorage) readRows(m *iceberg.Metadata, manifest iceberg.ManifestFile, file iceberg.DataFile) ([]*tableRow, error) {
	data, err := s.get(file.Path)
	key, schema := fileVersion{manifest.Path, file.Path, m.CurrentSchemaID}, m.CurrentSchema()
	rows, cached := s.rows[key]
	if err != nil || cached {
		return rows, err
	}
	spec, _ := m.Spec(manifest.SpecID)
	period := time.Hour.Microseconds()
	if spec.Fields[0].Transform == iceberg.Day {
		period *= 24
	}
	reader, err := parquetfile.Files{}.NewReader(data, schema)
	for err == nil {
		var values tabledata.Row
		if values, err = reader.Next(); err != nil {
			break
		}
		row := newTableRow(schema, values)
		column := excludingColumn(schema, file, values)
		start := file.PartitionValues()[0].Int * period
		inPartition := row.micros >= start && row.micros < start+period
		if spec.Fields[0].Transform == iceberg.Identity {
			inPartition = row.partition == int64(file.Partition)
		}
		if !inPartition || !summaryCovers(manifest, file) {
			column = "the partition"
		}
		if !inColumnPartitions(spec, schema, file, values) {
			column = "a partition column"
		}
		if column != "" {
			return nil, checks.I5.Errorf("a filter on %s would skip the row %v in %s", column, row, file.Path)
		}
		rows = append(rows, row)
	}
	if err != io.EOF || int64(len(rows)) != file.Rows || int64(len(data)) != file.Bytes {
		return nil, checks.I3.Errorf("a live file is unreadable: %s: got %d rows in %d bytes (%v), want %d in %d",
			file.Path, len(rows), len(data), err, file.Rows, file.Bytes)
	}
	s.rows[key] = rows
	return rows, nil
}

// inColumnPartitions checks the partition fields after the first, which are identities.
func inColumnPartitions(spec iceberg.PartitionSpec, schema iceberg.Schema, file iceberg.DataFile, row tabledata.Row) bool {
	for i, f := range spec.Fields[1:] {
		v := row[slices.IndexFunc(schema.Fields, func(column iceberg.Field) bool { return column.ID == f.SourceID })]
		if file.Tuple[i+1] != (iceberg.PartitionValue{Valid: v.Valid, Int: v.Int, Text: string(v.Bytes)}) {
			return false
		}
	}
	return true
}

func summaryCovers(manifest iceberg.ManifestFile, file iceberg.DataFile) bool {
	if manifest.Partitions == nil {
		return true
	}
	for i, s := range *manifest.Partitions {
		p, kind := file.PartitionValues()[i], iceberg.Int
		if p.Text != "" {
			kind = iceberg.String
		}
		covered, v := s.ContainsNull, tabledata.Value{Int: p.Int, Bytes: []byte(p.Text)}
		if p.Valid {
			covered = s.Lower != nil && s.Upper != nil && compareBound(kind, *s.Lower, v) <= 0 && compareBound(kind, *s.Upper, v) >= 0
		}
		if !covered {
			return false
		}
	}
	return true
}

// excludingColumn returns a column whose metrics say that the file does not have the row, or "".
func excludingColumn(schema iceberg.Schema, file iceberg.DataFile, row tabledata.Row) string {
	for _, c := range file.Columns {
		i := slices.IndexFunc(schema.Fields, func(f iceberg.Field) bool { return f.ID == c.FieldID })
		if i < 0 {
			continue
		}
		f, v := schema.Fields[i], row[i]
		excluded := c.Nulls == 0
		if v.Valid {
			excluded = (c.Nulls >= 0 && c.Nulls == c.Values) ||
				(c.Lower != nil && compareBound(f.Type.Kind, c.Lower, v) > 0) || (c.Upper != nil && compareBound(f.Type.Kind, c.Upper, v) < 0)
		}
		if excluded {
			return f.Name
		}
	}
	return ""
}

// compareBound supports the types of the workload's columns. A widened column keeps its four-byte bounds.
func compareBound(kind iceberg.Kind, bound []byte, v tabledata.Value) int {
	switch {
	case kind == iceberg.String || kind == iceberg.Binary:
		return bytes.Compare(bound, v.Bytes)
	case kind == iceberg.Boolean:
		return cmp.Compare(int64(bound[0]), v.Int)
	case len(bound) == 4:
		return cmp.Compare(int64(int32(binary.LittleEndian.Uint32(bound))), v.Int)
	}
	return cmp.Compare(int64(binary.LittleEndian.Uint64(bound)), v.Int)
}
