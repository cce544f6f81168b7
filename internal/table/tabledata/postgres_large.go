package tabledata

import (
	"slices"
	"strings"

	"millrace/internal/base/legacytext"
	"millrace/internal/table/iceberg"
)

// PostgreSQL leaves a value out of an update only if it is stored outside its row. The functions here use that to tell
// a value that was left out from one that was set to null, or to the placeholder's text.
const (
	// maxInlineBytes is the size of the reference to such a value. A smaller value always stays in its row.
	maxInlineBytes = 18
	// rowTargetBytes is a little less than the default of toast_tuple_target, to which PostgreSQL shrinks a row.
	rowTargetBytes = 1900
)

// lacksPlaceholder reports whether a literal type has large values for which Debezium sends null. A numeric does not
// count: it takes thousands of digits, and each null would cost a search for the previous row.
func lacksPlaceholder(t SourceType) bool {
	name := strings.TrimPrefix(t.Logical.Name, "io.debezium.")
	switch t.Kind {
	case iceberg.Struct:
		return name != "" && name != "data.VariableScaleDecimal" && name != "data.geometry.Point"
	case iceberg.Binary:
		return name == "data.Bits" && t.Logical.Length > maxPaddedBits
	case iceberg.List:
		return !listHasPlaceholder(t.Fields[0].Type)
	}
	return false
}

func listHasPlaceholder(element SourceType) bool {
	switch element.Logical.Name {
	case "io.debezium.time.Date", "io.debezium.data.Uuid", "io.debezium.data.Json":
		return true
	case "":
		return !element.Logical.Int16 && slices.Contains([]iceberg.Kind{iceberg.String, iceberg.Binary, iceberg.Int, iceberg.Long}, element.Kind)
	}
	return false
}

// sendsValue reports whether the event shows that a field was not left out, whatever it looks like.
func (a *Arena) sendsValue(field int) bool {
	c := &a.change
	if c.op == opInsert {
		return a.insert == newRow
	}
	// Debezium takes an unchanged value from the old row, if that has it. Only a schema that declares defaults shows that.
	return c.hasOldRow() || (c.hasOldValue(field) && c.postgres.row[field].declaresDefault())
}

// noteNulls lists the null fields of a row that may have been left out.
func (a *Arena) noteNulls(row Value) {
	c := &a.change
	changesKey := c.event.Inserts && a.insert == newKey
	if c.event.Identity != PartialIdentity && !changesKey {
		return
	}
	for _, i := range c.postgres.omittable {
		if !row.Items[i].Valid {
			c.nulls = append(c.nulls, i)
		}
	}
}

// TrustNulls takes the nulls of the last record as they are. An update of the key does not show the replica identity,
// so the caller has to know it from other events.
func (c *Converter) TrustNulls() { c.nulls = c.nulls[:0] }

// staysInRow reports whether a text or bytes are too short for a placeholder to stand for them.
func staysInRow(v Value) bool { return len(v.Bytes) <= maxInlineBytes && len(v.Items) == 0 }

// isPlaceholderText reports whether a value is the placeholder for a text or bytes.
func isPlaceholderText(v Value) bool { return string(v.Bytes) == placeholder }

// mayLeaveRow reports whether a value is large enough to be stored outside a row like the last one. PostgreSQL moves the
// largest value first, so the row must be too large even if no other value is larger than this one.
func (c *Converter) mayLeaveRow(v Value) bool {
	const headerBytes, fixedBytes = 24, 16
	size, total := headerBytes+storedBytes(v), 0
	for _, f := range c.binding.decoder.Type.Fields {
		switch f.Type.Kind {
		case iceberg.String, iceberg.Binary, iceberg.List, iceberg.Map, iceberg.Struct:
			total += size
		default:
			total += fixedBytes
		}
	}
	return total > rowTargetBytes
}

// storedBytes estimates the size of a value in PostgreSQL, without compression.
func storedBytes(v Value) int {
	size := len(v.Bytes)
	for _, item := range v.Items {
		size += 8 + storedBytes(item)
	}
	return size
}

// lacksValue reports whether a null in the previous row may stand for a value.
func (c *Converter) lacksValue(at int, previous func(column int) Value) bool {
	reason := string(previous(c.base[baseError]).Bytes)
	names, marked := legacytext.IncompleteColumns(reason)
	if marked && len(names) < maxMarkedNameBytes {
		return slices.Contains(strings.Split(names, ", "), c.value.layout.Schema.Fields[at].Name)
	}
	return reason != "" || !previous(c.base[basePartition]).Valid
}

// doubtsNull reports whether a null of the last record may be an unchanged value.
func (c *Converter) doubtsNull(at int, previous func(column int) Value) bool {
	if v := previous(at); v.Valid {
		return c.mayLeaveRow(v)
	}
	return c.lacksValue(at, previous)
}

// resolvePlaceholder returns the value of a field that has one, or null if it is unknown.
func (c *Converter) resolvePlaceholder(p sentPlaceholder, at int, previous func(column int) Value) Value {
	v := c.carriedValue(at, previous)
	if c.value.arena.change.postgres == nil || isPlaceholderText(v) {
		return v
	}
	// After a small value, either the text is the new value, or a migration has made the value large without an event.
	if staysInRow(v) || (p.canBeValue && !c.mayLeaveRow(v)) {
		return Value{}
	}
	return v
}
