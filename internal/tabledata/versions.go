package tabledata

import (
	"slices"

	"millrace/internal/iceberg"
)

// versionOrder tells which of two schemas is the newer one. Ids alone do not: a schema keeps the id that it got in
// another subject. The zero value knows no subject, and compares ids.
type versionOrder struct {
	// positions has the position in the subject of each id, and sorted has those ids in ascending order.
	positions map[int32]int
	sorted    []int32
	// ids are in the order of the subject. records has the result of recordsAt for each position that was asked for.
	ids     []int32
	version func(id int32) Source
	records map[int][]SourceType
}

func (s Registered) versionOrder() versionOrder {
	if s.Versions == nil {
		return versionOrder{}
	}
	o := versionOrder{positions: map[int32]int{}, version: s.Version, records: map[int][]SourceType{}}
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

// consecutive reports whether b is the version that follows a.
func (o versionOrder) consecutive(a, b int32) bool {
	return o.has(a) && o.has(b) && o.positions[a]+1 == o.positions[b]
}

// recordsAt returns the named records of a version, at any depth, without the types of their fields. A version that
// cannot be read has none.
func (o versionOrder) recordsAt(position int) []SourceType {
	records, parsed := o.records[position]
	if parsed {
		return records
	}
	if source := o.version(o.ids[position]); source != nil {
		if decoder, err := source.RowDecoder(""); err == nil {
			records = appendRecords(nil, decoder.Type)
		}
	}
	o.records[position] = records
	return records
}

func appendRecords(records []SourceType, t SourceType) []SourceType {
	listed := slices.ContainsFunc(records, func(r SourceType) bool { return r.Name == t.Name })
	if t.Kind == iceberg.Struct && t.Name != "" && !listed {
		r := SourceType{Name: t.Name, Label: t.Label, Aliases: t.Aliases, Fields: []SourceField{}}
		for _, f := range t.Fields {
			r.Fields = append(r.Fields, SourceField{Name: f.Name, Aliases: f.Aliases})
		}
		records = append(records, r)
	}
	for _, f := range t.Fields {
		records = appendRecords(records, f.Type)
	}
	return records
}

func (a *adoption) isOlder(id int32) bool { return a.order.before(id, a.schemaID) }

func (a *adoption) isNewer(id int32) bool { return a.order.before(a.schemaID, id) }
