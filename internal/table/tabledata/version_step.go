package tabledata

import "slices"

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
