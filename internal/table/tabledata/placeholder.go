package tabledata

import (
	"bytes"
	"slices"
	"strings"

	"millrace/internal/base/legacytext"
	"millrace/internal/table/iceberg"
)

// PostgreSQL leaves a large value out of an update that does not change it. Debezium then sends the default of its config
// unavailable.value.placeholder, in a form that fits the column's type.
const (
	placeholder = "__debezium_unavailable_value"
	// placeholderUUID is Java's UUID.nameUUIDFromBytes of it.
	placeholderUUID   = "b68a35a7-17ad-35b3-af2a-ae46edb4545a"
	placeholderHstore = `{"` + placeholder + `":"` + placeholder + `"}`

	maxMarkedNameBytes = maxErrorBytes / 2
)

// sentPlaceholder is a field that looks like a placeholder.
type sentPlaceholder struct {
	field int
	// canBeValue is false if the source's column cannot hold it: the bare text is not JSON.
	canBeValue bool
}

// placeholderTest returns nil for a type that cannot have a placeholder.
func placeholderTest(t SourceType) func(*Value) bool {
	switch t.Kind {
	case iceberg.String, iceberg.Binary:
		return func(v *Value) bool { return string(v.Bytes) == placeholder || string(v.Bytes) == placeholderHstore }
	case iceberg.Map:
		return func(v *Value) bool { return len(v.Items) == 2 && string(v.Items[0].Bytes) == placeholder }
	case iceberg.List:
		return isPlaceholderList
	}
	return nil
}

func isPlaceholderList(v *Value) bool {
	if len(v.Items) == 1 {
		return string(v.Items[0].Bytes) == placeholder || string(v.Items[0].Bytes) == placeholderUUID
	}
	// A list of integers has one for each byte.
	return slices.EqualFunc(v.Items, []byte(placeholder), func(item Value, c byte) bool { return item.Int == int64(c) })
}

// withoutPlaceholders makes the fields of a row null that have a placeholder, and notes them in the arena.
func withoutPlaceholders(d Decoder) Decoder {
	if d.Type.Kind != iceberg.Struct || d.Type.Union {
		return d
	}
	type candidate struct {
		field int
		test  func(*Value) bool
	}
	var candidates []candidate
	for i, f := range d.Type.Fields {
		if test := placeholderTest(f.Type); test != nil {
			candidates = append(candidates, candidate{i, test})
		}
	}
	return Decoder{Type: d.Type, Decode: func(data []byte, a *Arena) (Value, error) {
		row, err := d.Decode(data, a)
		// A snapshot has read every value, so there that text is the column's own.
		if err != nil || !row.Valid || a.change.op == opSnapshot {
			return row, err
		}
		a.noteNulls(row)
		for _, c := range candidates {
			if c.test(&row.Items[c.field]) && !a.sendsValue(c.field) {
				sent := row.Items[c.field]
				invalid := isPlaceholderText(sent) && d.Type.Fields[c.field].Type.Logical.Name == "io.debezium.data.Json"
				row.Items[c.field] = Value{}
				a.change.placeholders = append(a.change.placeholders, sentPlaceholder{field: c.field, canBeValue: !invalid})
			}
		}
		return row, nil
	}}
}

// locatePlaceholders finds the columns of the fields that had a placeholder. A field without a top-level column of its own
// cannot get a value from elsewhere.
func (c *Converter) locatePlaceholders(b *binding, change *change) {
	c.binding = b
	for _, p := range change.placeholders {
		if at, found := b.columnOf(p.field); found {
			c.unavailable, c.placeholders = append(c.unavailable, at), append(c.placeholders, p)
		} else {
			c.addReason("Debezium has sent a placeholder for the field " + b.decoder.Type.Fields[p.field].Name + ": set REPLICA IDENTITY FULL")
		}
	}
	for _, field := range change.nulls {
		if at, found := b.columnOf(field); found {
			c.nulls = append(c.nulls, at)
		}
	}
}

// Unavailable returns the positions of the columns for which the last record had a placeholder. It is valid until the next
// record.
func (c *Converter) Unavailable() []int { return c.unavailable }

// Incomplete reports whether the row of the last record needs Complete.
func (c *Converter) Incomplete() bool { return len(c.unavailable)+len(c.nulls) > 0 }

// Continues reports whether the last record may be an update of its key's row. After an update of the key, Debezium
// sends an insert.
func (c *Converter) Continues() bool {
	op := c.value.arena.change.op
	return op == opUpdate || op == noEvent
}

// rival is a column whose value a placeholder for another may stand for, if the previous row has a certain schema.
// Debezium does not report renames: after DROP a and RENAME b TO a, the unchanged value of a is the one that b had.
type rival struct {
	schema int32
	column int
}

// rivalsOf returns the columns of the same kind that the last record's schema has lost, or has on the other side of a column.
func (c *Converter) rivalsOf(at int) []rival {
	b, fields := c.binding, c.value.layout.Schema.Fields
	list, cached := b.rivals[at]
	if cached {
		return list
	}
	present, id := b.root.columnIDs(fields), fields[at].ID
	now := slices.Index(present, id)
	for _, t := range c.types {
		then := slices.Index(t.Order, id)
		for i, other := range t.Order {
			j := slices.Index(present, other)
			if then < 0 || (j >= 0 && (i < then) == (j < now)) {
				continue
			}
			column := slices.IndexFunc(fields, func(f iceberg.Field) bool { return f.ID == other })
			if column >= 0 && fields[column].Type.Kind == fields[at].Type.Kind {
				list = append(list, rival{t.Schema, column})
			}
		}
	}
	if b.rivals == nil {
		b.rivals = map[int][]rival{}
	}
	b.rivals[at] = list
	return list
}

// AppendNeeded appends the positions of the columns for which Complete and DeletesOther ask. Some may be repeated.
func (c *Converter) AppendNeeded(columns []int) []int {
	// Every row has a partition, so that column shows whether there is a row.
	columns = append(append(columns, c.base[basePartition], c.base[baseError]), c.nulls...)
	if doubt := c.value.arena.change.doubt; doubt != nil {
		columns = append(columns, doubt.columns...)
	}
	for _, at := range c.unavailable {
		columns = append(columns, at, c.metadata[metaSchemaID])
		for _, r := range c.rivalsOf(at) {
			columns = append(columns, r.column)
		}
	}
	return columns
}

// carriedValue is null if the previous row has no value for a column, or several that may be meant.
func (c *Converter) carriedValue(at int, previous func(column int) Value) Value {
	for _, r := range c.rivalsOf(at) {
		if previous(c.metadata[metaSchemaID]).Int != int64(r.schema) {
			continue
		}
		if !staysInRow(previous(r.column)) {
			return Value{}
		}
	}
	return previous(at)
}

// Complete fills the unavailable columns of the last row from the key's previous row, by the positions of columns. A placeholder
// never stands for null, so a null means that the value is unknown. The row is then marked, and keeps the record's bytes.
// It is also marked for a null that may be an unchanged value.
func (c *Converter) Complete(r *Record, previous func(column int) Value) {
	var unknown []string
	for i, at := range c.unavailable {
		c.row[at] = c.resolvePlaceholder(c.placeholders[i], at, previous)
		if !c.row[at].Valid {
			unknown = append(unknown, c.value.layout.Schema.Fields[at].Name)
		}
	}
	cause := "or the update has set null, which looks the same"
	if len(unknown) > 0 {
		cause = "and no earlier row is known to have it"
		c.row[c.base[baseValue]] = nullable(r.Value)
	}
	for _, at := range c.nulls {
		if c.doubtsNull(at, previous) {
			unknown = append(unknown, c.value.layout.Schema.Fields[at].Name)
		}
	}
	if len(unknown) == 0 {
		return
	}
	earlier := c.Reason(c.row)
	c.row[c.base[baseError]] = Value{}
	c.addReason(legacytext.IncompleteRow + truncate(strings.Join(unknown, ", "), maxMarkedNameBytes) +
		", " + cause + ": set REPLICA IDENTITY FULL on the source table, and take a snapshot")
	if earlier != "" {
		c.addReason(earlier)
	}
}

// IsIncomplete reports whether a kafka_error is that of a row which Complete has marked.
func IsIncomplete(reason string) bool {
	_, marked := legacytext.IncompleteColumns(reason)
	return marked
}

// Clone returns a copy that shares no memory with v, and about its size.
func (v Value) Clone() (_ Value, size int64) {
	v.Bytes, v.Items = bytes.Clone(v.Bytes), slices.Clone(v.Items)
	size = int64(valueBytes + len(v.Bytes))
	for i := range v.Items {
		item, itemSize := v.Items[i].Clone()
		v.Items[i], size = item, size+itemSize
	}
	return v, size
}
