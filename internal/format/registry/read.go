package registry

import (
	"context"
	"slices"
	"strings"

	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

// Latest selects the highest version of a subject.
const Latest = schemas.Latest

// Registered is a stored schema. Subject and Version are zero if it was found by its id alone.
type Registered struct {
	Subject           string
	Version, ID       int32
	GUID              schemas.GUID
	Type              schema.Type
	Text              string
	References        []schemas.Reference
	Metadata, RuleSet schemas.Document
	Deleted           bool
	// Offset orders versions by the time of their registration.
	Offset int64

	// Timestamp is that time in Unix milliseconds, or 0.
	Timestamp int64
	// Aliases are those that Filter.Aliases has matched.
	Aliases []string
	stored  *schemas.Schema
}

func (s *Service) ofSchema(stored *schemas.Schema) Registered {
	r := Registered{ID: stored.ID, GUID: stored.GUID, Type: schema.Type(stored.Type), Text: stored.Text, References: stored.References,
		Metadata: stored.Metadata, RuleSet: stored.RuleSet, stored: stored}
	return r
}

func (s *Service) ofVersion(v *schemas.Version) Registered {
	r := s.ofSchema(v.Schema)
	r.Subject, r.Version, r.Deleted, r.Offset = v.Subject, v.Number, v.Deleted, v.Offset
	r.Timestamp = v.Timestamp
	return r
}

// Context is the context to which the schema's id belongs.
func (r Registered) Context() string { return r.stored.Context }

// Parse parses a schema that the service has returned. The result is cached.
func (s *Service) Parse(r Registered) (schema.Schema, error) {
	parsed, err := s.cache.parse(s.store().Local(), r.stored)
	if err != nil {
		return nil, refuse(schemas.InvalidSchema, "Invalid schema: %s", unparsable(r.stored, err))
	}
	return parsed, nil
}

// MixedIndexes is schemas.Image.MixedIndexes for a schema that the service has returned.
func (s *Service) MixedIndexes(r Registered) bool { return s.store().Local().MixedIndexes(r.stored) }

// HighestID returns the highest id that a context has ever had.
func (s *Service) HighestID(ctx context.Context, schemaContext string) (int32, error) {
	m, err := s.confirmed(ctx) // a lower one would let an import give ids out again
	if err != nil {
		return 0, err
	}
	return m.HighestID(schemaContext), nil
}

// Filter selects versions.
type Filter struct {
	// Prefix is the beginning of the subjects, in the default context unless it names one. ":*:" names all contexts.
	Prefix string
	// Deleted includes soft-deleted versions.
	Deleted    bool
	LatestOnly bool
	// RuleType, if not empty, selects the versions that have a rule of that type.
	RuleType string
	// Aliases includes the subjects of which an alias has the prefix.
	Aliases bool
}

func (f Filter) matches(subject string) bool {
	if start, everywhere := strings.CutPrefix(f.Prefix, AllContexts); everywhere {
		_, name := schemas.Split(subject)
		return strings.HasPrefix(name, start)
	}
	prefix := schemas.Canonical(f.Prefix)
	return strings.HasPrefix(subject, prefix) && schemas.ContextOf(subject) == schemas.ContextOf(prefix)
}

// AllContexts is the Filter.Prefix that matches every subject.
const AllContexts = ":*:"

// List returns the versions that the user may describe, by subject and version.
func (s *Service) List(ctx context.Context, a Authorizer, f Filter) (list []Registered, _ error) {
	m, fresh, err := s.latest(ctx)
	if err != nil {
		return nil, err
	}
	prefix := schemas.Canonical(f.Prefix)
	if f.Aliases || strings.HasPrefix(f.Prefix, AllContexts) {
		prefix = ""
	}
	aliases := map[string][]string{}
	for alias, target := range m.Aliases {
		if f.Aliases && f.matches(alias) {
			aliases[target] = append(aliases[target], alias)
		}
	}
	for v := range m.WithPrefix(prefix) {
		if (!f.matches(v.Subject) && aliases[v.Subject] == nil) || (v.Deleted && !f.Deleted) || !visible(a, m, v.Subject) {
			continue
		}
		if f.LatestOnly && len(list) > 0 && list[len(list)-1].Subject == v.Subject {
			list = list[:len(list)-1]
		}
		r := s.ofVersion(v)
		r.Aliases = aliases[v.Subject]
		list = append(list, r)
	}
	list = slices.DeleteFunc(list, func(r Registered) bool { return f.RuleType != "" && !r.RuleSet.HasRuleType(f.RuleType) })
	return list, fresh.unlessEmpty(len(list))
}

// Contexts returns the default context, and those that the user may describe, or of which the user may describe a subject.
func (s *Service) Contexts(ctx context.Context, a Authorizer) ([]string, error) {
	m, _, err := s.latest(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(m.Contexts(), func(name string) bool {
		scope := schemas.Qualify(name, "")
		if scope == "" || visible(a, m, scope) {
			return false
		}
		for v := range m.WithPrefix(scope) {
			if visible(a, m, v.Subject) {
				return false
			}
		}
		return true
	}), nil
}

// Namesakes returns the subjects of other contexts that a client may mean by a subject that the default context has never had.
func (s *Service) Namesakes(subject string) []string {
	m := s.store().Local()
	absent := func(subject string) bool { return len(m.Versions(subject, true)) == 0 }
	subject = m.Target(subject)
	if !absent(subject) {
		return nil
	}
	return slices.DeleteFunc(m.Namesakes(subject), absent)
}

// describe returns the latest image and the subject that a name stands for, if the user may describe it.
func (s *Service) describe(ctx context.Context, a Authorizer, name string) (*schemas.Image, freshness, string, error) {
	m, fresh, err := s.latest(ctx)
	if err != nil {
		return nil, fresh, "", err
	}
	subject := m.Target(schemas.Canonical(name))
	return m, fresh, subject, toRead(a, m, subject).require(a)
}

// Versions returns a subject's versions in ascending order: at least one.
func (s *Service) Versions(ctx context.Context, a Authorizer, subject string, deleted bool) (list []Registered, err error) {
	m, fresh, subject, err := s.describe(ctx, a, subject)
	defer fresh.qualify(&err)
	if err != nil {
		return nil, err
	}
	for _, v := range m.Versions(subject, deleted) {
		list = append(list, s.ofVersion(v))
	}
	if list == nil {
		return nil, public(schemas.NoSubject(subject))
	}
	return list, nil
}

// Version returns one version of a subject, or the Latest.
func (s *Service) Version(ctx context.Context, a Authorizer, subject string, version int32) (Registered, error) {
	return s.FindVersion(ctx, a, subject, version, false)
}

// FindVersion is like Version, and can include soft-deleted versions.
func (s *Service) FindVersion(ctx context.Context, a Authorizer, subject string, version int32, deleted bool) (_ Registered, err error) {
	m, fresh, err := s.latest(ctx)
	if err != nil {
		return Registered{}, err
	}
	defer fresh.qualify(&err)
	subject = m.Target(schemas.Canonical(subject))
	if err := requireVersion(a, m, subject, version); err != nil {
		return Registered{}, err
	}
	v, err := m.Version(subject, version, deleted)
	if err != nil {
		return Registered{}, public(err)
	}
	return s.ofVersion(v), nil
}

// ReferencedBy returns the ids of the schemas that refer to a version and, unless deleted is set, are not soft-deleted.
func (s *Service) ReferencedBy(ctx context.Context, a Authorizer, subject string, version int32, deleted bool) (_ []int32, err error) {
	m, fresh, subject, err := s.describe(ctx, a, subject)
	defer fresh.qualify(&err)
	if err != nil {
		return nil, err
	}
	v, err := m.Version(subject, version, version != Latest)
	if err != nil {
		return nil, public(err)
	}
	ids := []int32{}
	for referrer := range m.Referrers(v) {
		if deleted || !referrer.Deleted {
			ids = append(ids, referrer.ID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), fresh.unlessEmpty(len(ids))
}
