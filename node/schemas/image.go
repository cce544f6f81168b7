package schemas

import (
	"iter"
	"slices"
	"strings"

	"millrace/internal/base/ordered"
)

// Image is the registry's state after a prefix of the log. It is immutable, and its zero value is the empty registry.
// Its methods take subjects in their [Canonical] spelling.
type Image struct {
	versions  ordered.Map[key, *Version]    // by subject and version
	uses      ordered.Map[key, *Version]    // by context and id, then subject and version
	referrers ordered.Map[key, *Version]    // by the subject and version referred to, then their own
	ids       ordered.Map[key, *Schema]     // by context and id
	guids     ordered.Map[guidKey, *Schema] // the same schemas as ids, under each of their GUIDs
	similar   ordered.Map[key, *Schema]     // the same again, by context, fingerprint and id

	configs  ordered.Map[ordered.String, Config] // by scope
	modes    ordered.Map[ordered.String, Mode]   // by scope
	contexts ordered.Map[ordered.String, bool]   // those with a CONTEXT record
	highest  ordered.Map[ordered.String, int32]  // by context; never decreases
	deleted  []deletedID                         // oldest first
	retired  ordered.Map[key, *deletedID]        // by context and id

	overwritten ordered.Map[key, *Version] // by context and id

	spellings ordered.Map[key, *spellings] // by logical key
	nextSeq   int64                        // the lowest sequence number that counts

	bytes int64 // see memory.go

	unreadable     int
	lastUnreadable int64
}

// Unreadable returns how many records were skipped, and the offset of the last one.
func (m *Image) Unreadable() (count int, lastOffset int64) { return m.unreadable, m.lastUnreadable }

// Len returns the number of ids in use, in all contexts.
func (m *Image) Len() int { return m.ids.Len() }

// HighestID returns the highest id that a context has ever had, or 0.
func (m *Image) HighestID(context string) int32 {
	id, _ := m.highest.Get(ordered.String(context))
	floor, _ := m.highest.Get(AllContexts)
	return max(id, floor)
}

// Schema returns the schema with an id, or nil. Soft deletion does not hide it.
func (m *Image) Schema(context string, id int32) *Schema {
	s, _ := m.ids.Get(key{name: context, number: id})
	return s
}

// Schemas iterates over all ids, by context and id.
func (m *Image) Schemas(yield func(*Schema) bool) {
	m.ids.All(func(_ key, s *Schema) bool { return yield(s) })
}

// WithGUID returns the schemas that have a GUID, by context.
func (m *Image) WithGUID(guid GUID) (list []*Schema) {
	m.guids.From(guidKey{guid: guid}, func(k guidKey, s *Schema) bool {
		if k.guid == guid {
			list = append(list, s)
		}
		return k.guid == guid
	})
	return list
}

// VersionByID returns the version of a subject that has an id, or nil. It is soft-deleted only if all such versions are.
// It does not allocate.
func (m *Image) VersionByID(subject string, id int32) (found *Version) {
	context := ContextOf(subject)
	m.uses.From(key{name: context, number: id, other: subject}, func(k key, v *Version) bool {
		if k.number != id || k.other != subject {
			return false
		}
		found = v
		return v.Deleted
	})
	return found
}

// VersionByGUID is like VersionByID.
func (m *Image) VersionByGUID(subject string, guid GUID) (found *Version) {
	context := ContextOf(subject)
	m.guids.From(guidKey{guid, key{name: context}}, func(k guidKey, s *Schema) bool {
		if k.guid != guid || s.Context != context {
			return false
		}
		if v := m.VersionByID(subject, s.ID); v != nil {
			found = v
		}
		return found == nil || found.Deleted
	})
	return found
}

// Uses iterates over the versions that have a schema's id, including the soft-deleted ones.
func (m *Image) Uses(s *Schema) iter.Seq[*Version] { return below(m.uses, s.Context, s.ID) }

// Referrers iterates over the versions that refer to one, including the soft-deleted ones.
func (m *Image) Referrers(v *Version) iter.Seq[*Version] {
	return below(m.referrers, v.Subject, v.Number)
}

// WithPrefix iterates over the versions of the subjects with a prefix, by subject and version, including the soft-deleted ones.
// The empty prefix matches all contexts.
func (m *Image) WithPrefix(prefix string) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		m.versions.From(key{name: prefix}, func(k key, v *Version) bool { return strings.HasPrefix(k.name, prefix) && yield(v) })
	}
}

// Versions returns a subject's versions in ascending order.
func (m *Image) Versions(subject string, includeDeleted bool) (list []*Version) {
	m.versions.From(key{name: subject}, func(k key, v *Version) bool {
		if k.name == subject && (includeDeleted || !v.Deleted) {
			list = append(list, v)
		}
		return k.name == subject
	})
	return list
}

// Version returns one version of a subject, or the Latest.
func (m *Image) Version(subject string, number int32, includeDeleted bool) (*Version, error) {
	if v := m.version(subject, number); v != nil && (includeDeleted || !v.Deleted) {
		return v, nil
	}
	list := m.Versions(subject, includeDeleted)
	switch {
	case len(list) == 0:
		return nil, NoSubject(subject)
	case number == Latest:
		return list[len(list)-1], nil
	}
	return nil, NoVersion(number)
}

func (m *Image) version(subject string, number int32) *Version {
	v, _ := m.versions.Get(key{name: subject, number: number})
	return v
}

// Contexts returns the contexts in order, beginning with the default one.
func (m *Image) Contexts() []string {
	list := []string{DefaultContext}
	for context := range m.contexts.All {
		list = append(list, string(context))
	}
	for context := range m.highest.All {
		if m.hasSchemas(string(context)) {
			list = append(list, string(context))
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

func (m *Image) hasSchemas(context string) (found bool) {
	m.ids.From(key{name: context}, func(k key, _ *Schema) bool {
		found = k.name == context
		return false
	})
	return found
}
