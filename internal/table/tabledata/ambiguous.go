package tabledata

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// AmbiguousFields describes the fields whose aliases fit more than one history, so that they may share a column with
// another field. Each entry names the field and its schema.
func (l Layout) AmbiguousFields() (list []string, _ error) {
	if !strings.Contains(l.Fields, `"ambiguous":`) {
		return nil, nil // each commit asks, and the property can be large
	}
	h, err := parseHistory(l)
	if err != nil {
		return nil, err
	}
	for _, t := range h.Types {
		for _, name := range t.Ambiguous {
			list = append(list, fmt.Sprintf("%s of schema %d", name, t.Schema))
		}
	}
	return list, nil
}

// recordAmbiguities notes the fields of a new type that got an existing column on an assumption. It must precede
// rename and record, which overwrite the evidence.
func (m *assignment) recordAmbiguities() {
	if m.known || !m.layout.RecordsWarnings || m.source.Message != "" {
		return
	}
	t := &m.Types[m.current]
	trace := newRecordTrace(m.order, m.schemaID, m.source)
	for _, s := range m.slots {
		if s.position < 0 || slices.Contains(t.Ambiguous, s.field.Name) {
			continue
		}
		assumed := m.dependsOnUnknownOrder(s) || m.repeatsSwap(s) || m.mayMissRename(s)
		if assumed || m.contradictsSubject(s, trace) || m.mayMissAlias(s) {
			t.Ambiguous = append(t.Ambiguous, s.field.Name)
		}
	}
}

// dependsOnUnknownOrder reports whether a slot's column is a matter of which schema is newer, and no subject says that.
func (m *assignment) dependsOnUnknownOrder(s *slot) bool {
	l := m.lineageAt(s.position)
	if l.Schema == 0 || m.areInSubject(l.Schema) {
		return false
	}
	if !m.isOfThisRecord(l) {
		return false
	}
	otherField := func(other *slot) bool { return other.index != s.index && slices.ContainsFunc(other.keys, l.knows) }
	otherColumn := func(at int) bool {
		other := m.lineageAt(at)
		return other.Name != l.Name && slices.ContainsFunc(s.keys, other.knows)
	}
	return slices.ContainsFunc(m.slots, otherField) || slices.ContainsFunc(m.columns, otherColumn)
}

// repeatsSwap reports whether a field stays in the column of its name, although its aliases are those of a swap or a
// rotation. They may remain from an earlier version, or exchange the names again.
func (m *assignment) repeatsSwap(s *slot) bool {
	l := m.lineageAt(s.position)
	if l.Name != s.field.Name || !m.isOfThisRecord(l) {
		return false
	}
	return recordFields(m.source.Fields).inCycle(l.Name)
}

// mayMissRename reports whether a field shares its column with a namesake in another version, although the newer of the
// two has gained an alias. A version between them may have removed the field, and added the one that the alias names.
// If the subject has both, contradictsSubject decides.
func (m *assignment) mayMissRename(s *slot) bool {
	l := m.lineageAt(s.position)
	if l.Name != s.field.Name {
		return false
	}
	versions := []int32{m.schemaID}
	for _, t := range m.usersOf(l, l.Name) {
		if t.Label == m.Types[m.current].Label && !slices.Contains(versions, t.Schema) {
			versions = append(versions, t.Schema)
		}
	}
	slices.SortFunc(versions, func(a, b int32) int { return cmp.Compare(m.order.rank(a), m.order.rank(b)) })
	if at := slices.Index(versions, m.schemaID); at > 0 {
		gained := slices.ContainsFunc(s.keys, func(key string) bool { return !l.knows(key) })
		return gained && !m.areInSubject(versions[at-1])
	}
	gainedLater := slices.ContainsFunc(l.Keys, func(key string) bool { return !slices.Contains(s.keys, key) })
	return gainedLater && len(versions) > 1 && !m.areInSubject(versions[1])
}

// areInSubject reports whether the subject has both the current schema and another.
func (m *assignment) areInSubject(other int32) bool {
	return m.order.has(other) && m.order.has(m.schemaID)
}

// contradictsSubject reports whether the subject's versions, read in order, fail to identify a slot's field with the
// one that its column holds in the nearest older or newer version.
func (m *assignment) contradictsSubject(s *slot, trace *recordTrace) bool {
	if trace == nil {
		return false
	}
	var older, newer []fieldUse
	l, here := m.lineageAt(s.position), trace.origin
	for _, h := range l.Holds {
		for _, t := range m.usersOf(l, h.Field) {
			at, inSubject := m.order.positions[t.Schema]
			switch {
			case inSubject && at < here:
				older = append(older, fieldUse{h.Field, at, here - at})
			case inSubject && at > here:
				newer = append(newer, fieldUse{h.Field, at, at - here})
			}
		}
	}
	if u, found := trace.nearest(newer); found && trace.follow(s.field.Name, here, u.position) != u.name {
		return true
	}
	if u, found := trace.nearest(older); found {
		return trace.follow(u.name, u.position, here) != s.field.Name
	}
	return m.contradictsPredecessor(s, trace)
}

// contradictsPredecessor is contradictsSubject for a column whose older schemas are not in the subject. They were
// deleted, or have the subject of the record's former name. The newest counts as the version before the first.
func (m *assignment) contradictsPredecessor(s *slot, trace *recordTrace) bool {
	predecessor, name := -1, ""
	for _, h := range m.lineageAt(s.position).Holds {
		for i, t := range m.Types {
			if !h.Types.has(i) || m.order.has(t.Schema) || !m.isOlder(t.Schema) {
				continue
			}
			if predecessor < 0 || t.Schema > m.Types[predecessor].Schema {
				predecessor, name = i, h.Field
			}
		}
	}
	if predecessor < 0 || name != s.field.Name {
		return false
	}
	first := trace.first()
	name = newVersionStep(m.fieldsOf(predecessor), trace.fieldsAt(first)).follow(name)
	return trace.follow(name, first, trace.origin) != s.field.Name
}

// fieldsOf returns the fields that an adopted type has in this struct. The history does not have their aliases.
func (m *assignment) fieldsOf(adopted int) (fields recordFields) {
	for _, at := range m.columns {
		for _, h := range m.lineageAt(at).Holds {
			if h.Types.has(adopted) {
				fields = append(fields, SourceField{Name: h.Field})
			}
		}
	}
	return fields
}
