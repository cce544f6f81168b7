package schemas

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"millrace/node/ordered"
)

// Candidate is a schema to register or look up. Its references come from [Image.Pin].
type Candidate struct {
	Content
	// ID and Version are requested if they are positive.
	ID, Version int32
	// Same reports whether a stored schema with the same type and references, but another text, is the same schema.
	// If it is nil, none is.
	Same func(stored *Schema) bool
	// Check lists the reasons why the candidate may not follow an earlier version. If it is nil, there are none.
	Check func(level Level, earlier *Version) []string
}

func (c *Candidate) sameTypeAndReferences(s *Schema) bool {
	return c.Type == s.Type && sameReferences(s.Context, c.References, s.References)
}

func (c *Candidate) sameText(s *Schema) bool { return c.Text == s.Text || c.Same != nil && c.Same(s) }

// is reports whether the candidate can have the id of a stored schema.
func (c *Candidate) is(s *Schema) bool {
	return c.Metadata == s.Metadata && c.RuleSet == s.RuleSet && c.sameTypeAndReferences(s) && c.sameText(s)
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

// Lookup returns the highest version of a subject that is the candidate, preferring one with exactly its text. Serializers know
// nothing of metadata and rules, so a candidate without them matches a version with them.
func (m *Image) Lookup(subject string, c Candidate, includeDeleted bool) (*Version, error) {
	list := m.Versions(subject, includeDeleted)
	if len(list) == 0 {
		return nil, NoSubject(subject)
	}
	merged := c.completed(m.Config(subject), nil)
	list = slices.DeleteFunc(list, func(v *Version) bool {
		return !c.sameTypeAndReferences(v.Schema) ||
			c.Metadata != "" && v.Metadata != c.Metadata && v.Metadata != merged.Metadata ||
			c.RuleSet != "" && v.RuleSet != c.RuleSet && v.RuleSet != merged.RuleSet
	})
	slices.Reverse(list)
	i := slices.IndexFunc(list, func(v *Version) bool { return v.Text == c.Text })
	if i < 0 {
		i = slices.IndexFunc(list, func(v *Version) bool { return c.sameText(v.Schema) })
	}
	if i < 0 {
		return nil, NoSchema()
	}
	return list[i], nil
}

// Register adds a version to a subject. If the subject has the schema already, it returns that version and no records, in any mode.
func (m *Image) Register(subject string, c Candidate) (*Version, []Record, error) {
	if err := checkSubject(subject); err != nil {
		return nil, nil, err
	}
	mode := m.Mode(subject)
	if mode == Import && c.ID > 0 {
		return m.importVersion(subject, c)
	}
	if v, err := m.Lookup(subject, c, false); err == nil && (c.Version <= 0 || c.Version == v.Number) {
		if c.ID > 0 && c.ID != v.ID {
			return nil, nil, refuse(IDMismatch, "Schema already registered with id %d instead of input id %d", v.ID, c.ID)
		}
		return v, nil, nil
	}
	switch err := m.writable(subject); {
	case err != nil:
		return nil, nil, err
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
	s, err := m.assignID(ContextOf(subject), c.completed(m.Config(subject), previous))
	if err != nil {
		return nil, nil, err
	}
	return m.add(&Version{Schema: s, Subject: subject, Number: number})
}

// Incompatibilities compares a candidate with the versions that the subject's level names, oldest first. It returns the reasons
// for the first one that it may not follow.
func (m *Image) Incompatibilities(subject string, c Candidate) []string {
	config, earlier := m.Config(subject), m.Versions(subject, false)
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
	m.ids.From(key{name: context}, func(k key, s *Schema) bool {
		if k.name == context && c.is(s) {
			found = s
		}
		return k.name == context && found == nil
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

func (m *Image) importVersion(subject string, c Candidate) (*Version, []Record, error) {
	s := m.Schema(ContextOf(subject), c.ID)
	if s == nil {
		s = newSchema(ContextOf(subject), c.ID, c.Content)
	} else if !c.is(s) {
		return nil, nil, refuse(NotPermitted, "Overwrite new schema with id %d is not permitted: the id belongs to another schema.", c.ID)
	}
	number := c.Version
	if number <= 0 {
		if v := m.VersionByID(subject, c.ID); v != nil && !v.Deleted {
			return v, nil, nil
		}
		var err error
		if number, err = m.nextVersion(subject); err != nil {
			return nil, nil, err
		}
	}
	switch v := m.version(subject, number); {
	case v != nil && v.ID != c.ID:
		return nil, nil, refuse(IDMismatch, "Version %d of subject '%s' is already registered with id %d instead of input id %d", number, subject, v.ID, c.ID)
	case v != nil && !v.Deleted:
		return v, nil, nil
	}
	return m.add(&Version{Schema: s, Subject: subject, Number: number})
}

func (m *Image) add(v *Version) (*Version, []Record, error) {
	var records []Record
	if _, known := m.contexts.Get(ordered.String(v.Context)); !known && v.Context != DefaultContext {
		records = append(records, m.put(contextKey(v.Context), contextValue{tenant, v.Context}))
	}
	return v, append(records, m.putVersion(v)), nil
}
