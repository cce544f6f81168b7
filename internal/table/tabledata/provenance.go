package tabledata

import (
	"hash/crc32"

	"millrace/internal/table/iceberg"
)

// Phase says how the connector has obtained a change event.
type Phase uint8

// The last three phases are the rows of a full snapshot. Its only row is a LastRow.
const (
	NoEvent Phase = iota
	Streamed
	IncrementalRow
	FirstRow
	MiddleRow
	LastRow
)

// Provenance is what the field source of a change event says, with any of Debezium's connectors.
type Provenance struct {
	Phase Phase
	// Micros is the time of the change in the database, or that at which a snapshot began to read the table.
	// It is 0 if the event has no time. An event that is sent again keeps it.
	Micros int64
	// Table is a checksum of the source table's full name. It is not 0.
	Table uint32
}

// Provenance describes the last record of Upsert.
func (c *Converter) Provenance() Provenance { return c.value.arena.change.provenance }

// SchemaID returns the kafka_schema_id of a row, if it has one. The row may be nil.
func (c *Converter) SchemaID(row Row) (id int32, found bool) {
	at := c.metadata[metaSchemaID]
	if row == nil || at < 0 {
		return 0, false
	}
	return int32(row[at].Int), row[at].Valid
}

// provenanceFields locates source in the event, and the other fields in source. A missing field is -1.
type provenanceFields struct {
	source, snapshot, micros, millis int
	names                            []int
}

// provenanceFieldsOf returns nil if the events have no record source.
func provenanceFieldsOf(e *envelope) *provenanceFields {
	p := &provenanceFields{source: e.event.fieldIndex("source")}
	if p.source < 0 {
		return nil
	}
	source := e.event.Fields[p.source].Type
	if source.Kind != iceberg.Struct {
		return nil
	}
	p.snapshot = source.fieldIndex("snapshot")
	p.micros, p.millis = source.fieldIndex("ts_us"), source.fieldIndex("ts_ms")
	for _, name := range []string{"name", "db", "schema", "table", "collection"} {
		if at := source.fieldIndex(name); at >= 0 {
			p.names = append(p.names, at)
		}
	}
	return p
}

func (p *provenanceFields) read(event Value, op operation) Provenance {
	source := event.Items[p.source]
	field := func(at int) Value {
		if at < 0 || !source.Valid {
			return Value{}
		}
		return source.Items[at]
	}
	found := Provenance{Phase: Streamed, Micros: field(p.micros).Int}
	if found.Micros == 0 {
		found.Micros = field(p.millis).Int * 1000
	}
	for _, at := range p.names {
		found.Table = crc32.Update(found.Table, crc32.IEEETable, field(at).Bytes)
	}
	found.Table = max(found.Table, 1)
	if op == opSnapshot {
		found.Phase = snapshotPhase(field(p.snapshot).Bytes)
	}
	return found
}

func snapshotPhase(marker []byte) Phase {
	switch string(marker) {
	case "first", "first_in_data_collection":
		return FirstRow
	case "true":
		return MiddleRow
	case "last", "last_in_data_collection":
		return LastRow
	}
	return IncrementalRow
}
