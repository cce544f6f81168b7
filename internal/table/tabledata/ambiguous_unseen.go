package tabledata

import "slices"

// A field stays in the column of its name, unless an alias passes that name to another field. This file looks for such
// an alias outside the versions of the subject: in a version that is permanently deleted, and in other subjects.

// mayMissAlias reports whether a field shares its column with a namesake, although a version between the two that the
// subject lacks may have passed the name from one field to another.
func (m *assignment) mayMissAlias(s *slot) bool {
	l := m.lineageAt(s.position)
	if l.Name != s.field.Name || m.source.Name == "" {
		return false
	}
	return slices.ContainsFunc(m.nearestNamesakes(l), func(other int32) bool {
		if m.hasLookalike(s) && m.order.deletedAliases(other) {
			return true
		}
		return slices.ContainsFunc(m.order.recordsElsewhere(), func(r foreignRecord) bool {
			// A schema that is older than both cannot have changed the field between them.
			return r.Name == m.source.Name && r.schema > min(other, m.schemaID) && m.passesName(r.Fields, s)
		})
	})
}

// nearestNamesakes returns the nearest older and the nearest newer schema that have a column under its present name.
func (m *assignment) nearestNamesakes(l *lineage) []int32 {
	var older, newer int32
	for _, t := range m.usersOf(l, l.Name) {
		switch {
		case t.Label != m.Types[m.current].Label && !slices.Contains(m.source.Aliases, t.Label):
		case m.isOlder(t.Schema) && (older == 0 || m.order.before(older, t.Schema)):
			older = t.Schema
		case m.isNewer(t.Schema) && (newer == 0 || m.order.before(t.Schema, newer)):
			newer = t.Schema
		}
	}
	return slices.DeleteFunc([]int32{older, newer}, func(id int32) bool { return id == 0 })
}

// hasLookalike reports whether another field could have had a slot's name, or have been the slot's namesake. A rename
// between fields of different kinds gives a new column anyway.
func (m *assignment) hasLookalike(s *slot) bool {
	column := m.parent.Fields[s.position]
	otherColumn := func(at int) bool { return at != s.position && m.fits(m.parent.Fields[at], s.source) }
	otherField := func(other *slot) bool { return other.index != s.index && m.fits(column, other.source) }
	return slices.ContainsFunc(m.columns, otherColumn) || slices.ContainsFunc(m.slots, otherField)
}

// passesName reports whether a record of another subject gives a slot's name to another field of this table, or its
// field another name, by an alias that neither the table nor the slot's schema has.
func (m *assignment) passesName(other recordFields, s *slot) bool {
	name, own := s.field.Name, recordFields(m.source.Fields)
	isNew := func(field, alias string) bool {
		recorded := func(at int) bool { return m.lineageAt(at).knows(nameKey(alias)) }
		return !slices.Contains(own.aliasesOf(field), alias) && !slices.ContainsFunc(m.byKey[nameKey(field)], recorded)
	}
	inUse := func(field string) bool { return own.has(field) || len(m.byKey[nameKey(field)]) > 0 }
	if successor := other.aliasedBy(name); successor != "" && inUse(successor) && isNew(successor, name) {
		return true
	}
	return slices.ContainsFunc(other.aliasesOf(name), func(former string) bool {
		return inUse(former) && isNew(name, former)
	})
}

// foreignRecord is a record with aliases, in a schema that the subject lacks.
type foreignRecord struct {
	versionRecord
	schema int32
}

// foreignRecords parses the schemas of Registered.AliasedElsewhere.
func (s Registered) foreignRecords() (records []foreignRecord) {
	if s.AliasedElsewhere == nil {
		return nil
	}
	for _, id := range s.AliasedElsewhere() {
		for _, r := range recordsOf(s.Version(id)) {
			if recordFields(r.Fields).hasAliases() {
				records = append(records, foreignRecord{r, id})
			}
		}
	}
	return records
}

// deletedAliases is Registered.DeletedAliases, if there is a registry.
func (o versionOrder) deletedAliases(other int32) bool {
	return o.schema.DeletedAliases != nil && o.schema.DeletedAliases(other)
}

// recordsElsewhere parses other subjects' schemas only once a field needs them.
func (o versionOrder) recordsElsewhere() []foreignRecord {
	if o.foreign == nil {
		return nil
	}
	if *o.foreign == nil {
		*o.foreign = append([]foreignRecord{}, o.schema.foreignRecords()...)
	}
	return *o.foreign
}
