package schemas

import (
	"slices"
	"strings"
)

// HasAliases reports whether the schema is Avro, and may rename fields.
func (s *Schema) HasAliases() bool { return s.Type == Avro && strings.Contains(s.Text, `"aliases"`) }

// MayHaveDeletedAliases reports whether a subject may have had a version with aliases between two of its ids, which is
// permanently deleted. Either id may be deleted too.
func (m *Image) MayHaveDeletedAliases(subject string, a, b int32) bool {
	context, withoutAliases := ContextOf(subject), 0
	hadAliases := false
	m.retired.From(key{name: context, number: min(a, b) + 1}, func(k key, d *deletedID) bool {
		between := k.name == context && k.number < max(a, b)
		if between && d.Subject == subject {
			hadAliases = d.Aliases
			withoutAliases++
		}
		return between && !hadAliases
	})
	// Other registries, and this one below feature level 13, leave only a missing version number.
	return hadAliases || m.missingVersions(subject, a, b) > withoutAliases
}

// missingVersions counts the unused numbers between the versions of two ids, or returns 0 if the subject lacks one.
func (m *Image) missingVersions(subject string, a, b int32) int {
	versions := m.Versions(subject, true)
	i := slices.IndexFunc(versions, func(v *Version) bool { return v.ID == a })
	j := slices.IndexFunc(versions, func(v *Version) bool { return v.ID == b })
	if i < 0 || j < 0 {
		return 0
	}
	i, j = min(i, j), max(i, j)
	return int(versions[j].Number-versions[i].Number) - (j - i)
}
