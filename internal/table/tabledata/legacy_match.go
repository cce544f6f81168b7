package tabledata

import (
	"slices"

	"millrace/internal/table/iceberg"
)

// matcher assigns the fields of one struct to its columns.
type matcher struct {
	*evolution
	parent  *iceberg.Type
	holders map[string]int // a key to the position of the newest column that has it
	current map[string]int // a field's name to the position of the column that is named after it
	taken   map[int]bool   // positions that a field of the source has
	names   columnNames
}

// match returns the position of each field's column, which it adds or renames as needed. A field that is always null has -1.
func (e *evolution) match(parent *iceberg.Type, source SourceType, where place) []int {
	m := matcher{e, parent, map[string]int{}, map[string]int{}, map[int]bool{}, namesOf(parent.Fields, where)}
	var candidates []int
	for at := range parent.Fields {
		if where != atTop || !slices.Contains(e.base[:], at) {
			candidates = append(candidates, at)
		}
	}
	sortByID(candidates, parent.Fields)
	positions := m.byKey(source, candidates)
	for i, f := range source.Fields {
		if positions[i] < 0 && f.Type.Kind != 0 {
			positions[i] = m.byOtherName(keyOf(source, f), f)
		}
	}
	m.rename(source, positions)
	for i, f := range source.Fields {
		if positions[i] < 0 && f.Type.Kind != 0 {
			positions[i] = m.add(keyOf(source, f), f.Name)
		}
	}
	for i, f := range source.Fields {
		if positions[i] >= 0 {
			m.recordNames(positions[i], f)
		}
	}
	return positions
}

func (m *matcher) originAt(at int) origin { return originOf(m.origins, m.parent.Fields[at]) }

func (m *matcher) byKey(source SourceType, candidates []int) []int {
	positions := slices.Repeat([]int{-1}, len(source.Fields))
	unmatched := make(map[string]int, len(source.Fields))
	for i, f := range source.Fields {
		if f.Type.Kind != 0 {
			unmatched[keyOf(source, f)] = i
		}
	}
	for _, at := range candidates {
		o := m.originAt(at)
		m.current[o.Name] = at
		for _, key := range slices.Backward(o.Keys) {
			m.holders[key] = at
			if i, ok := unmatched[key]; ok && !m.taken[at] {
				positions[i], m.taken[at] = at, true
				delete(unmatched, key)
			}
		}
	}
	return positions
}

// byOtherName finds the column of an alias, or for a new Protobuf number that of the field's name.
func (m *matcher) byOtherName(key string, f SourceField) int {
	if _, known := m.holders[key]; known {
		return -1
	}
	for _, name := range append([]string{f.Name}, f.Aliases...) {
		at, ok := m.current[name]
		if !ok {
			at, ok = m.holders[nameKey(name)]
		}
		if ok && !m.taken[at] {
			o := m.originAt(at)
			o.Keys = append(o.Keys, key)
			m.origins[m.parent.Fields[at].ID] = o
			m.holders[key], m.taken[at], m.extended = at, true, true
			return at
		}
	}
	return -1
}

func (m *matcher) add(key, name string) int {
	at, f := len(m.parent.Fields), m.newField(m.names.take(name))
	m.parent.Fields = append(m.parent.Fields, f)
	m.origins[f.ID] = origin{Keys: []string{key}, Name: name, Schema: m.schemaID}
	m.holders[key] = at
	return at
}

// recordNames lets the records of an older schema find the column, if they are converted later.
func (m *matcher) recordNames(at int, f SourceField) {
	var keys []string
	for _, name := range append([]string{f.Name}, f.Aliases...) {
		if _, known := m.holders[nameKey(name)]; !known {
			keys = append(keys, nameKey(name))
			m.holders[nameKey(name)] = at
		}
	}
	if len(keys) > 0 {
		o := m.originAt(at)
		o.Keys = append(keys, o.Keys...)
		m.origins[m.parent.Fields[at].ID], m.extended = o, true
	}
}

// rename releases all old names first, since one field may take that of another.
func (m *matcher) rename(source SourceType, positions []int) {
	var due []int
	for i, at := range positions {
		if at < 0 {
			continue
		}
		if o := m.originAt(at); o.Name != source.Fields[i].Name && o.Schema < m.schemaID {
			due = append(due, i)
			m.names.release(m.parent.Fields[at].Name)
		}
	}
	for _, i := range due {
		o, column := m.originAt(positions[i]), &m.parent.Fields[positions[i]]
		o.Name, o.Schema = source.Fields[i].Name, m.schemaID
		column.Name = m.names.take(o.Name)
		m.origins[column.ID], m.renamed = o, true
	}
}
