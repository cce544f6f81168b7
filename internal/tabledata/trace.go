package tabledata

import (
	"cmp"
	"slices"
)

// A table places a field by the versions that it has read. This file follows the field through all versions of the
// subject instead, so that a rename in a version without records is noticed. It only decides warnings.

// recordFields are the names and aliases of a record's fields in one version.
type recordFields []SourceField

func (r recordFields) index(name string) int {
	return slices.IndexFunc(r, func(f SourceField) bool { return f.Name == name })
}

func (r recordFields) has(name string) bool { return r.index(name) >= 0 }

func (r recordFields) hasAliases() bool {
	return slices.ContainsFunc(r, func(f SourceField) bool { return len(f.Aliases) > 0 })
}

func (r recordFields) aliasesOf(name string) []string {
	if at := r.index(name); at >= 0 {
		return r[at].Aliases
	}
	return nil
}

// aliasedBy returns another field that has a name as its alias, or "".
func (r recordFields) aliasedBy(name string) string {
	for _, f := range r {
		if f.Name != name && slices.Contains(f.Aliases, name) {
			return f.Name
		}
	}
	return ""
}

// inCycle reports whether the aliases of a field lead back to it, as those of a swap or a rotation do.
func (r recordFields) inCycle(name string) bool {
	reached := slices.DeleteFunc(slices.Clone(r.aliasesOf(name)), func(alias string) bool { return alias == name })
	for i := 0; i < len(reached); i++ {
		for _, alias := range r.aliasesOf(reached[i]) {
			if !slices.Contains(reached, alias) {
				reached = append(reached, alias)
			}
		}
	}
	return slices.Contains(reached, name)
}

// isAliased reports whether a name has an alias, or is one.
func (r recordFields) isAliased(name string) bool {
	return len(r.aliasesOf(name)) > 0 || r.aliasedBy(name) != ""
}

// versionStep is the change from one version of a record to the next.
type versionStep struct {
	previous, next recordFields
	// renamed has the new name of each field that an alias renames, and targets has those new names.
	renamed map[string]string
	targets map[string]bool
	// ambiguous means that the aliases also fit other renames.
	ambiguous bool
}

func newVersionStep(previous, next recordFields) *versionStep {
	s := &versionStep{previous: previous, next: next, renamed: map[string]string{}, targets: map[string]bool{}}
	// One rename can free the name for another.
	for found := true; found; {
		found = false
		for _, f := range next {
			found = s.findRename(f) || found
		}
	}
	for _, f := range next {
		s.ambiguous = s.ambiguous || slices.ContainsFunc(f.Aliases, s.mayBeRepeated)
	}
	return s
}

// findRename reports whether it has found the former name of a field.
func (s *versionStep) findRename(f SourceField) bool {
	if len(f.Aliases) == 0 || s.targets[f.Name] {
		return false
	}
	var kept, gained []string
	if s.renamed[f.Name] == "" {
		kept = s.previous.aliasesOf(f.Name)
	}
	for _, alias := range f.Aliases {
		if alias != f.Name && s.previous.has(alias) && s.renamed[alias] == "" && !slices.Contains(kept, alias) {
			gained = append(gained, alias)
		}
	}
	if len(gained) == 0 {
		return false
	}
	// A field may keep the aliases that it had under its former name.
	explainsAll := func(former string) bool {
		unexplained := func(a string) bool { return a != former && !slices.Contains(s.previous.aliasesOf(former), a) }
		return !slices.ContainsFunc(gained, unexplained)
	}
	former := slices.DeleteFunc(slices.Clone(gained), func(name string) bool { return !explainsAll(name) })
	if len(former) != 1 {
		s.ambiguous = true
		return false
	}
	s.renamed[former[0]], s.targets[f.Name] = f.Name, true
	return true
}

// mayBeRepeated reports whether an alias that seems to remain from an earlier rename could be a new one, because the
// field that it names does not clearly continue.
func (s *versionStep) mayBeRepeated(alias string) bool {
	if !s.previous.has(alias) || s.renamed[alias] != "" || s.next.aliasedBy(alias) == "" {
		return false
	}
	return !s.next.has(alias) || s.targets[alias] || s.next.inCycle(alias)
}

// follow returns the name of a field after the step, or "" if it cannot be told from another field. A removed field
// keeps its name, since a later version may have it again.
func (s *versionStep) follow(name string) string {
	switch {
	case s.ambiguous && (s.previous.isAliased(name) || s.next.isAliased(name)):
		return ""
	case s.renamed[name] != "":
		return s.renamed[name]
	case s.targets[name]:
		return ""
	case !s.previous.has(name) && s.next.aliasedBy(name) != "":
		return s.next.aliasedBy(name) // the alias was added late
	}
	return name
}

// recordTrace follows the fields of one record through the versions of a subject, by their positions.
type recordTrace struct {
	order versionOrder
	// origin is the position of the version that is being adopted.
	origin int
	// records has the record at each position. A version that lacks it has its neighbour's, without the fields.
	records map[int]SourceType
	steps   map[int]*versionStep
}

func newRecordTrace(order versionOrder, schemaID int32, record SourceType) *recordTrace {
	origin := order.positions[schemaID]
	return &recordTrace{
		order: order, origin: origin, records: map[int]SourceType{origin: record}, steps: map[int]*versionStep{},
	}
}

// fieldsAt returns nil if a version lacks the record.
func (t *recordTrace) fieldsAt(position int) recordFields { return t.recordAt(position).Fields }

// recordAt goes version by version from the origin, because the record can be renamed too.
func (t *recordTrace) recordAt(position int) SourceType {
	record, known := t.records[position]
	if known {
		return record
	}
	record = t.recordAt(position + cmp.Compare(t.origin, position))
	candidates := t.order.recordsAt(position)
	at := slices.IndexFunc(candidates, func(r SourceType) bool { return r.Name == record.Name })
	if at < 0 {
		at = slices.IndexFunc(candidates, func(r SourceType) bool {
			return r.answersTo(record.Label) || record.answersTo(r.Label)
		})
	}
	record.Fields = nil
	if at >= 0 {
		record = candidates[at]
	}
	t.records[position] = record
	return record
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
