package tabledata

import (
	"slices"

	"millrace/internal/table/iceberg"
)

// versionOrder tells which of two schemas is the newer one. Ids alone do not: a schema keeps the id that it got in
// another subject. The zero value knows no subject, and compares ids.
type versionOrder struct {
	// positions has the position in the subject of each id, and sorted has those ids in ascending order.
	positions map[int32]int
	sorted    []int32
	// ids are in the order of the subject. records has the result of recordsAt for each position that was asked for.
	ids     []int32
	records map[int][]versionRecord
	// schema is the one that is being adopted, and foreign points to the result of recordsElsewhere.
	schema  Registered
	foreign *[]foreignRecord
}

func (s Registered) versionOrder() versionOrder {
	if s.Versions == nil {
		return versionOrder{}
	}
	o := versionOrder{positions: map[int32]int{}, records: map[int][]versionRecord{}, schema: s}
	o.foreign = new([]foreignRecord)
	for _, id := range s.Versions() {
		if !o.has(id) { // a deleted version can be registered again
			o.positions[id] = len(o.ids)
			o.ids = append(o.ids, id)
		}
	}
	o.sorted = slices.Sorted(slices.Values(o.ids))
	return o
}

func (o versionOrder) has(id int32) bool {
	_, found := o.positions[id]
	return found
}

// rank returns the id that a schema would have if the subject's ids grew with its versions. So it can also be compared
// with the id of a schema outside the subject.
func (o versionOrder) rank(id int32) int32 {
	if !o.has(id) {
		return id
	}
	return o.sorted[o.positions[id]]
}

func (o versionOrder) before(a, b int32) bool { return o.rank(a) < o.rank(b) }

// versionRecord is a named record of a version, without the types of its fields. path has the fields that lead to it.
type versionRecord struct {
	SourceType
	path string
}

// recordsAt returns the records of a version, at any depth. A version that cannot be read has none.
func (o versionOrder) recordsAt(position int) []versionRecord {
	records, parsed := o.records[position]
	if parsed {
		return records
	}
	records = recordsOf(o.schema.Version(o.ids[position]))
	o.records[position] = records
	return records
}

// recordsOf takes nil for a schema that cannot be parsed.
func recordsOf(source Source) []versionRecord {
	if source == nil {
		return nil
	}
	decoder, err := source.RowDecoder("")
	if err != nil {
		return nil
	}
	return appendRecords(nil, decoder.Type, "")
}

func appendRecords(records []versionRecord, t SourceType, path string) []versionRecord {
	listed := slices.ContainsFunc(records, func(r versionRecord) bool { return r.Name == t.Name })
	if t.Kind == iceberg.Struct && t.Name != "" && !listed {
		r := SourceType{Name: t.Name, Label: t.Label, Aliases: t.Aliases, Fields: []SourceField{}}
		for _, f := range t.Fields {
			r.Fields = append(r.Fields, SourceField{Name: f.Name, Aliases: f.Aliases})
		}
		records = append(records, versionRecord{r, path})
	}
	for _, f := range t.Fields {
		records = appendRecords(records, f.Type, path+"."+f.Name)
	}
	return records
}

func (a *adoption) isOlder(id int32) bool { return a.order.before(id, a.schemaID) }

func (a *adoption) isNewer(id int32) bool { return a.order.before(a.schemaID, id) }
