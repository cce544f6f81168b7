package tabledata

import (
	"cmp"
	"slices"
)

// A table places a field by the versions that it has read. This file follows the field through all versions of the
// subject instead, so that a rename in a version without records is noticed. It only decides what is ambiguous.

// recordTrace follows the fields of one record through the versions of a subject, by their positions.
type recordTrace struct {
	order versionOrder
	// origin is the position of the version that is being adopted.
	origin int
	// records has the record at each position. A version that lacks it has its neighbour's, without the fields.
	records map[int]versionRecord
	// steps are by the position of the later version.
	steps map[int]*versionStep
}

// newRecordTrace returns nil unless the type is a record in a version of the subject.
func newRecordTrace(order versionOrder, schemaID int32, t SourceType) *recordTrace {
	origin, inSubject := order.positions[schemaID]
	if !inSubject || t.Name == "" {
		return nil
	}
	records := order.recordsAt(origin)
	at := slices.IndexFunc(records, func(r versionRecord) bool { return r.Name == t.Name })
	if at < 0 {
		return nil
	}
	return &recordTrace{order, origin, map[int]versionRecord{origin: records[at]}, map[int]*versionStep{}}
}

// fieldsAt returns nil if a version lacks the record.
func (t *recordTrace) fieldsAt(position int) recordFields { return t.recordAt(position).Fields }

// recordAt goes version by version from the origin, because the record can be renamed too.
func (t *recordTrace) recordAt(position int) versionRecord {
	record, known := t.records[position]
	if known {
		return record
	}
	record = t.recordAt(position + cmp.Compare(t.origin, position))
	record.Fields = nil
	candidates := t.order.recordsAt(position)
	for _, matches := range []func(versionRecord) bool{
		func(r versionRecord) bool { return r.Name == record.Name },
		func(r versionRecord) bool { return r.answersTo(record.Label) || record.answersTo(r.Label) },
		func(r versionRecord) bool { return r.path == record.path }, // it uses the same columns
	} {
		if at := slices.IndexFunc(candidates, matches); at >= 0 {
			record = candidates[at]
			break
		}
	}
	t.records[position] = record
	return record
}

// first returns the position of the oldest version that has the record.
func (t *recordTrace) first() (position int) {
	for t.fieldsAt(position) == nil {
		position++
	}
	return position
}

// fieldUse is a field that a column holds, with the position of its version and the distance from the current one.
type fieldUse struct {
	name               string
	position, distance int
}

// nearest skips the fields of other records, which can share a column. It parses no more versions than it must.
func (t *recordTrace) nearest(uses []fieldUse) (_ fieldUse, found bool) {
	slices.SortStableFunc(uses, func(a, b fieldUse) int { return cmp.Compare(a.distance, b.distance) })
	for _, u := range uses {
		if t.fieldsAt(u.position).has(u.name) {
			return u, true
		}
	}
	return fieldUse{}, false
}

// follow returns the name at a later position of a field of an earlier one, as versionStep.follow does.
func (t *recordTrace) follow(name string, from, to int) string {
	for at := from + 1; at <= to && name != ""; at++ {
		if t.fieldsAt(at) == nil {
			continue
		}
		if step := t.step(from, at); step != nil {
			name = step.follow(name)
		}
		from = at
	}
	return name
}

// step returns nil if neither version has aliases, which is the usual case.
func (t *recordTrace) step(from, to int) *versionStep {
	s, known := t.steps[to]
	if known {
		return s
	}
	if previous, next := t.fieldsAt(from), t.fieldsAt(to); previous.hasAliases() || next.hasAliases() {
		s = newVersionStep(previous, next)
		s.ambiguous = s.ambiguous || t.mayBeReversed(from, to)
	}
	t.steps[to] = s
	return s
}

// mayBeReversed reports whether a version drops an alias of a name that is in use, although no earlier version
// explains that alias. The subject may then have the renamed schema before the original.
func (t *recordTrace) mayBeReversed(from, to int) bool {
	previous, next := t.fieldsAt(from), t.fieldsAt(to)
	return slices.ContainsFunc(previous, func(f SourceField) bool {
		if previous.aliasedBy(f.Name) == "" || !next.has(f.Name) || next.aliasedBy(f.Name) != "" {
			return false
		}
		for at := from - 1; at >= 0; at-- {
			if earlier := t.fieldsAt(at); earlier.has(f.Name) && earlier.aliasedBy(f.Name) == "" {
				return false
			}
		}
		return true
	})
}
