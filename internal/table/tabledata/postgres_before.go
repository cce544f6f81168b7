package tabledata

import (
	"bytes"
	"slices"
	"strconv"

	"millrace/internal/table/iceberg"
)

// PostgreSQL sends only the columns of the replica identity as the old row. Debezium fills each other column with null, its
// default, or the zero of its type. With REPLICA IDENTITY USING INDEX, that includes the columns of the record's key.

// isZeroText recognizes the zero of a text, a decimal, a UUID or a timestamp.
func isZeroText(text []byte) bool {
	return len(bytes.TrimLeft(text, "0.-")) == 0 || bytes.HasPrefix(text, []byte("1970-01-01T00:00:00"))
}

// isFiller reports whether a literal value is the one that Debezium fills its field with. The row may really have it.
func isFiller(f *SourceField, v Value) bool {
	switch f.Type.Kind {
	case iceberg.String:
		return string(v.Bytes) == f.Default || isZeroText(v.Bytes)
	case iceberg.Int, iceberg.Long:
		return v.Int == 0 || (f.Default != "" && strconv.FormatInt(v.Int, 10) == f.Default)
	}
	return isZero(v)
}

func isZero(v Value) bool {
	return v.Int == 0 && len(bytes.TrimLeft(v.Bytes, "\x00")) == 0 && !slices.ContainsFunc(v.Items, func(item Value) bool { return !isZero(item) })
}

// hasOldValue reports whether PostgreSQL has certainly sent a field of the old row.
func (c *change) hasOldValue(field int) bool {
	if c.before == nil {
		return false
	}
	f := &c.postgres.row[field]
	return knowsFiller(f) && !isFiller(f, c.before[field])
}

// knowsFiller reports whether isFiller recognizes every filler of a field.
func knowsFiller(f *SourceField) bool {
	switch f.Type.Kind {
	case iceberg.Int, iceberg.Long, iceberg.List:
		return true
	case iceberg.String:
		return f.Optional || slices.Contains([]string{"", "io.debezium.data.Uuid", "io.debezium.data.Enum", "io.debezium.time.ZonedTimestamp"}, f.Type.Logical.Name)
	case iceberg.Struct, iceberg.Map:
		return false
	}
	return f.Default == ""
}

// declaresDefault reports whether an empty Default means that the source's column has none.
func (f *SourceField) declaresDefault() bool { return f.Optional || f.Required }

// hasOldRow reports whether it has certainly sent all fields: no other replica identity has a nullable column.
func (c *change) hasOldRow() bool {
	for i := range c.before {
		if c.postgres.row[i].Optional && c.hasOldValue(i) {
			return true
		}
	}
	return false
}

// doubtfulDelete has fillers in its key, and values outside it. Either the key is not that of the deleted row, or the
// table has REPLICA IDENTITY FULL and a key such as 0.
type doubtfulDelete struct {
	// wholeKey is set if the key has nothing but fillers.
	wholeKey bool
	// values are those outside the key that can be compared with the columns at these positions.
	columns []int
	values  []Value
}

// examineDelete finds out what the old row of the last record, a delete, says about its key.
func (c *Converter) examineDelete(key []byte) error {
	change := &c.value.arena.change
	if change.before == nil {
		return nil
	}
	if change.hasOldRow() {
		change.event.Identity = FullIdentity
		return nil
	}
	names, err := c.keyFields(key)
	if err != nil || len(names) == 0 {
		return err
	}
	var fillers int
	var others []int
	for i, v := range change.before {
		f := &change.postgres.row[i]
		switch inKey := slices.Contains(names, f.Name); {
		case inKey && isFiller(f, v):
			fillers++
		case !inKey && change.hasOldValue(i):
			others = append(others, i)
		}
	}
	switch {
	case len(others) == 0:
	case !change.postgres.row[0].declaresDefault():
		// The other values may be defaults, so only the lack of a row shows anything.
		if fillers == len(names) {
			change.doubt = &doubtfulDelete{wholeKey: true}
		}
	case fillers == 0:
		change.event.Identity = FullIdentity
	default:
		change.doubt = &doubtfulDelete{wholeKey: fillers == len(names)}
		for _, i := range others {
			c.addOldValue(change, i)
		}
	}
	return nil
}

func (c *Converter) keyFields(key []byte) (names []string, _ error) {
	s, payload, err := c.keySchema(key)
	if s == nil || s.Source == nil {
		for name := range jsonMembers(key) {
			names = append(names, string(name))
		}
		return names, err
	}
	if message, _, err := s.Source.RowMessage(payload, s.MixedIndexes); err == nil {
		for _, f := range c.key.bindingOf(s, message).decoder.Type.Fields {
			names = append(names, f.Name)
		}
	}
	return names, nil
}

// addOldValue leaves out a field whose column may hold the same value in another form.
func (c *Converter) addOldValue(change *change, field int) {
	at, found := c.binding.columnOf(field)
	if !found {
		return
	}
	if step := c.binding.root.parts[field].step; step != stepNone && step != stepString {
		return
	}
	if change.postgres.row[field].Type.Logical.Name == "io.debezium.data.Enum" {
		return // a label can be renamed without an event
	}
	v := change.before[field]
	if _, convert := columnType(change.postgres.row[field].Type); convert != nil {
		convert(&v, &c.value.arena)
	}
	change.doubt.columns, change.doubt.values = append(change.doubt.columns, at), append(change.doubt.values, v)
}

// DoubtsKey reports whether the last record is a delete whose key Debezium may have filled in, given what earlier events have shown.
func (c *Converter) DoubtsKey(shown Identity) bool {
	doubt := c.value.arena.change.doubt
	return doubt != nil && (doubt.wholeKey || shown != FullIdentity)
}

// DeletesOther reports whether such a delete describes another row than that of its key. previous is as for Complete.
func (c *Converter) DeletesOther(previous func(column int) Value) bool {
	doubt := c.value.arena.change.doubt
	for i, at := range doubt.columns {
		stored, sent := previous(at), doubt.values[i]
		if stored.Valid && (stored.Int != sent.Int || !bytes.Equal(stored.Bytes, sent.Bytes)) {
			return true
		}
	}
	return false
}
