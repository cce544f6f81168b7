package schemas

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"millrace/internal/base/ordered"
)

// Candidate is a schema to register or look up. Its references come from [Image.Pin].
type Candidate struct {
	Content
	// ID and Version are requested if they are positive. Version Latest requests the next one, unless the candidate is the latest.
	ID, Version int32
	// GUID is that of an imported schema in its source, or zero.
	GUID GUID
	// ReuseDeletedID lets an import take the id of another, permanently deleted schema.
	ReuseDeletedID bool
	// MixedIndexes is the result of [Image.MixedIndexes] in the source of an import.
	MixedIndexes bool
	// Timestamp is stored with a new version.
	Timestamp int64
	// Inlines reports whether the candidate is a stored schema with the definitions of its references written out. It may be nil.
	Inlines func(stored *Schema) bool
	// Same reports whether a stored schema with the same type and references, but another text, is the same schema.
	// If it is nil, none is.
	Same func(stored *Schema) bool
	// Reorders reports whether a version of the subject is the candidate in the order of another registry's normalization. Every
	// other match takes precedence. It may be nil.
	Reorders func(stored *Schema) bool
	// Check lists the reasons why the candidate may not follow an earlier version. If it is nil, there are none.
	Check func(level Level, earlier *Version) []string
}

// completed returns the candidate with the metadata and rules that it would be stored with: its own or else those of the previous
// version, between the defaults and the overrides of the config.
func (c Candidate) completed(config Config, previous *Version) Candidate {
	if previous != nil {
		c.Metadata, c.RuleSet = cmp.Or(c.Metadata, previous.Metadata), cmp.Or(c.RuleSet, previous.RuleSet)
	}
	c.Metadata = config.DefaultMetadata.merge(c.Metadata).merge(config.OverrideMetadata)
	c.RuleSet = config.DefaultRuleSet.merge(c.RuleSet).merge(config.OverrideRuleSet)
	return c
}

// Register adds a version to a subject. If the subject has the schema already, it returns that version and no records, in any mode.
func (m *Image) Register(subject string, c Candidate) (*Version, []Record, error) {
	if err := m.CheckSubject(subject); err != nil {
		return nil, nil, err
	}
	mode := m.Mode(subject)
	if mode == Import && c.ID > 0 {
		return m.importVersion(subject, c)
	}
	if v := m.registered(subject, c); v != nil {
		if c.ID > 0 && c.ID != v.ID {
			return nil, nil, refuse(IDMismatch, "Schema already registered with id %d instead of input id %d", v.ID, c.ID)
		}
		return v, nil, nil
	}
	switch err := cmp.Or(m.writable(subject), c.RuleSet.checkRules()); {
	case err != nil:
		return nil, nil, err
	case strings.HasPrefix(subject, GlobalScope):
		return nil, nil, refuse(InvalidSubject, "The context %s has only a config and a mode, and no subjects.", GlobalScope)
	case mode == Import:
		return nil, nil, refuse(NotPermitted, "Subject %s is not in read-write mode: in import mode, a schema needs an id", subject)
	case c.ID > 0:
		return nil, nil, refuse(NotPermitted, "Subject %s is not in import mode, which a schema with an id needs", subject)
	}
	number, err := m.nextVersion(subject)
	if err != nil {
		return nil, nil, err
	}
	if c.Version > 0 && c.Version != number {
		return nil, nil, refuse(InvalidSchema, "Version is not one more than previous version: the next version is %d, not %d", number, c.Version)
	}
	if reasons := m.Incompatibilities(subject, c); len(reasons) > 0 {
		return nil, nil, refuse(Incompatible, "Incompatible schema, compatibility_mode=%s. Incompatibilities: %s",
			m.Config(subject).Level, strings.Join(reasons, ", "))
	}
	previous, _ := m.Version(subject, Latest, false)
	c = c.completed(m.Config(subject), previous)
	if _, stated := c.Metadata.Property(versionProperty); stated || c.Version != 0 {
		c.Metadata = c.Metadata.withVersion(number)
	}
	s, err := m.assignID(ContextOf(subject), c)
	if err != nil {
		return nil, nil, err
	}
	return m.add(&Version{Schema: s, Subject: subject, Number: number, Timestamp: c.Timestamp})
}

// Incompatibilities compares a candidate with the versions that the subject's level names, oldest first. It returns the reasons
// for the first one that it may not follow.
func (m *Image) Incompatibilities(subject string, c Candidate) []string {
	return m.IncompatibilitiesWith(subject, c, m.Versions(subject, false))
}

// IncompatibilitiesWith is Incompatibilities as if the subject had only the given versions. It may modify the slice.
func (m *Image) IncompatibilitiesWith(subject string, c Candidate, earlier []*Version) []string {
	config := m.Config(subject)
	if config.Level == None || c.Check == nil || len(earlier) == 0 {
		return nil
	}
	if config.Group != "" {
		group, _ := c.completed(config, earlier[len(earlier)-1]).Metadata.Property(config.Group)
		earlier = slices.DeleteFunc(earlier, func(v *Version) bool {
			its, _ := v.Metadata.Property(config.Group)
			return its != group
		})
	}
	if !config.Level.Transitive() {
		earlier = earlier[max(len(earlier)-1, 0):]
	}
	for _, v := range earlier {
		if reasons := c.Check(config.Level, v); len(reasons) > 0 {
			return reasons
		}
	}
	return nil
}

func (m *Image) nextVersion(subject string) (int32, error) {
	last, err := m.Version(subject, Latest, true)
	switch {
	case err != nil:
		return 1, nil
	case last.Number == math.MaxInt32:
		return 0, refuse(NotPermitted, "Subject %s has reached the highest possible version", subject)
	}
	return last.Number + 1, nil
}

// assignID returns the stored schema that the candidate is, with its text as it stands, or else a new one.
func (m *Image) assignID(context string, c Candidate) (found *Schema, err error) {
	fresh := newSchema(context, 0, c.Content)
	for _, s := range m.WithGUID(fresh.GUID) {
		if s.Context == context && s.Digest == fresh.Digest {
			return s, nil
		}
	}
	left := maxComparisons
	m.similar.From(key{name: context, number: fresh.fingerprint}, func(k key, s *Schema) bool {
		if k.name != context || k.number != fresh.fingerprint {
			return false
		}
		if c.is(s) {
			found = s
		}
		left--
		return found == nil && left > 0
	})
	if found != nil {
		return found, nil
	}
	for _, d := range m.deleted {
		if d.Context == context && bytes.Equal(d.Digest, fresh.Digest[:]) && m.Schema(context, d.ID) == nil {
			fresh.ID = d.ID
			return fresh, nil
		}
	}
	if m.HighestID(context) == math.MaxInt32 {
		return nil, refuse(NotPermitted, "Context %s has reached the highest possible id", context)
	}
	fresh.ID = m.HighestID(context) + 1
	return fresh, nil
}

func (m *Image) add(v *Version) (*Version, []Record, error) {
	// The mark must outlive the version that has it.
	v.mixedIndexes = v.mixedIndexes || (v.Timestamp != 0 && m.MixedIndexes(v.Schema))
	var records []Record
	if _, known := m.contexts.Get(ordered.String(v.Context)); !known && v.Context != DefaultContext {
		records = append(records, m.put(contextKey(v.Context), contextValue{tenant, v.Context}))
	}
	return v, append(records, m.putVersion(v)), nil
}
