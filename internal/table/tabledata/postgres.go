package tabledata

import (
	"cmp"
	"slices"

	"millrace/internal/table/iceberg"
)

// Stamp orders the changes of a PostgreSQL database. An event that Debezium repeats after a restart has its first Stamp.
type Stamp struct {
	// Micros is the time of the commit. The LSN alone would not do, since concurrent transactions interleave.
	Micros int64 `json:"us"`
	LSN    int64 `json:"lsn"`
}

// After reports whether s is the later change.
func (s Stamp) After(other Stamp) bool {
	return cmp.Or(cmp.Compare(s.Micros, other.Micros), cmp.Compare(s.LSN, other.LSN)) > 0
}

// Identity is what events have shown of a table's REPLICA IDENTITY. It is empty if they have shown nothing.
type Identity string

// Only with FullIdentity do events have all values of a row.
const (
	FullIdentity    Identity = "full"
	PartialIdentity Identity = "partial"
)

// Event describes a change event from PostgreSQL. It is zero for any other record.
type Event struct {
	Stamp
	Transaction      int64
	Inserts, Deletes bool
	Identity         Identity
	// Reads is set for a row of a snapshot, whose time is when the connector began to read the table.
	Reads bool
}

// Event describes the last record of Upsert.
func (c *Converter) Event() Event { return c.value.arena.change.event }

// postgresFields locates what Debezium's connector for PostgreSQL adds to a row.
type postgresFields struct {
	// before and source are fields of the event, and the others are fields of source.
	before, source                    int
	connector, transaction, lsn, time int
	microsPerUnit                     int64
	// row has the literal types of before and after.
	row []SourceField
	// omittable are the fields of the row that are null where others have a placeholder.
	omittable []int
}

// postgresFieldsOf returns nil if the events cannot be that connector's.
func postgresFieldsOf(e *envelope) *postgresFields {
	if !e.has("before") || !e.has("source") {
		return nil
	}
	p := &postgresFields{before: e.event.fieldIndex("before"), source: e.event.fieldIndex("source")}
	source, after := e.event.Fields[p.source].Type, e.event.Fields[e.after].Type
	p.connector, p.transaction, p.lsn = source.fieldIndex("connector"), source.fieldIndex("txId"), source.fieldIndex("lsn")
	p.time, p.microsPerUnit = source.fieldIndex("ts_us"), 1
	if p.time < 0 {
		p.time, p.microsPerUnit = source.fieldIndex("ts_ms"), 1000
	}
	if min(p.connector, p.transaction, p.lsn, p.time) < 0 || after.Union {
		return nil
	}
	// An inferred schema may describe the two rows differently. The values of before are then not read.
	before := e.event.Fields[p.before].Type
	same := func(a, b SourceField) bool { return a.Name == b.Name && a.Type.Kind == b.Type.Kind }
	if before.Kind == iceberg.Struct && slices.EqualFunc(before.Fields, after.Fields, same) {
		p.row = after.Fields
	}
	for i, f := range after.Fields {
		if lacksPlaceholder(f.Type) {
			p.omittable = append(p.omittable, i)
		}
	}
	return p
}

// describe completes a change whose operation is set.
func (p *postgresFields) describe(event Value, c *change) {
	source, before := event.Items[p.source], event.Items[p.before]
	if !source.Valid || string(source.Items[p.connector].Bytes) != "postgresql" {
		return
	}
	c.postgres = p
	c.event = Event{
		Micros: source.Items[p.time].Int * p.microsPerUnit, LSN: source.Items[p.lsn].Int,
		Transaction: source.Items[p.transaction].Int, Inserts: c.op == opInsert, Deletes: c.op == opDelete, Reads: c.op == opSnapshot,
	}
	if p.row != nil {
		c.before = before.Items
	}
	if c.op == opUpdate && before.Valid {
		c.event.Identity = FullIdentity
	} else if c.op == opUpdate {
		c.event.Identity = PartialIdentity
	}
}

// insertKind is what the headers of a record say about an insert.
type insertKind uint8

const (
	// unknownInsert has none of Debezium's headers, so a transformation may have removed them.
	unknownInsert insertKind = iota
	newRow
	// newKey is the second half of an update of the key.
	newKey
)

func insertKindOf(headers []Header) (kind insertKind) {
	for _, h := range headers {
		switch string(h.Key) {
		case "__debezium.oldkey":
			return newKey
		case "__debezium.context.connectorName":
			kind = newRow
		}
	}
	return kind
}
