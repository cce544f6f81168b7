package tabledata

import "slices"

// An alias can rename a field to the name of another column, as in a swap. The name then points to one column and the
// alias to another, so this file decides before claim looks at names. Schemas arrive in any order, which gives three
// cases: the schema has the rename, it precedes the rename, or the table already has two columns of that field name.

// noField is the owner of a column that does not belong to the field of its name.
const noField = ""

// resolveReusedNames fills in owners.
func (m *assignment) resolveReusedNames() {
	m.owners, m.superseded = map[int]string{}, map[int]bool{}
	if m.source.Message != "" {
		return // Protobuf's numbers identify its fields
	}
	for _, at := range m.columns {
		m.separateNamesakes(at)
	}
	for _, at := range m.columns {
		m.findEarlierName(at)
	}
	// One rename can free the name for another.
	for found := true; found; {
		found = false
		for _, s := range m.slots {
			found = m.followNewAlias(s) || found
		}
	}
}

// separateNamesakes decides between a column that was renamed to the name of a removed field, and that field's column.
func (m *assignment) separateNamesakes(at int) {
	renamed := m.lineageAt(at)
	for _, other := range m.byKey[nameKey(renamed.Name)] {
		removed := m.lineageAt(other)
		split := removed.Beside == m.parent.Fields[at].ID || renamed.Beside == m.parent.Fields[other].ID
		if removed.Name != renamed.Name || !m.order.before(removed.Schema, renamed.Schema) || split {
			continue
		}
		former := slices.IndexFunc(renamed.Holds, func(h holding) bool { return !removed.knows(nameKey(h.Field)) })
		if former < 0 {
			continue
		}
		if m.followsRename(renamed, renamed.Holds[former].Field) {
			m.owners[other], m.superseded[other] = noField, true
		} else {
			m.owners[at] = renamed.Holds[former].Field
		}
	}
}

// findEarlierName handles a schema whose field has a name that a column got only later. The column is that of another
// field if this schema, or a newer one, has its former name.
func (m *assignment) findEarlierName(at int) {
	l := m.lineageAt(at)
	if !m.isNewer(l.Schema) || !m.hasField(l.Name) || !m.isOfThisRecord(l) {
		return
	}
	var former []string
	for _, f := range m.source.Fields {
		if f.Name == l.Name || !l.knows(nameKey(f.Name)) {
			continue
		}
		if m.followsRename(l, f.Name) {
			return
		}
		former = append(former, f.Name)
	}
	for _, h := range l.Holds {
		usedLater := slices.ContainsFunc(m.usersOf(l, h.Field), func(t adoptedType) bool { return m.isNewer(t.Schema) })
		if h.Field != l.Name && usedLater && !m.followsRename(l, h.Field) {
			former = append(former, h.Field)
		}
	}
	if len(former) > 0 {
		m.owners[at] = former[0]
	}
}

// followsRename reports whether the schema is from after a column changed from a former name to its present one.
func (m *assignment) followsRename(l *lineage, former string) bool {
	if !m.isNewer(l.Schema) || m.lastUse(l) > 0 {
		return true
	}
	at := m.source.fieldIndex(l.Name)
	return at >= 0 && slices.Contains(m.source.Fields[at].Aliases, former)
}

// followNewAlias gives a slot the columns that one of its aliases names, although other columns have its name. It
// reports whether it has done so.
func (m *assignment) followNewAlias(s *slot) bool {
	if len(s.field.Aliases) == 0 || m.ownsColumn(s.field.Name) {
		return false
	}
	namesakes := m.columnsNamed(s.field.Name)
	if len(namesakes) == 0 {
		return false
	}
	for _, alias := range s.field.Aliases {
		renamed := slices.DeleteFunc(m.columnsNamed(alias), func(at int) bool { return m.owners[at] != noField })
		if len(renamed) == 0 || m.isKeptAlias(s, nameKey(alias)) || m.continuesNamesake(namesakes, alias, renamed) {
			continue
		}
		for _, at := range renamed {
			m.owners[at] = s.field.Name
		}
		for _, at := range namesakes {
			if _, decided := m.owners[at]; !decided {
				m.owners[at] = noField
			}
		}
		return true
	}
	return false
}

// continuesNamesake reports whether a field stays in a column of its name in spite of an alias. That is so if it had
// the alias before, or if it has outlived the field which the alias names, as when a forgotten alias is added later.
func (m *assignment) continuesNamesake(namesakes []int, alias string, renamed []int) bool {
	var last int32
	for _, at := range renamed {
		last = max(last, m.lastUse(m.lineageAt(at)))
	}
	return slices.ContainsFunc(namesakes, func(at int) bool {
		if m.owners[at] != noField {
			return false // another field has renamed it
		}
		l := m.lineageAt(at)
		return l.knows(nameKey(alias)) || m.lastUse(l) > last
	})
}

func (m *assignment) ownsColumn(field string) bool {
	return slices.ContainsFunc(m.columns, func(at int) bool { return m.owners[at] == field })
}

// columnsNamed returns the columns that an earlier version of this record has had under a name, unless a rename has
// since taken that name from them.
func (m *assignment) columnsNamed(name string) (list []int) {
	for _, at := range m.byKey[nameKey(name)] {
		l := m.lineageAt(at)
		if l.Name == name && m.isOlder(l.Schema) && m.isOfThisRecord(l) && !m.superseded[at] {
			list = append(list, at)
		}
	}
	return list
}

// isOfThisRecord reports whether a version of the current record has a field in a column. The records of a topic share
// columns by name, and the alias in one says nothing about the fields of another.
func (m *assignment) isOfThisRecord(l *lineage) bool {
	return slices.ContainsFunc(l.Holds, func(h holding) bool {
		return slices.ContainsFunc(m.usersOf(l, h.Field), func(t adoptedType) bool {
			return t.Label == m.Types[m.current].Label || slices.Contains(m.source.Aliases, t.Label)
		})
	})
}

// lastUse returns the rank of the newest schema up to the current one that has a column under its present name, or 0.
func (m *assignment) lastUse(l *lineage) (rank int32) {
	for _, t := range m.usersOf(l, l.Name) {
		if !m.isNewer(t.Schema) {
			rank = max(rank, m.order.rank(t.Schema))
		}
	}
	return rank
}
