package tabledata

import (
	"cmp"
	"slices"

	"millrace/internal/table/iceberg"
)

// evidence is why a column may be that of a field, from the strongest.
type evidence uint8

const (
	sameNumber evidence = iota
	// aliasOfName: the field renames the column.
	aliasOfName
	// formerName: the field is of a schema from before the column's rename.
	formerName
	sameName
	// aliasOfFormerName: the field's alias is another name of the column.
	aliasOfFormerName
	noEvidence
)

// claim is a column that a slot could take.
type claim struct {
	slot     *slot
	position int
	evidence evidence
	// distance is lower if the types are more alike.
	distance int
}

// claim gives the slots without a column the existing ones that are theirs, by the strongest evidence first.
func (m *assignment) claim() {
	var claims []claim
	for _, s := range m.slots {
		// The branches of a known type stay where they are.
		if s.position >= 0 || (m.known && s.branch != "") {
			continue
		}
		for _, key := range slices.Compact(slices.Clone(s.keys)) {
			for _, at := range m.byKey[key] {
				c := claim{slot: s, position: at, evidence: m.evidenceFor(s, at)}
				distance, ok := m.distance(s, m.parent.Fields[at])
				if ok && c.evidence != noEvidence {
					c.distance = distance
					claims = append(claims, c)
				}
			}
		}
	}
	slices.SortStableFunc(claims, func(a, b claim) int {
		return cmp.Or(cmp.Compare(a.evidence, b.evidence), cmp.Compare(a.distance, b.distance))
	})
	for _, c := range claims {
		if c.slot.position < 0 && !m.taken[c.position] {
			c.slot.position, m.taken[c.position] = c.position, true
		}
	}
}

// evidenceFor relies on the order of versions, since records arrive in any order.
func (m *assignment) evidenceFor(s *slot, at int) evidence {
	l, name, aliases := m.lineageAt(at), s.field.Name, s.keys[2:]
	renamedLater := m.isNewer(l.Schema)
	sinceRename := func(t adoptedType) bool { return !m.order.before(t.Schema, l.Schema) }
	owned := m.owners[at] == name && name != noField
	switch {
	case s.field.Number != 0 && l.knows(s.keys[0]):
		return sameNumber
	case s.field.Number != 0 && l.numberedIn(m.source.Message):
		return noEvidence
	case m.isOfOtherField(at, name):
		return noEvidence
	case owned && renamedLater:
		return formerName
	case owned:
		return aliasOfName
	case l.Name == name:
		return sameName
	case l.knows(nameKey(name)) && renamedLater && !m.hasField(l.Name) && !m.hasColumnNamed(name):
		return formerName
	case slices.Contains(aliases, nameKey(l.Name)):
		// A column that got the name from a later schema is another field, which reuses it.
		if renamedLater || m.hasColumnNamed(name) || m.isKeptAlias(s, nameKey(l.Name)) {
			return noEvidence
		}
		return aliasOfName
	case slices.ContainsFunc(m.usersOf(l, name), sinceRename):
		return sameName // another kind of record has kept the column from being renamed
	case m.hasFormerNameAsAlias(s, l), l.knows(nameKey(name)) && renamedLater:
		return aliasOfFormerName
	}
	return noEvidence
}

func (m *assignment) isOfOtherField(at int, name string) bool {
	owner, decided := m.owners[at]
	if decided && owner == noField {
		return m.superseded[at] || m.lineageAt(at).Name == name
	}
	return decided && owner != name
}

// isKeptAlias reports whether an alias remains from an earlier rename of a slot's field: it is a former name of the
// column that another of its aliases names. A column that has this name now is of a different field.
func (m *assignment) isKeptAlias(s *slot, alias string) bool {
	return slices.ContainsFunc(m.byKey[alias], func(at int) bool {
		current := nameKey(m.lineageAt(at).Name)
		return current != alias && slices.Contains(s.keys[2:], current)
	})
}

// hasFormerNameAsAlias reports whether an alias identifies a column that has another name now. It does not if another
// field has reused the alias as its name, or if the slot's field already has a column: l is then of a different field.
func (m *assignment) hasFormerNameAsAlias(s *slot, l *lineage) bool {
	if m.hasColumnNamed(s.field.Name) {
		return false
	}
	return slices.ContainsFunc(s.keys[2:], func(alias string) bool { return l.knows(alias) && !m.namesColumn(alias) })
}

// hasColumnNamed ignores columns that got the name from a later schema.
func (m *assignment) hasColumnNamed(name string) bool {
	return m.namesColumn(nameKey(name))
}

func (m *assignment) namesColumn(key string) bool {
	return slices.ContainsFunc(m.byKey[key], func(at int) bool {
		l := m.lineageAt(at)
		return nameKey(l.Name) == key && !m.isNewer(l.Schema)
	})
}

func (m *assignment) hasField(name string) bool { return recordFields(m.source.Fields).has(name) }

// distance reports whether a column can take a slot, and how well.
func (m *assignment) distance(s *slot, column iceberg.Field) (_ int, ok bool) {
	const sameType, knownBranch, sameKind, converted, newBranch = 0, 1, 2, 3, 4
	l, union := m.lineageOf(column), m.isUnion(column, s.source)
	switch {
	case !m.fits(column, s.source):
		return 0, false
	case union && !s.source.Union:
		if m.sharedFields(column, wrapped(s.source.Label, s.source)) > 0 {
			return knownBranch, s.branch == ""
		}
		return newBranch, s.branch == ""
	case l.Typed && s.source.answersTo(l.Label):
		return sameType, true
	case s.branch != "" && s.source.Kind == iceberg.Struct:
		// Another record is another branch. Of an inherited column only the fields are known.
		shared := m.sharedFields(column, s.source)
		return len(column.Type.Fields) + len(s.source.Fields) - 2*shared, shared > 0 && !l.Typed
	case column.Type.Kind == s.source.Kind:
		return sameKind, true
	}
	return converted, true
}
