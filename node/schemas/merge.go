package schemas

import (
	"bytes"
	"fmt"
	"slices"
)

// Merge is what a registry takes over from another history of itself, such as the records that a failback has set aside.
// It only adds: every id, version and setting that the registry has stays as it is.
type Merge struct {
	// Records are to be appended to the registry's topic. There are none if it has everything.
	Records []Record
	Added   []MergedVersion
	// Conflicts are the versions that cannot be added. A record with one of their ids would not decode, or decode wrongly.
	Conflicts []MergeConflict
	// LeftOut describes the deletions and settings of the other history that are not repeated.
	LeftOut []string
}

// MergedVersion is a version that a Merge adds, with its id and GUID.
type MergedVersion struct {
	*Version
	// Former is its number in the other history.
	Former int32
}

// MergeConflict is a version of the other history, with the reason why it cannot be added.
type MergeConflict struct {
	*Version
	Reason string
}

// Adds reports whether a record's schema is among the added ones.
func (g *Merge) Adds(ref Ref) bool {
	return slices.ContainsFunc(g.Added, func(v MergedVersion) bool { return v.isNamedBy(ref) })
}

// Rejects reports whether a record's schema is among the conflicts.
func (g *Merge) Rejects(ref Ref) bool {
	return slices.ContainsFunc(g.Conflicts, func(c MergeConflict) bool { return c.isNamedBy(ref) })
}

func (s *Schema) isNamedBy(ref Ref) bool {
	if ref.ByGUID {
		return slices.Contains(s.guids(), ref.GUID)
	}
	return s.ID == ref.ID
}

// Merge decides what to take over from the records that another history has written since it diverged from this one.
// Appending these records themselves would replace the versions that both have given the same number.
//
// A version keeps its number if the subject has not changed here. Otherwise it gets the next one and is soft-deleted, so that
// its id resolves, and the latest version stays the one that has passed the compatibility check here.
func (m *Image) Merge(diverged []Record) Merge {
	other := new(Image)
	for i, r := range diverged {
		other = other.Apply(int64(i), r)
	}
	g := m.mergeVersions(other)
	g.LeftOut = append(g.LeftOut, m.unrepeatedChanges(diverged, other)...)
	return g
}

// merger is one call of mergeVersions.
type merger struct {
	Merge
	// image includes Records.
	image, other *Image
	// placed maps the other history's versions to those here, or to nil if they are in progress or were not added.
	placed map[*Version]*Version
}

func (m *Image) mergeVersions(other *Image) Merge {
	g := merger{image: m, other: other, placed: map[*Version]*Version{}}
	for v := range other.WithPrefix("") {
		g.placeUpTo(v)
	}
	// The other history may have assigned and deleted further ids, which records can still carry.
	ids, raised := g.image.highestIDs(), false
	for context, id := range other.highest.All {
		if id > g.image.HighestID(string(context)) {
			ids[string(context)] = id
			raised = true
		}
	}
	if raised {
		g.Records = append(g.Records, noop(ids, m.deleted))
	}
	return g.Merge
}

// placeUpTo places the versions of a subject in their order, and returns what v is here.
func (g *merger) placeUpTo(v *Version) *Version {
	if placed, visited := g.placed[v]; visited {
		return placed
	}
	for _, earlier := range g.other.Versions(v.Subject, true) {
		if _, visited := g.placed[earlier]; !visited && earlier.Number <= v.Number {
			g.placed[earlier] = nil // ends a cycle of references
			g.placed[earlier] = g.place(earlier)
		}
	}
	return g.placed[v]
}

func (g *merger) place(v *Version) *Version {
	s, missing := g.withLocalReferences(v.Schema)
	served := g.image.Schema(v.Context, v.ID)
	present := g.image.VersionByID(v.Subject, v.ID)
	number, err := g.image.nextVersion(v.Subject)
	switch {
	case served == nil && g.image.wasDeleted(s):
		g.LeftOut = append(g.LeftOut, fmt.Sprintf("id %d of subject %q, which was deleted permanently", v.ID, v.Subject))
		return nil
	case missing != nil:
		return g.reject(v, fmt.Sprintf("it refers to version %d of subject %q, which is missing", missing.Version, missing.Subject))
	case present != nil && present.Digest == s.Digest:
		return g.keep(v, present)
	case served != nil && served.Digest != s.Digest, served == nil && g.image.retiredForAnother(s):
		return g.reject(v, "its id belongs to another schema")
	case err != nil:
		return g.reject(v, err.Error())
	}
	added := &Version{Schema: s, Subject: v.Subject, Number: number, Deleted: true, Timestamp: v.Timestamp, mixedIndexes: v.mixedIndexes}
	if g.continuesSubject(v) {
		added.Number, added.Deleted = v.Number, v.Deleted
	}
	_, records, _ := g.image.add(added) // it never fails
	for _, r := range records {
		g.image = g.image.Apply(0, r)
	}
	g.Records = append(g.Records, records...)
	g.Added = append(g.Added, MergedVersion{added, v.Number})
	return added
}

func (g *merger) keep(v, present *Version) *Version {
	if v.Deleted && !present.Deleted {
		g.LeftOut = append(g.LeftOut, fmt.Sprintf("the deletion of version %d of subject %q", present.Number, v.Subject))
	}
	return present
}

func (g *merger) reject(v *Version, reason string) *Version {
	g.Conflicts = append(g.Conflicts, MergeConflict{v, reason})
	return nil
}

// continuesSubject reports whether a version follows the same versions here as in the other history.
func (g *merger) continuesSubject(v *Version) bool {
	last, err := g.image.Version(v.Subject, Latest, true)
	if err != nil {
		return true
	}
	if previous := g.other.version(v.Subject, last.Number); previous != nil {
		return last.Number < v.Number && previous.ID == last.ID
	}
	deletedHere := len(g.image.Versions(v.Subject, false)) == 0
	return last.Number < v.Number && !deletedHere
}

// withLocalReferences returns a schema whose references have the numbers that their versions have here. If one of them is not
// here, it returns s and that reference.
func (g *merger) withLocalReferences(s *Schema) (_ *Schema, missing *Reference) {
	content := s.Content
	content.References = slices.Clone(s.References)
	for i, r := range s.References {
		subject := Within(s.Context, r.Subject)
		local := g.image.version(subject, r.Version)
		if diverged := g.other.version(subject, r.Version); diverged != nil {
			local = g.placeUpTo(diverged)
		}
		if local == nil {
			return s, &r
		}
		content.References[i].Version = local.Number
	}
	if slices.Equal(content.References, s.References) {
		return s, nil
	}
	renumbered := newSchema(s.Context, s.ID, content)
	renumbered.setGUID(s.GUID)
	return renumbered, nil
}

// wasDeleted reports whether a schema is known to have been deleted permanently, under its id.
func (m *Image) wasDeleted(s *Schema) bool {
	if d, ok := m.retired.Get(key{name: s.Context, number: s.ID}); ok {
		return bytes.Equal(d.Digest, s.Digest[:])
	}
	return slices.ContainsFunc(m.deleted, func(d deletedID) bool {
		return d.Context == s.Context && d.ID == s.ID && bytes.Equal(d.Digest, s.Digest[:])
	})
}

// unrepeatedChanges describes the records, other than versions, whose effect in the other history this one lacks.
func (m *Image) unrepeatedChanges(diverged []Record, other *Image) (all []string) {
	for _, r := range diverged {
		k, _ := parseKey(r.Key) // an unreadable record has had no effect
		change := ""
		switch k.Kind {
		case kindSchema:
			if other.version(k.Subject, k.Version) == nil && m.version(k.Subject, k.Version) != nil {
				change = fmt.Sprintf("the permanent deletion of version %d of subject %q", k.Version, k.Subject)
			}
		case kindDeleteSubject:
			deletedThere := len(r.Value) > 0 && len(other.Versions(k.Subject, false)) == 0
			if deletedThere && len(m.Versions(k.Subject, false)) > 0 {
				change = fmt.Sprintf("the deletion of subject %q", k.Subject)
			}
		case kindConfig:
			here, _ := m.OwnConfig(k.Subject)
			there, _ := other.OwnConfig(k.Subject)
			if !bytes.Equal(encode(here), encode(there)) {
				change = "a change of the config of " + scopeName(k.Subject)
			}
		case kindMode:
			here, _ := m.OwnMode(k.Subject)
			there, _ := other.OwnMode(k.Subject)
			if here != there {
				change = "a change of the mode of " + scopeName(k.Subject)
			}
		}
		if change != "" && !slices.Contains(all, change) {
			all = append(all, change)
		}
	}
	return all
}

func scopeName(scope string) string {
	if scope == "" {
		return "the registry"
	}
	return fmt.Sprintf("%q", scope)
}
